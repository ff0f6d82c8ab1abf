package httpapi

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
	m := newRBACServer(t)
	leadID := crm.RecordID{}.Derive("lead")
	lead := m.createAs(t, "system", "lead", leadID, `"last_name":"Reis","company":"Acme"`)
	decoy := m.createAs(t, "system", "account", leadID.Derive("account"), `"name":"Decoy"`)
	if status, got := m.request("system", "POST", "/api/v1/lead/"+lead+"/convert", `{}`); status >= 300 || strings.Contains(got, decoy) {
		t.Errorf("got %d %s, want a new account", status, got)
	}
}
