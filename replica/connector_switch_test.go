package replica

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm/rule"
)

func TestSelector_QueueingIsNotDistance(t *testing.T) {
	const ms = time.Millisecond
	for otherRTT, wantSwitch := range map[time.Duration]bool{700 * ms: false, 300 * ms: true} {
		synctest.Test(t, func(t *testing.T) {
			rtts := map[string]time.Duration{"current": 700 * ms, "other": otherRTT}
			r, err := Open(Config{
				Business: rule.Business{},
				Dir:      t.TempDir(), ID: ID{Cluster: "c1", Site: "lisbon", Node: 2},
				Masters: func() []string { return []string{"current", "other"} },
				Dial: func(_ context.Context, addr string) (net.Conn, error) {
					time.Sleep(rtts[addr])
					c, _ := net.Pipe()
					return c, nil
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			started := &SessionState{cfg: &r.cfg, state: r.state, selector: r.selector}
			s := &session{SessionState: started, addr: "current", closeReason: make(chan error, 1)}
			r.state.link.session, r.state.pos.rev = s, 1
			r.selector.SessionStarted(s.addr, rtts[s.addr]+500*ms)
			for range 10 {
				r.selector.ProbeNext(t.Context())
				s.recordUpstream(1, time.Now(), 0, 0, rtts[s.addr]+500*ms) // a heartbeat during an upload
				r.connector.switchIfNearer(t.Context())
			}
			if switched := len(s.closeReason) > 0; switched != wantSwitch {
				t.Errorf("other upstream at %v: switched = %t", otherRTT, switched)
			}
		})
	}
}
