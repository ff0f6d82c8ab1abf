package integration_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestNotificationEmail_SendsEachWantedNotificationOnce(t *testing.T) {
	m := servertest.NewStandalone(t)
	user := m.Create(t, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"sales"}, "locale": "fr"})
	ana := m.ClientOf(t, user)
	subscribe := func(which string) {
		m.Advance(t, time.Second)
		_, err := ana.Subscriptions().SetEmail(t.Context(), which)
		servertest.Must(t, err)
	}
	remind := func(subject string, in time.Duration) string {
		now := m.App().Now()
		return m.Create(t, "activity", api.Fields{"kind": "task", "subject": subject, "owner": user, "at": now, "remind_at": now.Add(in)})
	}
	want := func(to, subject string) (text string) {
		t.Helper()
		m.Advance(t, time.Hour)
		got := m.Mail.Next(t)
		if got.To != to || !strings.HasSuffix(got.Subject, subject) {
			t.Fatalf("got %q to %s, want %q to %s", got.Subject, got.To, subject, to)
		}
		return got.Text
	}
	remind("Before subscribing", 0)
	subscribe(api.EmailReminders)
	remind("Call <Bo>", 10*time.Minute)
	m.Patch(t, "activity", remind("Done", 10*time.Minute), api.Fields{"done": true})
	want("ana@example.com", "Rappel: Call <Bo>")

	remind("First", 10*time.Minute)
	remind("Second", 20*time.Minute)
	want("ana@example.com", "Rappel: Second (+1)")

	m.Patch(t, "user", user, api.Fields{"time_zone": "Asia/Tokyo"})
	m.Patch(t, "activity", remind("Demo", time.Minute), api.Fields{"kind": "meeting", "at": "2099-03-01T01:30:00Z", "location": "Hall 2"})
	if text := want("ana@example.com", "Rappel: Demo"); !strings.Contains(text, "10:30 JST · Hall 2") {
		t.Errorf("want the time and place in %q", text)
	}

	subscribe(api.EmailAll)
	m.Patch(t, "user", user, api.Fields{"email": "ana.silva@example.com"})
	m.Create(t, "lead", api.Fields{"last_name": "Kittow", "owner": user})
	want("ana.silva@example.com", ": Kittow")
}

// fetchCalendar returns the feed of a link at a node, or "" if the node refuses the link.
func fetchCalendar(t *testing.T, n *servertest.Node, link string) string {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTPAddr() + link[strings.Index(link, "/calendar.ics"):])
	servertest.Must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode == http.StatusNotFound {
		return ""
	}
	if resp.StatusCode != http.StatusOK || err != nil {
		t.Fatalf("%s: %s %v", resp.Status, body, err)
	}
	return string(body)
}

func TestCalendarLink_ShowsOwnEventsUntilRevoked(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	user, atMaster := hq.AddUser(t, "sales", branch.App().Env().Site)
	branch.Sync(t, hq)
	atBranch := branch.ClientOf(t, user)
	newLink := func(cl *client.Client) string {
		link, err := cl.Subscriptions().CreateCalendarLink(t.Context())
		servertest.Must(t, err)
		return link.URL
	}
	wantRefused := func(why, link string) {
		t.Helper()
		if fetchCalendar(t, hq, link) != "" {
			t.Errorf("the link works %s", why)
		}
	}
	const at = "2099-03-01T09:00:00Z"
	hq.Create(t, "activity", api.Fields{"kind": "meeting", "subject": "Secret at head office", "at": at, "owner": user})
	branch.Disconnect(t)
	branch.Create(t, "activity", api.Fields{"kind": "meeting", "subject": "Demo, part 2", "body": "Secret", "at": at, "duration_minutes": 90, "owner": user})
	branch.Create(t, "activity", api.Fields{"kind": "task", "subject": "Samples", "at": at, "due_date": "2099-03-31", "owner": user})
	branch.Create(t, "activity", api.Fields{"kind": "meeting", "subject": "Secret of a colleague", "at": at})
	link := newLink(atBranch)
	offline := fetchCalendar(t, branch, link)
	branch.Reconnect(t)
	branch.Sync(t, hq)
	for _, feed := range []string{offline, fetchCalendar(t, hq, link)} {
		for _, want := range []string{`SUMMARY:Demo\, part 2`, "DTEND:20990301T103000Z", "DTEND;VALUE=DATE:20990401"} {
			if !strings.Contains(feed, want+"\r\n") || strings.Contains(feed, "Secret") {
				t.Errorf("want %s and no secrets in:\n%s", want, feed)
			}
		}
	}
	wantRefused("with a wrong token", link+"0")

	second := newLink(atMaster)
	wantRefused("after it was replaced", link)
	if !strings.Contains(fetchCalendar(t, hq, second), "Secret at head office") {
		t.Error("a link from a master lacks a meeting at head office")
	}
	_, err := atMaster.Subscriptions().RevokeCalendarLink(t.Context())
	servertest.Must(t, err)
	wantRefused("after it was revoked", second)

	third := newLink(atMaster)
	hq.Patch(t, "user", user, api.Fields{"email": "new.name@example.com"})
	if !strings.Contains(fetchCalendar(t, hq, third), "Samples") {
		t.Error("the link did not survive a change of the user's address")
	}
	hq.Patch(t, "user", user, api.Fields{"active": false})
	wantRefused("for a deactivated user", third)
	hq.Patch(t, "user", user, api.Fields{"active": true})
	wantRefused("after a reactivation", third)
}
