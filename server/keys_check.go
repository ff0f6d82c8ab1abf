package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/integrity"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// minKeyCheckPause is the shortest pause between two checks with the same keys.
	minKeyCheckPause = 10 * time.Second
	// minHostedKeyCheckPause replaces it in a hosted node, which shares its processors with many others.
	minHostedKeyCheckPause = 10 * time.Minute
	// keyCheckPauseFactor is the ratio of that pause to the duration of a check. It limits the checks to under 1% of
	// a core.
	keyCheckPauseFactor = 100
)

// A keyChecker verifies in the background that the node can decrypt its encrypted values.
type keyChecker struct {
	node   *Node
	report atomic.Pointer[fieldcrypt.Report] // of the last check; nil before the first
	unused atomic.Bool                       // the last check found no encrypted value
}

// Run repeats the check until ctx ends: at once if the keys have changed, and after a pause if the data has.
func (k *keyChecker) Run(ctx context.Context) error {
	n := k.node
	var checkedRing *fieldcrypt.Ring
	var checkedAt dataPosition
	var next time.Time
	minPause := minKeyCheckPause
	if n.env.Hosted {
		minPause = minHostedKeyCheckPause
	}
	for ok := true; ok; ok = concurrency.Sleep(ctx, keyPollInterval) {
		ring, start := n.keys.Ring(), time.Now()
		if ring == checkedRing && start.Before(next) {
			continue
		}
		if at := k.dataPosition(); ring != checkedRing || at != checkedAt {
			report, err := k.verify(ctx, paced(n.backend().Read), ring)
			if err != nil {
				n.log().Debug("failed to verify encrypted values; will retry", "error", err)
				at = dataPosition{}
			} else {
				k.report.Store(&report)
			}
			checkedRing, checkedAt = ring, at
		}
		next = time.Now().Add(max(minPause, keyCheckPauseFactor*time.Since(start)))
	}
	return nil
}

// paced returns a function that rests after each read.
func paced(read privacy.ReadFunc) privacy.ReadFunc {
	var pace concurrency.Pace
	return func(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
		start := time.Now()
		f, err := read(ctx, c, fn)
		pace.Rest(ctx, time.Since(start))
		return f, err
	}
}

// A dataPosition changes whenever a node's committed data does.
type dataPosition struct {
	timeline uint64
	rev      crm.Rev
}

func (k *keyChecker) dataPosition() dataPosition {
	n := k.node
	if n.master != nil {
		s := n.master.Status()
		return dataPosition{s.Timeline, s.Revision}
	}
	s := n.replica.Status()
	return dataPosition{s.Timeline, s.Cursor}
}

// verify decrypts the node's values. A replica that has not received any keys since it started has nothing
// to verify; its status reports that state separately.
func (k *keyChecker) verify(ctx context.Context, read privacy.ReadFunc, ring *fieldcrypt.Ring) (fieldcrypt.Report, error) {
	n := k.node
	awaitsKeys := n.replica != nil && ring.Empty() && n.upstreamAddr() == ""
	report, err := privacy.VerifyEncrypted(ctx, read, ring)
	k.unused.Store(err == nil && report.Decrypted+report.Unreadable() == 0)
	if awaitsKeys {
		return fieldcrypt.Report{}, nil
	}
	return report, err
}

// fillStatus adds the result of the last check to s.
func (k *keyChecker) fillStatus(s *api.Status) {
	if report := k.report.Load(); report != nil {
		s.UnreadableValues, s.OrphanedValues = report.Unreadable(), report.Orphaned
	}
}

// findings runs the check now.
func (k *keyChecker) findings(ctx context.Context) ([]api.Finding, error) {
	n := k.node
	if upstream := n.upstreamAddr(); upstream != "" { // a replica that has just connected may not have asked yet
		if err := n.keySync.fetchFrom(ctx, upstream); err != nil {
			n.log().Debug("failed to fetch field encryption keys", "error", err)
		}
	}
	report, err := k.verify(ctx, n.backend().Read, n.keys.Ring())
	if crm.CodeOf(err) == crm.CodeUnavailable {
		return nil, nil // the node has no data yet
	}
	return integrity.EncryptionFindings(report), err
}
