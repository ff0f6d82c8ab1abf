package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A scheduled report is sent once per day by one node, and only once after downtime. A failed delivery is
// retried.
func TestSchedule(t *testing.T) {
	t.Parallel()
	sink := smtpsink.New(t, nil, false, nil)
	s := newTestServer(t, nil)
	s.setMailServer(sink.Addr)
	report := s.mustCreate(t, "saved_report", api.Fields{"name": "Accounts", "entity": "account", "measure": "count"}).Item.ID
	for _, invalidFields := range []api.Fields{{"hour": 24}, {"time_zone": "Lisbon/Europe"}, {"to": "ana"}, {"to": " , "}, {"report": nil}} {
		fields := api.Fields{"report": report, "every": "day", "to": "ana@example.com"}
		for name, value := range invalidFields {
			fields[name] = value
		}
		_, err := s.client.Records().Create(t.Context(), "report_schedule", fields, 0)
		if crm.CodeOf(err) != crm.CodeInvalid && crm.CodeOf(err) != crm.CodeRequired {
			t.Errorf("schedule with %v: got %v, want invalid or required", invalidFields, err)
		}
	}
	s.mustCreate(t, "report_schedule", api.Fields{
		"report": report, "every": "day", "hour": 9, "time_zone": "Europe/Lisbon",
		"to": "ana@example.com, rui@example.com", "format": "csv", "node": testNodeID,
	})
	wantSent := func(elapsed time.Duration, want int) {
		t.Helper()
		s.advance(elapsed)
		must(t, s.server.Config().Reports.SendDue(t.Context(), map[crm.RecordID]time.Time{}))
		for range want {
			if l := sink.Next(t); l.Subject != "Accounts" || len(l.Files) != 1 || !strings.Contains(l.Text, s.hq.Client.BaseURL+"/app/reports/"+report) {
				t.Errorf("unexpected email: %+v", l)
			}
		}
		if extra := sink.UnreadCount(); extra > 0 {
			t.Errorf("got %d extra emails", extra)
		}
	}
	wantSent(0, 0) // the schedule was created after 9:00
	wantSent(24*time.Hour, 2)
	wantSent(time.Minute, 0)
	wantSent(5*24*time.Hour, 2)
	s.useBranch()
	wantSent(24*time.Hour, 0)
	s.use(s.hq)
	s.setMailServer("127.0.0.1:1")
	wantSent(0, 0)
	page, _, err := s.client.Records().Page(t.Context(), "report_schedule", client.Query{})
	must(t, err)
	if page.Items[0].Text("last_error") == "" {
		t.Error("the schedule does not record the failed delivery")
	}
	s.setMailServer(sink.Addr)
	wantSent(0, 2)

	s.advance(time.Hour)
	s.run(t, scenario{name: "change", method: "PATCH", path: "/api/v1/report_schedule/" + page.Items[0].ID, body: `{"to":"eva@example.com"}`, status: 200})
	s.run(t, scenario{name: "audit", method: "GET", path: "/api/v1/audit?action=send.elsewhere", status: 200,
		want: []string{`"recipients":["ana@example.com","rui@example.com"]`}})
}

// newMailServer starts a server with the admins Ana and Rui. sendNextDay advances the clock by one day and
// sends the reports that are due.
func newMailServer(t *testing.T) (m *permissionMatrix, users []string, sendNextDay func() (subjects []string, err error)) {
	sink := smtpsink.New(t, nil, false, nil)
	m = newRBACServer(t)
	m.setMailServer(sink.Addr)
	for _, name := range []string{"ana", "rui"} {
		users = append(users, m.create(t, "system", "user", `{"name":%q,"email":"%s@example.com","roles":["admin"],"site":"lisbon"}`, name, name))
	}
	return m, users, func() (subjects []string, err error) {
		m.advance(24 * time.Hour)
		err = m.server.Config().Reports.SendDue(t.Context(), map[crm.RecordID]time.Time{})
		for sink.UnreadCount() > 0 {
			subjects = append(subjects, sink.Next(t).Subject)
		}
		slices.Sort(subjects)
		return subjects, err
	}
}

var dailyScheduleFormat = `{%q:%q,"every":"day","to":"rui@example.com","format":"csv","node":` + fmt.Sprint(testNodeID) + "}"

