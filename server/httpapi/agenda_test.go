package httpapi_test

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// The test clock is at noon on Saturday, 2026-11-21, in London, which is 21:00 in Tokyo.
func TestAgenda(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	calendarID := s.mustCreate(t, "calendar", api.Fields{"name": "London", "hours": "Mon-Fri 09:00-17:00", "time_zone": "Europe/London"}).Item.ID
	s.mustCreate(t, "service_level", api.Fields{"code": "standard", "calendar": calendarID, "respond_minutes": 120, "resolve_minutes": 480 * 10})
	s.mustCreate(t, "service_level", api.Fields{"code": "urgent", "respond_minutes": 0, "resolve_minutes": 60})
	support := s.mustCreate(t, "queue", api.Fields{"name": "Support"}).Item.ID
	ana := s.mustCreate(t, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "time_zone": "Asia/Tokyo"}).Item.ID
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	task := func(subject, due string, extraFields api.Fields) {
		f := api.Fields{"kind": "task", "subject": subject, "at": "2026-11-01T00:00:00Z", "due_date": due, "account": acme}
		for k, v := range extraFields {
			f[k] = v
		}
		s.mustCreate(t, "activity", f)
	}
	task("Send papers", "2026-11-20", api.Fields{"owner": ana})
	task("Call back", "2026-11-21", api.Fields{"owner": ana, "remind_at": "2026-11-21T11:00:00Z"})
	task("Next year", "2027-11-21", api.Fields{"owner": ana})
	task("Done", "2026-11-19", api.Fields{"owner": ana, "done": true})
	task("Some day", "", api.Fields{"owner": ana, "due_date": nil})
	task("Sort letters", "2026-11-23", api.Fields{"queue": support})
	s.mustCreate(t, "case", api.Fields{"subject": "Torn", "number": "C-1", "queue": support})
	s.mustCreate(t, "case", api.Fields{"subject": "Burst", "number": "C-2", "owner": ana, "priority": "urgent"})

	for _, c := range []struct {
		user, queue string
		days        int
		want        []string
	}{
		{"ana@example.com", "", 0, []string{"task 2026-11-01T09 Some day", "late task 2026-11-20 Send papers",
			"late reminder 2026-11-21T20 Call back", "late respond 2026-11-21T21 C-2 Burst",
			"resolve 2026-11-21T22 C-2 Burst", "task 2026-11-21 Call back"}},
		{"", "Support", 0, []string{"respond 2026-11-23T11 C-1 Torn", "task 2026-11-23 Sort letters"}},
		{"", support, 14, []string{"respond 2026-11-23T11 C-1 Torn", "task 2026-11-23 Sort letters", "resolve 2026-12-04T17 C-1 Torn"}},
		{"ana@example.com", "Support", 0, nil},
	} {
		agenda, err := s.client.Records().Agenda(t.Context(), c.user, c.queue, c.days)
		must(t, err)
		var got []string
		for _, d := range agenda {
			late := ""
			if d.Overdue {
				late = "late "
			}
			got = append(got, late+d.Kind+" "+d.Due[:min(len(d.Due), len("2026-11-21T12"))]+" "+d.Title)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("agenda of user %q, queue %q:\ngot  %q\nwant %q", c.user, c.queue, got, c.want)
		}
	}
	if _, err := s.client.Records().Agenda(t.Context(), "bob@example.com", "", 0); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("unknown user: got %v, want not_found", err)
	}
	if item, _, err := s.client.Records().Get(t.Context(), "user", ana, client.ReadOptions{}); err != nil || item.Text("clock_changes") != "+09:00" {
		t.Errorf("got clock_changes %q, %v, want +09:00", item.Text("clock_changes"), err)
	}
	if _, err := s.client.Records().Create(t.Context(), "calendar", api.Fields{
		"name": "Mars", "time_zone": "Mars/Phobos",
	}, 0); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("unknown time zone: got %v, want invalid", err)
	}
}

// Items due today are listed even if there are more overdue items than the agenda's limit.
func TestAgenda_ShowsTodayDespiteOverdueItems(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for day, subject := range map[string]string{"2025-01-01": "Old", "2026-11-21": "Today"} {
		n := 1
		if subject == "Old" {
			n = maxOverdueItems + 1
		}
		s.createMany(n, "activity", `{"kind":"task","subject":"`+subject+`","body":"%d","at":"2025-01-01T00:00:00Z","due_date":"`+day+`"}`)
	}
	agenda, err := s.client.Records().Agenda(t.Context(), "", "", 0)
	must(t, err)
	if len(agenda) != maxOverdueItems+1 || agenda[maxOverdueItems].Title != "Today" {
		t.Errorf("got %d items ending with %+v, want today's task last", len(agenda), agenda[len(agenda)-1])
	}
}

// An agenda for all users does not scan completed tasks or other activities.
func TestAgenda_ScansOnlyOpenTasks(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	e := schemaOf(t, s).Entity("activity")
	var ops []crm.Op
	for i := range 3000 {
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(noon, rand.Reader)}
		fields := map[string]string{"kind": "email", "at": "2026-01-01T00:00:00Z"}
		if i%3 > 0 { // two thirds are tasks, and a few of those are open
			fields = map[string]string{
				"kind": "task", "at": "2026-01-01T00:00:00Z",
				"due_date": "2026-10-01", "remind_at": "2026-10-01T00:00:00Z", "done": "true",
			}
		}
		switch i % 600 {
		case 1:
			delete(fields, "done")
		case 301:
			fields["done"] = "false"
		}
		for name, text := range fields {
			v, err := e.Field(name).ParseText(text)
			must(t, err)
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: v})
		}
		if ops = append(ops, op); len(ops) == 250 {
			s.mustCommit(crm.Request{Actor: "ana", Intent: "test", Ops: ops})
			ops = nil
		}
	}
	c := &app.Call{App: s.App(), Caller: app.Caller{Actor: "ana"}, Consistency: app.Local}
	agenda, err := app.Query(t.Context(), c, func(rd *app.Reader) (api.Items[api.AgendaItem], error) { return sales.Agenda(rd, sales.AgendaInput{}) })
	must(t, err)
	if len(agenda.Items) != 20 || c.RecordsScanned > 40 {
		t.Errorf("got %d items after scanning %d records, want 20 after scanning at most 40", len(agenda.Items), c.RecordsScanned)
	}
}

// maxOverdueItems is the maximum number of overdue items of one kind in an agenda.
const maxOverdueItems = 200
