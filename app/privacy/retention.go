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
	// acknowledgeEvery is how often a master checks for erasures to acknowledge.
	acknowledgeEvery = 10 * time.Second
	// restAfter is the pause after purging erased data, as a multiple of the time that it took.
	// Whatever is erased during the pause is purged in one pass.
	restAfter = 20
	// retainEvery is how often the leader applies the retention rules.
	retainEvery = time.Hour
	// retained is the maximum number of records in one step of a retention rule.
	retained = 250
)

// Retention is the background task of a master that acknowledges erasures. At the leader it also
// applies the retention rules, and erases what was on hold once the hold has ended. All fields
// are required.
type Retention struct {
	Node    app.Node   // from [app.App.Trusted]
	Self    crm.NodeID // this master
	Leading func() bool
	// Purge removes what the node keeps of erased records outside its store: keys and job files.
	Purge func(context.Context) error
	// Forget removes what was erased up to a revision from the master's files and Raft log.
	Forget func(context.Context, crm.Rev) error
	Now    func() time.Time
	Rand   io.Reader
	Logger *slog.Logger
}

// Run works until ctx ends and then returns nil. A step that fails is logged and retried.
func (t *Retention) Run(ctx context.Context) error {
	tick := time.NewTicker(acknowledgeEvery)
	defer tick.Stop()
	var looked, rested time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if start := time.Now(); start.After(rested) {
			err = t.acknowledge(ctx)
			rested = time.Now().Add(restAfter * time.Since(start))
		}
		if now := t.Now(); err == nil && t.Leading() && now.Sub(looked) >= retainEvery {
			looked = now
			err = t.retain(ctx, now)
		}
		if err != nil && ctx.Err() == nil {
			t.Logger.Warn("what is to be forgotten is not carried out; it will be tried again", "error", err)
		}
	}
}

// acknowledge has this master forget what was erased, and says so of each erasure which no branch
// owes any more: what a branch has yet to send of a person comes through the masters' log.
func (t *Retention) acknowledge(ctx context.Context) error {
	var owed []crm.RecordID
	var last crm.Rev
	_, err := t.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		owed, last = nil, 0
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
			since, owes := crm.Forgettable(rec, nodes, t.Self)
			last = max(last, since)
			if owes && len(owed) < crm.MaxOps {
				owed = append(owed, rec.ID)
			}
		}
		return nil
	})
	if err != nil || last == 0 {
		return err
	}
	if len(owed) > 0 {
		if err := t.Purge(ctx); err != nil {
			return err
		}
	}
	if err := t.Forget(ctx, last); err != nil || len(owed) == 0 {
		return err
	}
	_, err = t.Node.Commit(ctx, crm.Acknowledgement(t.Self, owed))
	return err
}

func allRecords(rd *store.Reader) privacy.Records {
	return privacy.Records{View: rd, All: rd.Recent(false, nil), Past: rd.Past, Scan: rd.Scan}
}

// retain takes one bounded step of each retention rule, and of each hold that has ended.
func (t *Retention) retain(ctx context.Context, now time.Time) error {
	var edits []crm.Request
	_, err := t.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		edits = nil
		all := allRecords(rd)
		rules, broken, err := privacy.Rules(all)
		if err != nil {
			return err
		}
		for _, name := range broken {
			t.Logger.Warn("a retention rule names what there is not, and is left out", "rule", name)
		}
		newID := func() crm.RecordID { return crm.NewRecordID(now, t.Rand) }
		for _, r := range rules {
			if !r.Active || r.Action != privacy.Delete && r.Action != privacy.Anonymise {
				continue
			}
			due, err := privacy.DueOf(all, r, privacy.Holds(rules), now, retained)
			if err != nil {
				return err
			}
			if len(due.Records) > 0 {
				t.Logger.Info("a retention rule is carried out", "rule", r.Name, "records", len(due.Records), "left", due.Count-len(due.Records))
				edits = append(edits, due.Request(now, newID()))
			}
		}
		ended, err := privacy.Ended(all, privacy.Holds(rules), now, rd.Token, newID)
		edits = append(edits, ended...)
		return err
	})
	for _, req := range edits {
		if err == nil {
			_, err = t.Node.Commit(ctx, req)
		}
	}
	if err != nil {
		return fmt.Errorf("retention: %w", err)
	}
	return nil
}

// EraseAgain erases those of the persons, each given as "entity:id", whom a restored master still
// has, and returns how many there were. node is from [app.App.Trusted] and must be the leader.
func EraseAgain(ctx context.Context, node app.Node, persons []string, clock func() time.Time, rand io.Reader) (erased int, err error) {
	for _, who := range persons {
		var edits []crm.Request
		now := clock()
		_, err := node.Read(ctx, crm.Demand{Level: crm.Leader}, func(rd *store.Reader) error {
			all := allRecords(rd)
			rules, _, err := privacy.Rules(all)
			if err != nil {
				return err
			}
			edits, err = privacy.Again(all, who, privacy.Holds(rules), now, rd.Token, func() crm.RecordID { return crm.NewRecordID(now, rand) })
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
