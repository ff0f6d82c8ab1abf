package raftnode

import (
	"io"
	"net"
	"testing"
)

// A restored master accepts connections only from its own timeline, except for seed requests, which carry
// no timeline. A master without data accepts any timeline.
func TestReadPreamble_ChecksTimeline(t *testing.T) {
	for name, c := range map[string]struct {
		ours, theirs uint64
		empty        bool
		purpose      byte
		accepted     bool
	}{
		"never restored":                           {0, 0, false, connRaft, true},
		"same timeline":                            {7, 7, false, connRaft, true},
		"abandoned timeline":                       {7, 5, false, connRaft, false},
		"original timeline":                        {7, 0, false, connRaft, false},
		"vote from the original timeline":          {7, 0, false, connVote, false},
		"restored peer, original timeline here":    {0, 7, false, connEntry, false},
		"removal check from an abandoned timeline": {7, 5, false, connAskRemoved, true},
		"removal check from an unrelated timeline": {7, 6, false, connAskRemoved, false},
		"seed request":                             {7, 0, false, connSeed, true},
		"receiver has no data":                     {0, 7, true, connRaft, true},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := net.Pipe()
			defer to.Close()
			timeline := func(n uint64, empty bool) *stream {
				return &stream{hooks: &streamHooks{
					timeline:    func() (uint64, bool) { return n, empty },
					isAbandoned: func(t uint64) bool { return t == 5 },
				}}
			}
			go func() {
				_, _ = from.Write(timeline(c.theirs, false).preamble(c.purpose))
				from.Close()
			}()
			purpose, err := timeline(c.ours, c.empty).readPreamble(&trackedConn{Conn: to})
			if accepted := err == nil; accepted != c.accepted || accepted && purpose != c.purpose {
				t.Errorf("purpose %q, %v", purpose, err)
			}
			_, _ = io.Copy(io.Discard, to)
		})
	}
}