// A report whose author was deactivated is not sent, and does not block other reports.
func TestSchedule_AuthorDeactivated(t *testing.T) {
	t.Parallel()
	m, users, sendNextDay := newMailServer(t)
	for _, name := range []string{"ana", "rui"} {
		email := name + "@example.com"
		report := m.create(t, email, "saved_report", `{"name":%q,"entity":"account","measure":"count"}`, name)
		m.create(t, email, "report_schedule", dailyScheduleFormat, "report", report)
	}
	m.do(t, "system", "PATCH", "/api/v1/user/"+users[0], `{"active":false}`, 200)
	if got, err := sendNextDay(); !slices.Equal(got, []string{"rui"}) {
		t.Errorf("got emails %q (%v), want only Rui's", got, err)
	}
}

func TestSchedule_SuccessorTakesOverOnlyAPersonalOne(t *testing.T) {
	t.Parallel()
	const ana = "ana@example.com"
	m, users, sendNextDay := newMailServer(t)
	for name, to := range map[string]string{"Personal": ana, "Outside": ana + ", ana@home.example"} {
		report := m.create(t, ana, "saved_report", `{"name":%q,"entity":"account","measure":"count"}`, name)
		id := m.create(t, ana, "report_schedule", dailyScheduleFormat, "report", report)
		m.do(t, ana, "PATCH", "/api/v1/report_schedule/"+id, `{"to":"`+to+`"}`, 200)
		m.do(t, "system", "PATCH", "/api/v1/report_schedule/"+id, `{"owner":"`+users[1]+`"}`, 200)
	}
	m.do(t, "system", "PATCH", "/api/v1/user/"+users[0], `{"active":false,"successor":"`+users[1]+`"}`, 200)
	if got, err := sendNextDay(); !slices.Equal(got, []string{"Personal"}) {
		t.Errorf("got emails %q (%v), want only the personal report", got, err)
	}
}

// A schedule stops if another user changes its report or dashboard. Otherwise that user could receive data
// with the schedule owner's permissions.
func TestSchedule_ChangedByAnother(t *testing.T) {
	t.Parallel()
	const ana, rui = "ana@example.com", "rui@example.com"
	m, _, sendNextDay := newMailServer(t)
	report := m.create(t, rui, "saved_report", `{"name":"Accounts","entity":"account","measure":"count","shared":true}`)
	revenue := m.create(t, rui, "saved_report", `{"name":"Revenue","entity":"account","measure":"sum(annual_revenue)","shared":true}`)
	m.create(t, ana, "report_schedule", dailyScheduleFormat, "report", report)
	var dashboard string
	for _, name := range []string{"Early", "Late"} {
		dashboard = m.create(t, rui, "dashboard", `{"name":%q,"shared":true}`, name)
		m.create(t, rui, "dashboard_card", `{"dashboard":%q,"report":%q}`, dashboard, report)
		m.create(t, ana, "report_schedule", dailyScheduleFormat, "dashboard", dashboard)
	}
	wantSent := func(want ...string) {
		t.Helper()
		if got, err := sendNextDay(); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got emails %q (%v), want %q", got, err, want)
		}
	}
	wantSent("Accounts", "Early", "Late")
	m.create(t, rui, "dashboard_card", `{"dashboard":%q,"report":%q}`, dashboard, revenue)
	wantSent("Accounts", "Early")
	m.do(t, rui, "PATCH", "/api/v1/saved_report/"+report, `{"measure":"count, sum(annual_revenue)"}`, 200)
	wantSent()
}

func TestSchedule_FollowsAUsersNewEmail(t *testing.T) {
	t.Parallel()
	m := newTwoTerritories(t)
	_, schedule := m.schedule(testNodeID, anaEmail)
	m.editAt(testNodeID, anaEmail, "patch", "report_schedule", schedule, api.Fields{"to": anaEmail})
	m.do(t, "system", "PATCH", "/api/v1/user/"+m.ana, `{"email":"reis@example.com"}`, 200)
	m.advance(24 * time.Hour)
	must(t, m.server.Config().Reports.SendDue(t.Context(), map[crm.RecordID]time.Time{}))
	if got := fmt.Sprint(m.sink.Next(t).To); !strings.Contains(got, "reis@example.com") {
		t.Errorf("the report went to %s, want the new address", got)
	}
}
