package master

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// nodeStatus returns the membership status of node n.
func (m *Master) nodeStatus(n crm.NodeID) (syncserver.NodeStatus, error) {
	return m.server.NodeStatus(n)
}

// nodeInfo returns this master's copy of a node's record, and whether it exists.
func (m *Master) nodeInfo(n crm.NodeID) (syncserver.NodeInfo, bool) {
	s, err := m.nodeStatus(n)
	return s.Info, err == nil && s.InMembership
}

// jitter returns a random duration below bound.
func (m *Master) jitter(bound time.Duration) time.Duration {
	var b [8]byte
	m.fillRandom(b[:])
	return time.Duration(binary.BigEndian.Uint64(b[:]) % uint64(bound))
}

// fillRandom fills b with random bytes. It panics on failure, because a master cannot run safely without
// randomness.
func (m *Master) fillRandom(b []byte) {
	m.randMu.Lock()
	defer m.randMu.Unlock()
	if _, err := io.ReadFull(m.cfg.Rand, b); err != nil {
		panic("master: read random bytes: " + err.Error())
	}
}

func (m *Master) newRecordID() crm.RecordID {
	m.randMu.Lock()
	defer m.randMu.Unlock()
	return crm.NewRecordID(m.now(), m.cfg.Rand)
}

func (m *Master) now() time.Time { return m.cfg.Now() }

func (m *Master) nowMillis() int64 { return m.cfg.Now().UnixMilli() }

// runEvery calls fn at interval d until ctx ends.
func runEvery(ctx context.Context, d time.Duration, fn func()) error {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			fn()
		}
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// timeFromMillis converts Unix milliseconds to a time. It returns the zero time for 0.
func timeFromMillis(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}
