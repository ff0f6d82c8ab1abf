package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client/api"
)

const ana, rui = "ana@example.com", "rui@example.com"

// A team is two salespeople, of whom Rui manages the branch.
type team struct {
	*permissionMatrix
	anaID, account string // the account belongs to Rui
}

func newTeam(t *testing.T) team {
	m := team{permissionMatrix: newRBACServer(t)}
	m.anaID = m.create(t, "system", "user", `{"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"}`)
	m.create(t, "system", "user", `{"name":"Rui","email":"rui@example.com","roles":["manager"],"site":"lisbon"}`)
	m.account = m.create(t, rui, "account", `{"name":"Acme"}`)
	return m
}

func (m team) log(t *testing.T, actor, subject, fields string) string {
	m.advance(time.Second)
	return m.create(t, actor, "activity", `{"subject":%q,"at":"2026-01-01T00:00:00Z","account":%q,%s}`, subject, m.account, fields)
}

func (m team) patch(t *testing.T, actor, path, body string) {
	m.advance(time.Second)
	m.do(t, actor, "PATCH", "/api/v1/"+path, body, 200)
}

// wantList checks Ana's notifications or updates, and returns their keys.
func (m team) wantList(t *testing.T, path string, want ...string) (keys []string) {
	t.Helper()
	var list api.Items[api.Notification]
	must(t, json.Unmarshal([]byte(m.do(t, ana, "GET", "/api/v1/"+path, "", 200)), &list))
	var got []string
	for _, n := range list.Items {
		words := append([]string{n.Kind, n.Record.Title, n.By}, n.Fields...)
		if n.Unread {
			words = append(words, "(unread)")
		}
		got, keys = append(got, strings.Join(strings.Fields(strings.Join(words, " ")), " ")), append(keys, n.Key)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
	return keys
}

func TestNotifications_MentionsAndAssignmentsByOthers(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	mention := fmt.Sprintf(`"mentions":[%q]`, m.anaID)
	m.log(t, rui, "Please call", mention)
	m.log(t, ana, "Note to self", mention)
	m.log(t, rui, "Nobody", `"kind":"note"`)
	m.create(t, ana, "opportunity", `{"name":"Her own"}`)
	m.patch(t, rui, "account/"+m.account, fmt.Sprintf(`{"owner":%q}`, m.anaID))
	m.patch(t, ana, "account/"+m.account, `{"industry":"Retail"}`) // a later edit does not hide the assignment
	m.wantList(t, "notifications", "assignment Acme rui@example.com (unread)", "mention Please call rui@example.com (unread)")

	m.advance(31 * 24 * time.Hour)
	m.wantList(t, "notifications")
}

func TestNotifications_NeverRevealAHiddenRecord(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.account = m.create(t, "system", "account", `{"name":"Hidden","territory":"osl"}`)
	m.log(t, "system", "Secret", fmt.Sprintf(`"mentions":[%q]`, m.anaID))
	m.wantList(t, "notifications")
	m.do(t, ana, "POST", "/api/v1/follows", fmt.Sprintf(`{"entity":"account","record":%q}`, m.account), 404)
}

func TestNotifications_ReminderIsDueUntilTheTaskIsDone(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	now := m.clock().UTC()
	remindAt, dueDate := now.Add(time.Hour).Format(time.RFC3339), now.AddDate(0, 0, 3).Format(time.DateOnly)
	task := m.log(t, ana, "Send samples", fmt.Sprintf(`"kind":"task","remind_at":%q,"due_date":%q`, remindAt, dueDate))
	m.wantList(t, "notifications")
	m.advance(time.Hour)
	m.wantList(t, "notifications", "reminder Send samples (unread)")
	m.advance(4 * 24 * time.Hour)
	m.wantList(t, "notifications", "due Send samples (unread)", "reminder Send samples (unread)")
	m.patch(t, ana, "activity/"+task, `{"done":true}`)
	m.wantList(t, "notifications")
}

func TestNotifications_FollowedRecord(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	m.log(t, rui, "Before", `"kind":"note"`)
	m.wantList(t, "updates")
	m.advance(time.Second)
	m.do(t, ana, "POST", "/api/v1/follows", fmt.Sprintf(`{"entity":"account","record":%q}`, m.account), 200)
	m.wantList(t, "notifications")

	m.patch(t, rui, "account/"+m.account, `{"industry":"Retail","rating":"hot"}`)
	m.log(t, rui, "Visited", `"kind":"meeting"`)
	m.log(t, rui, "Over to you", fmt.Sprintf(`"mentions":[%q]`, m.anaID))
	m.log(t, ana, "Her own", `"kind":"note"`)
	m.wantList(t, "notifications",
		"mention Over to you rui@example.com (unread)",
		"follow Visited rui@example.com (unread)",
		"follow Acme rui@example.com industry rating (unread)")
	m.wantList(t, "updates", "Over to you rui@example.com", "Visited rui@example.com", "Acme rui@example.com industry rating", "Before rui@example.com")

	m.do(t, ana, "DELETE", "/api/v1/follows/account/"+m.account, "", 200)
	m.wantList(t, "notifications", "mention Over to you rui@example.com (unread)")
}

func TestNotifications_ValuesDerivedFromOwnEditsAreNotReported(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	deal := m.create(t, ana, "opportunity", `{"name":"Ropes","account":%q}`, m.account)
	m.do(t, ana, "POST", "/api/v1/follows", fmt.Sprintf(`{"entity":"opportunity","record":%q}`, deal), 200)
	m.advance(time.Second)
	m.create(t, ana, "opportunity_line", `{"opportunity":%q,"quantity":2,"unit_price":"5 EUR"}`, deal)
	m.wantList(t, "notifications")
}

func TestNotifications_ReadMarks(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	mention := fmt.Sprintf(`"mentions":[%q]`, m.anaID)
	markRead := func(key string, status int) {
		m.do(t, ana, "POST", "/api/v1/notifications/read", fmt.Sprintf(`{"keys":[%q]}`, key), status)
	}
	m.log(t, rui, "Older", mention)
	m.log(t, rui, "Newer", mention)
	keys := m.wantList(t, "notifications", "mention Newer rui@example.com (unread)", "mention Older rui@example.com (unread)")
	markRead(keys[0], 200)
	markRead("yesterday", 400)
	m.wantList(t, "notifications", "mention Newer rui@example.com", "mention Older rui@example.com (unread)")
	if got := m.do(t, ana, "GET", "/api/v1/notifications/count", "", 200); !strings.Contains(got, `"unread":1`) {
		t.Errorf("got %s, want 1 unread", got)
	}
	if got := m.do(t, rui, "GET", "/api/v1/notification_state", "", 200); strings.Contains(got, keys[0]) {
		t.Errorf("another user can see the read marks: %s", got)
	}

	m.advance(40 * 24 * time.Hour)
	m.log(t, rui, "Latest", mention)
	latest := m.wantList(t, "notifications", "mention Latest rui@example.com (unread)")[0]
	markRead(latest, 200)
	if got := m.do(t, ana, "GET", "/api/v1/notification_state", "", 200); strings.Contains(got, keys[0]) || !strings.Contains(got, latest) {
		t.Errorf("got %s, want only the mark of %s", got, latest)
	}
}
