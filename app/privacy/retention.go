package privacy

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// acknowledgeInterval is how often a master checks for erasures to acknowledge.
	acknowledgeInterval = 10 * time.Second
	// purgePauseFactor is the pause after purging erased data, as a multiple of the time that the purge took.
	// Everything erased during the pause is purged in one pass.
	purgePauseFactor = 20
	// retentionInterval is how often the leader applies the retention rules.
	retentionInterval = time.Hour
	// retentionBatchSize is the maximum number of records that a retention rule processes per
	// retentionInterval.
	retentionBatchSize = 250
)

// Retention is the background task of a master that acknowledges erasures. At the leader it also applies
// the retention rules, and erases records whose hold has ended. All fields are required.
type Retention struct {
	Node     app.Node   // from [app.App.TrustedNode]
	Self     crm.NodeID // this master
	IsLeader func() bool
	// Purge removes the encryption keys and job files of erased records, which the node keeps outside its
	// store.
	Purge func(context.Context) error
	// Compact removes data erased up to a revision from the master's files and Raft log.
	Compact func(context.Context, crm.Rev) error
	Now     func() time.Time
	Rand    io.Reader
	Logger  *slog.Logger
}

// Run processes erasures and retention rules until ctx ends, and then returns nil. A step that fails is
// logged and retried.
func (ret *Retention) Run(ctx context.Context) error {
	tick := time.NewTicker(acknowledgeInterval)
	defer tick.Stop()
	var lastRetention, nextPurge time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if start := time.Now(); start.After(nextPurge) {
			err = ret.acknowledgeErasures(ctx)
			nextPurge = time.Now().Add(purgePauseFactor * time.Since(start))
		}
		if now := ret.Now(); err == nil && ret.IsLeader() && now.Sub(lastRetention) >= retentionInterval {
			lastRetention = now
			err = ret.ApplyRules(ctx, now)
		}
		if err != nil && ctx.Err() == nil {
			ret.Logger.Warn("failed to process erasures or retention rules; will retry", "error", err)
		}
	}
}

// acknowledgeErasures purges erased data from this master and acknowledges each erasure that all replicas
// have already acknowledged. It waits for the replicas because their unsent edits about the person still
// pass through the Raft log.
func (ret *Retention) acknowledgeErasures(ctx context.Context) error {
	var pending []crm.RecordID
	var compactRev crm.Rev
	_, err := ret.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		pending, compactRev = nil, 0
		var nodes []*crm.Record
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			nodes = append(nodes, rec)
		}
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityErasure)) {
			if err != nil {
				return err
			}
			since, needsAck := crm.ReadyToErase(rec, nodes, ret.Self)
			compactRev = max(compactRev, since)
			if needsAck && len(pending) < crm.MaxOps {
				pending = append(pending, rec.ID)
			}
		}
		return nil
	})
	if err != nil || compactRev == 0 {
		return err
	}
	if len(pending) > 0 {
		if err := ret.Purge(ctx); err != nil {
			return err
		}
	}
	if err := ret.Compact(ctx, compactRev); err != nil || len(pending) == 0 {
		return err
	}
	_, err = ret.Node.Commit(ctx, crm.ErasureAckRequest(ret.Self, pending))
	return err
}

func allRecords(rd *store.Reader) privacy.Records {
	return privacy.Records{View: rd, All: rd.Recent(false, nil), History: rd.History, Scan: rd.Scan}
}

// ApplyRules processes one batch for each retention rule and for each hold that has ended. A rule erases only
// the records that its author is allowed to erase.
func (ret *Retention) ApplyRules(ctx context.Context, now time.Time) error {
	var edits []crm.Request
	_, err := ret.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		edits = nil
		records := allRecords(rd)
		rules, invalidRules, err := privacy.Rules(records)
		if err != nil {
			return err
		}
		for _, name := range invalidRules {
			ret.Logger.Warn("skipping retention rule that refers to an unknown entity or field", "rule", name)
		}
		newID := func() crm.RecordID { return crm.NewRecordID(now, ret.Rand) }
		for _, r := range rules {
			if !r.Active || r.Action != privacy.Delete && r.Action != privacy.Anonymize {
				continue
			}
			erasable, err := erasableBy(rd, r)
			if crm.CodeOf(err) == crm.CodeForbidden {
				ret.Logger.Warn("skipping retention rule", "rule", r.Name, "error", err)
				continue
			} else if err != nil {
				return err
			}
			due, err := privacy.FindExpired(erasable, r, privacy.KeepRules(rules), now, retentionBatchSize)
			if err != nil {
				return err
			}
			if len(due.Records) > 0 {
				ret.Logger.Info("applying retention rule", "rule", r.Name, "records", len(due.Records), "remaining", due.Count-len(due.Records))
				edits = append(edits, due.Request(now, newID()))
			}
		}
		expired, err := privacy.EraseExpired(records, privacy.KeepRules(rules), now, rd.Version, newID)
		edits = append(edits, expired...)
		return err
	})
	for _, req := range edits {
		if err == nil {
			_, err = ret.Node.Commit(ctx, req)
		}
	}
	if err != nil {
		return fmt.Errorf("retention: %w", err)
	}
	return nil
}

// EraseAgain repeats erasures after a restore. persons lists the erased persons as "entity:id". EraseAgain
// erases those that the restored master still has, and returns their number. node comes from
// [app.App.TrustedNode] and must be the leader.
func EraseAgain(ctx context.Context, node app.Node, persons []string, clock func() time.Time, rand io.Reader) (erased int, err error) {
	for _, subject := range persons {
		var edits []crm.Request
		now := clock()
		_, err := node.Read(ctx, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader) error {
			records := allRecords(rd)
			rules, _, err := privacy.Rules(records)
			if err != nil {
				return err
			}
			edits, err = privacy.Reerase(records, subject, privacy.KeepRules(rules), now, rd.Version, func() crm.RecordID { return crm.NewRecordID(now, rand) })
			return err
		})
		if err != nil {
			return erased, err
		}
		for _, req := range edits {
			if _, err := node.Commit(ctx, req); err != nil {
				return erased, err
			}
		}
		erased += min(1, len(edits))
	}
	return erased, nil
}
