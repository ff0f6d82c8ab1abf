package server

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// acknowledgeEvery is how often a master looks whether it has erasures to acknowledge.
	acknowledgeEvery = 10 * time.Second
	// restAfter is how many times as long as that took a master leaves its files in peace
	// afterwards: what is erased meanwhile is forgotten in one go.
	restAfter = 20
	// retainEvery is how often the master that leads looks whose time is over.
	retainEvery = time.Hour
	// retained bounds how many records one step of a retention rule takes.
	retained = 250
)

// keepPrivacy acknowledges erasures as a master, and at the one that leads carries out retention
// rules and erases what was held, when its time is over.
func (n *Node) keepPrivacy(ctx context.Context) error {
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
			err = n.acknowledge(ctx)
			rested = time.Now().Add(restAfter * time.Since(start))
		}
		if now := n.env.Now(); err == nil && n.master.Leading() && now.Sub(looked) >= retainEvery {
			looked = now
			err = n.retain(ctx, now)
		}
		if err != nil && ctx.Err() == nil {
			n.log().Warn("what is to be forgotten is not carried out; it will be tried again", "error", err)
		}
	}
}

func (n *Node) look(ctx context.Context, fn func(*store.Reader) error) error {
	_, err := n.master.Read(ctx, crm.Demand{Level: crm.Local}, fn)
	return err
}

// acknowledge has this master forget what was erased, and says so of each erasure which no branch
// owes any more: what a branch has yet to send of a person comes through the masters' log.
func (n *Node) acknowledge(ctx context.Context) error {
	var owed []crm.RecordID
	var last crm.Rev
	err := n.look(ctx, func(rd *store.Reader) error {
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
			since, owes := crm.Forgettable(rec, nodes, n.id.Node)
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
		if err := n.purge(ctx); err != nil {
			return err
		}
	}
	if err := n.master.Forget(ctx, last); err != nil || len(owed) == 0 {
		return err
	}
	_, err = n.master.Commit(ctx, crm.Acknowledgement(n.id.Node, owed))
	return err
}

func recordsIn(rd *store.Reader) privacy.Records {
	return privacy.Records{View: rd, All: rd.Recent(false, nil), Past: rd.Past, Scan: rd.Scan}
}

// retain takes one bounded step of each retention rule, and of each hold that has ended.
func (n *Node) retain(ctx context.Context, now time.Time) error {
	var edits []crm.Request
	err := n.look(ctx, func(rd *store.Reader) error {
		edits = nil
		all := recordsIn(rd)
		rules, broken, err := privacy.Rules(all)
		if err != nil {
			return err
		}
		for _, name := range broken {
			n.log().Warn("a retention rule names what there is not, and is left out", "rule", name)
		}
		newID := func() crm.RecordID { return crm.NewRecordID(now, n.env.Rand) }
		for _, r := range rules {
			if !r.Active || r.Action != privacy.Delete && r.Action != privacy.Anonymise {
				continue
			}
			due, err := privacy.DueOf(all, r, privacy.Holds(rules), now, retained)
			if err != nil {
				return err
			}
			if len(due.Records) > 0 {
				n.log().Info("a retention rule is carried out", "rule", r.Name, "records", len(due.Records), "left", due.Count-len(due.Records))
				edits = append(edits, due.Request(now, newID()))
			}
		}
		ended, err := privacy.Ended(all, privacy.Holds(rules), now, rd.Token, newID)
		edits = append(edits, ended...)
		return err
	})
	for _, req := range edits {
		if err == nil {
			_, err = n.master.Commit(ctx, req)
		}
	}
	if err != nil {
		return fmt.Errorf("retention: %w", err)
	}
	return nil
}
