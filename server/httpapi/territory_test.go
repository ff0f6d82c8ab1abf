package httpapi_test

import (
	"strings"
	"testing"
)

func TestSidebar_ShowsTheTerritoryOfAChildRecord(t *testing.T) {
	t.Parallel()
	m := newImportServer(t, "sales")
	account := m.create(t, "system", "account", `{"name":"Acme","territory":"lis"}`)
	contact := m.create(t, "system", "contact", `{"last_name":"Reis","account":%q}`, account)
	for _, code := range []string{"shared", "lis"} {
		m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"territory":"`+code+`"}`, 200)
		got := m.do(t, "sales@example.com", "GET", "/api/v1/contact/"+contact+"/sidebar", "", 200)
		if !strings.Contains(got, `"territory":"`+code+`"`) {
			t.Errorf("got %s, want the territory %s", got, code)
		}
	}
}
