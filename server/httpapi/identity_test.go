package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// createAs creates a record with the ID, and returns that ID as text.
func (m *permissionMatrix) createAs(t *testing.T, actor, entity string, id crm.RecordID, fields string) string {
	t.Helper()
	m.do(t, actor, "POST", "/api/v1/"+entity, fmt.Sprintf(`{"id":%q,%s}`, id, fields), 201)
	return id.String()
}

func TestLinks_HiddenTargetIsLikeMissing(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.createAs(t, "system", "user", id("ana"), `"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"`)
	hidden := m.createAs(t, "system", "account", id("hidden"), `"name":"Hidden","territory":"osl"`)
	missing := id("missing").String()
	errorFor := func(parent string) string {
		response := m.do(t, "ana@example.com", "POST", "/api/v1/account", fmt.Sprintf(`{"name":"Mine","parent":%q}`, parent), 404)
		_, rest, _ := strings.Cut(strings.ReplaceAll(response, parent, "ID"), `"detail":`)
		detail, _, _ := strings.Cut(rest, ",")
		return detail
	}
	if got, want := errorFor(hidden), errorFor(missing); got != want || !strings.Contains(got, "no record ID") {
		t.Errorf("a hidden record gives %s, and a missing one %s", got, want)
	}

	mine := m.createAs(t, "system", "account", id("mine"), fmt.Sprintf(`"name":"Mine","owner":%q,"parent":%q`, id("ana"), hidden))
	m.do(t, "ana@example.com", "PATCH", "/api/v1/account/"+mine, fmt.Sprintf(`{"name":"Renamed","parent":%q}`, hidden), 200)
}

func TestReusedID_TitlesAndFavorites(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive
	same := m.createAs(t, "system", "account", id("same"), `"name":"Acme"`)
	m.createAs(t, "system", "contact", id("same"), `"last_name":"Reis"`)
	ticket := m.createAs(t, "system", "case", id("case"), fmt.Sprintf(`"subject":"Broken","account":%q,"contact":%q`, same, same))
	for _, entity := range []string{"account", "contact"} {
		m.request("system", "POST", "/api/v1/favorites", fmt.Sprintf(`{"entity":%q,"record":%q}`, entity, same))
	}
	for _, path := range []string{"case/" + ticket + "?expand=account,contact", "favorites"} {
		if got := m.do(t, "system", "GET", "/api/v1/"+path, "", 200); !strings.Contains(got, `"Acme"`) || !strings.Contains(got, `"Reis"`) {
			t.Errorf("%s: got %s, want both titles", path, got)
		}
	}
}

func TestConvertLead_AvoidsAccountWithItsID(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	leadID := crm.RecordID{}.Derive("lead")
	lead := m.createAs(t, "system", "lead", leadID, `"last_name":"Reis","company":"Acme"`)
	decoy := m.createAs(t, "system", "account", leadID.Derive("account"), `"name":"Decoy"`)
	if status, got := m.request("system", "POST", "/api/v1/lead/"+lead+"/convert", `{}`); status >= 300 || strings.Contains(got, decoy) {
		t.Errorf("got %d %s, want a new account", status, got)
	}
}

func TestReusedID_ReviewFilter(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive
	same := m.createAs(t, "system", "account", id("same"), `"name":"Acme"`)
	m.createAs(t, "system", "contact", id("same"), `"last_name":"Reis"`)
	for _, entity := range []string{"account", "contact"} {
		for message, record := range map[string]string{"about " + entity: same, "related to " + entity: id("other").String()} {
			cells := []crm.Input{
				{Field: crm.ReviewKind, Value: crm.ChoiceValue(crm.KindAlert)},
				{Field: crm.ReviewStatus, Value: crm.ChoiceValue("open")},
				{Field: crm.ReviewEntity, Value: crm.TextValue(entity)},
				{Field: crm.ReviewRecord, Value: crm.TextValue(record)},
				{Field: crm.ReviewMessage, Value: crm.TextValue(message)},
				{Field: crm.ReviewNode, Value: crm.IntegerValue(int64(testNodeID))},
			}
			if record != same {
				cells = append(cells, crm.Input{Field: crm.ReviewRelated, Value: crm.ChoicesValue(entity + ":" + same)})
			}
			op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityReview, Record: id(message), Cells: cells}
			m.mustCommit(crm.Request{Actor: "cluster", Intent: "review.create", Ops: []crm.Op{op}})
		}
	}
	for path, want := range map[string][2]int{ // the numbers of items for the account and for the contact
		"contact/" + same + "/sidebar":          {0, 2},
		"reviews?record=" + same:                {2, 2},
		"reviews?entity=account&record=" + same: {2, 0},
		"reviews?entity=contact&record=" + same: {0, 2},
		"reviews?entity=contact":                {0, 2},
	} {
		_, got := m.request("system", "GET", "/api/v1/"+path, "")
		count := func(entity string) int {
			return strings.Count(got, `"about `+entity+`"`) + strings.Count(got, `"related to `+entity+`"`)
		}
		if counts := [2]int{count("account"), count("contact")}; counts != want {
			t.Errorf("%s: got %v items, want %v: %.200s", path, counts, want, got)
		}
	}
}
