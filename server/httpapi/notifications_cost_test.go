package httpapi_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/notifications"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// createMany creates n equal records, a second after the previous ones, and returns their IDs.
func (m team) createMany(t *testing.T, actor, entity string, n int, fields api.Fields) (ids []string) {
	m.advance(time.Second)
	e := schemaOf(t, m.testServer).Entity(entity)
	if entity == "activity" {
		fields["at"] = m.clock().Format(time.RFC3339)
	}
	cells, err := app.ParseFields(e, fields)
	must(t, err)
	ops := make([]crm.Op, n)
	for i := range ops {
		ops[i] = crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: crm.NewRecordID(noon, rand.Reader), Cells: slices.Clone(cells)}
		ids = append(ids, ops[i].Record.String())
	}
	for batch := range slices.Chunk(ops, 250) {
		m.mustCommit(crm.Request{Actor: actor, Intent: "test", Ops: batch})
	}
	return ids
}

// The test is not parallel, because it counts the allocations of the whole process.
func TestNotifications_CostOfAPoll(t *testing.T) {
	m := newTeam(t)
	var count api.NotificationCount
	var scanned int
	poll := func() {
		c := &app.Call{App: m.App(), Caller: app.Caller{Actor: ana}, Consistency: app.Local}
		must(t, c.Read(t.Context(), func(rd *app.Reader) (err error) {
			count, err = notifications.Count(rd, app.None{})
			return err
		}))
		scanned = c.RecordsScanned
	}
	m.createMany(t, rui, "activity", 1000, api.Fields{"kind": "call", "direction": "in", "account": m.account})
	poll() // requests the columns
	idle := testing.AllocsPerRun(10, poll)
	if scanned > 50 {
		t.Errorf("examined %d records after a colleague logged 1,000 calls, want at most 50", scanned)
	}

	m.createMany(t, "system", "case", 200, api.Fields{"subject": "Help", "account": m.account})
	perCase := (testing.AllocsPerRun(10, poll) - idle) / 200
	if count.Unread != 50 || perCase > 15 {
		t.Errorf("got %d notifications and %.0f allocations per unassigned case, want 50 and at most 15", count.Unread, perCase)
	}
}

func TestNotifications_AreNotDisplacedByTheWorkOfOthers(t *testing.T) {
	t.Parallel()
	m := newTeam(t)
	receive := func(n int, link, id string) {
		m.createMany(t, "system", "activity", n, api.Fields{
			"kind": "email", "subject": "Question", "direction": "in", "mailbox": "sales@example.com", link: id,
		})
	}
	receive(1, "account", m.create(t, ana, "account", `{"name":"Birch"}`))
	receive(1000, "account", m.account)
	m.wantList(t, "notifications", "reply Question (unread)")

	answerCases := func(owner string, n int) string {
		id := m.create(t, "system", "user", `{"name":%q,"email":"%[1]s@example.com","roles":["service"],"site":"lisbon"}`, owner)
		for _, c := range m.createMany(t, "system", "case", n, api.Fields{"subject": "Help", "account": m.account, "owner": id}) {
			receive(1, "case", c)
		}
		return id
	}
	m.patch(t, "system", "user/"+answerCases("leaver", 1), `{"active":false}`)
	answerCases("agent", 200)
	if got := m.do(t, ana, "GET", "/api/v1/notifications/count", "", 200); !strings.Contains(got, `"unread":2}`) {
		t.Errorf("got %s, want the email and the case of the deactivated user", got)
	}
}
