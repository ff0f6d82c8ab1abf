package server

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
	"github.com/tradepost-crm/tradepost/store"
)

func TestDeadlines_LeaderUpdatesTheRemainingCases(t *testing.T) {
	inVirtualTime(t, testLeaderUpdatesTheRemainingCases)
}

func testLeaderUpdatesTheRemainingCases(t *testing.T) {
	s, _ := newStoppedMaster(t)
	m, wait := startNode(t, s), client.Wait(10*time.Second)
	var calendar client.EditResult
	eventually(t, func() (err error) {
		calendar, err = m.api.Records().Create(t.Context(), "calendar", api.Fields{"name": "Office"}, wait)
		return err
	})
	_, err := m.api.Records().Create(t.Context(), "service_level", api.Fields{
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
	eventually(t, func() error {
		r := m.record(t, "case", last.String())
		if got := r.Value(cases.Field("respond_by").ID).Time().Sub(r.Value(crm.FieldCreatedAt).Time()); got != 72*time.Hour {
			return fmt.Errorf("the response is due after %v, want 72h", got)
		}
		return nil
	})
	if p := m.awaitJob(t, "deadlines", api.QueuedDone).Progress; p.Done != len(ops) || p.Total != len(ops) {
		t.Errorf("got progress %+v, want all %d cases", p, len(ops))
	}
	updated := 0
	for _, op := range ops {
		if m.record(t, "case", op.Record.String()).Stamp.Rev == m.record(t, "case", last.String()).Stamp.Rev {
			updated++
		}
	}
	if updated != 1 {
		t.Errorf("the leader rewrote %d cases with the last one, want only that one", updated)
	}
}
