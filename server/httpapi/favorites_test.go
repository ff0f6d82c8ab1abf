package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestFavorites_HiddenRecordIsLikeMissing(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	m.createAs(t, "system", "user", id("ana"), `"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"`)
	hidden := m.createAs(t, "system", "account", id("hidden"), `"name":"Hidden","territory":"osl"`)
	for path, body := range map[string]string{
		"favorites": `{"entity":"account","record":%q}`,
		"favorite":  `{"entity":"account","record":%q,"user":"ana@example.com"}`,
		"mutations": `{"ops":[{"op":"create","entity":"favorite","fields":{"entity":"account","record":%q,"user":"ana@example.com"}}]}`,
	} {
		for _, record := range []string{hidden, id("missing").String()} {
			status, got := m.request("ana@example.com", "POST", "/api/v1/"+path, fmt.Sprintf(body, record))
			if status != 404 || !strings.Contains(got, "no such account on this node") {
				t.Errorf("%s, hidden %v: got %d %.200s, want 404", path, record == hidden, status, got)
			}
		}
	}
}

func TestFavorites_OnlyForOneself(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.create(t, "system", "user", `{"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"}`)
	account := m.create(t, "ana@example.com", "account", `{"name":"Acme"}`)
	for user, want := range map[string]int{"ana@example.com": 201, "rui@example.com": 403} {
		m.do(t, "ana@example.com", "POST", "/api/v1/favorite", fmt.Sprintf(`{"entity":"account","record":%q,"user":%q}`, account, user), want)
	}
}

func TestReusedID_RemoveFavorite(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive("same")
	same := m.createAs(t, "system", "account", id, `"name":"Acme"`)
	m.createAs(t, "system", "contact", id, `"last_name":"Reis"`)
	for _, entity := range []string{"account", "contact"} {
		m.request("system", "POST", "/api/v1/favorites", fmt.Sprintf(`{"entity":%q,"record":%q}`, entity, same))
	}
	m.do(t, "system", "DELETE", "/api/v1/favorites/contact/"+same, "", 200)
	if got := m.do(t, "system", "GET", "/api/v1/favorites", "", 200); !strings.Contains(got, `"Acme"`) || strings.Contains(got, `"Reis"`) {
		t.Errorf("got %s, want only the account", got)
	}
}
