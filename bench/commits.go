package main

import (
	"context"
	"crypto/rand"
	mathrand "math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/replica"
)

const opCommit = "local durable write of an activity of 250 B"

const activityBody = "customer asked for renewal pricing and a delivery date, follow up on site visit next week, legal review still waiting x"

// measureCommits measures durable local writes. Each client waits for one write to be durable before it
// starts the next.
func (k *fixture) measureCommits(ctx context.Context) error {
	if !k.selected(opCommit) {
		return nil
	}
	engines := []engine{activitySaver(k.branch), activityInserter(sqliteDB, k.sqlite)}
	if k.postgres != nil {
		engines = append(engines, activityInserter(postgres, k.postgres))
		k.note("the writes call Tradepost in process but PostgreSQL over a Unix socket, in short rounds; see %q for equal terms", sustainedWrites.title)
	}
	want := ratioBudget(postgres, 0.7, 1.5)
	for _, clients := range []int{1, 16, 64} {
		if err := k.compareAndReport(ctx, opCommit, clients, want, engines...); err != nil {
			return err
		}
	}
	k.note("the branch's outbox held %d edits after the local writes; none was committed by a master", k.branch.Status().Outbox.Entries)
	return nil
}

// activitySaver returns an engine that saves activities at a branch.
func activitySaver(branch *replica.Replica) engine {
	return engine{ours, func(ctx context.Context, _ int) error {
		_, err := branch.Commit(ctx, newActivity(1+mathrand.IntN(bigAccounts), activityBody))
		return err
	}}
}

// activityInserter returns an engine that inserts the same activities into a database. A database can have only one.
func activityInserter(name string, db baselineDB) engine {
	var lastID atomic.Int64
	lastID.Store(10_000_000)
	insert := insertSQL
	if name == postgres {
		insert = numberPlaceholders(insert)
	}
	return engine{name, func(ctx context.Context, client int) error {
		const subject, at = "quarterly renewal pricing question", "2026-01-31T10:00:00Z"
		id, accountID := lastID.Add(1), 1+mathrand.IntN(bigAccounts)
		return db.exec(ctx, client, insert, id, accountID, 17, 4711, "call", subject, activityBody, 1, at, 0)
	}}
}

// newActivity returns a request that creates an activity for an account in the data set. The fields other
// than body take about 130 B.
func newActivity(account int, body string) crm.Request {
	return crm.Request{Actor: "bench", Intent: "activity.create", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: catalog.Activity,
		Record: crm.NewRecordID(time.Now(), rand.Reader), Cells: []crm.Input{
			{Field: 17, Value: crm.LinkValue(recordID(catalog.User, 1))}, {Field: 18, Value: crm.ChoiceValue("call")},
			{Field: 19, Value: crm.TextValue("quarterly renewal pricing question")}, {Field: 20, Value: crm.TextValue(body)},
			{Field: 21, Value: crm.InstantMillis(1_769_853_600_000)}, {Field: 22, Value: crm.LinkValue(recordID(catalog.Account, account))},
			{Field: 23, Value: crm.LinkValue(recordID(catalog.Contact, 1))}, {Field: 26, Value: crm.BoolValue(false)}}}}}
}
