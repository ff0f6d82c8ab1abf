package queue_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

func TestDeadlines_LeaderUpdatesTheRemainingCases(t *testing.T) {
	servertest.InVirtualTime(t, testLeaderUpdatesTheRemainingCases)
}

func testLeaderUpdatesTheRemainingCases(t *testing.T) {
	first := servertest.NewMaster(t)
	first.Stop()
	s := first.Settings
	m, wait := servertest.Start(t, s), client.Wait(10*time.Second)
	var calendar client.EditResult
	servertest.Eventually(t, func() (err error) {
		calendar, err = m.Client.Records().Create(t.Context(), "calendar", api.Fields{"name": "Office"}, wait)
		return err
	})
	_, err := m.Client.Records().Create(t.Context(), "service_level", api.Fields{
		"code": "standard", "calendar": calendar.Item.ID, "respond_minutes": 48 * 60,
	}, wait)
	must(t, err)

	var cases, calendars *crm.Entity
	_, err = m.API().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		cases, calendars = rd.Schema().Entity("case"), rd.Schema().Entity("calendar")
		return nil
	})
	must(t, err)
	commit := func(ops ...crm.Op) {
		t.Helper()
		_, err := m.API().Commit(t.Context(), crm.Request{Actor: app.ClusterActor, Intent: "test", Ops: ops})
		must(t, err)
	}
	ops := make([]crm.Op, derive.MaxDeadlineCases+1)
	for i := range ops {
		ops[i] = crm.Op{
			Kind:   crm.OpCreate,
			Entity: catalog.Case,
			Record: crm.RecordID{}.Derive(fmt.Sprint(i)),
			Cells:  []crm.Input{{Field: cases.Field("subject").ID, Value: crm.TextValue("Late")}},
		}
	}
	for batch := range slices.Chunk(ops, 500) {
		commit(batch...)
	}
	calendarID, err := crm.ParseRecordID(calendar.Item.ID)
	must(t, err)
	tomorrow := crm.DateValue(time.Now().UTC().AddDate(0, 0, 1))
	holiday := crm.Input{Field: calendars.Field("holidays").ID, Value: crm.TextValue(tomorrow.String())}
	commit(crm.Op{Kind: crm.OpPatch, Entity: calendars.ID, Record: calendarID, Cells: []crm.Input{holiday}})

	last := slices.MaxFunc(ops, func(a, b crm.Op) int { return slices.Compare(a.Record[:], b.Record[:]) }).Record
	servertest.Eventually(t, func() error {
		r := m.Record(t, "case", last.String())
		if got := r.Value(cases.Field("respond_by").ID).Time().Sub(r.Value(crm.FieldCreatedAt).Time()); got != 72*time.Hour {
			return fmt.Errorf("the response is due after %v, want 72h", got)
		}
		return nil
	})
	if p := m.AwaitQueuedJob(t, "deadlines", api.QueuedDone).Progress; p.Done != len(ops) || p.Total != len(ops) {
		t.Errorf("got progress %+v, want all %d cases", p, len(ops))
	}
	updated := 0
	for _, op := range ops {
		if m.Record(t, "case", op.Record.String()).Stamp.Rev == m.Record(t, "case", last.String()).Stamp.Rev {
			updated++
		}
	}
	if updated != 1 {
		t.Errorf("the leader rewrote %d cases with the last one, want only that one", updated)
	}
}
