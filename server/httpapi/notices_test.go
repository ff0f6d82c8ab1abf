package httpapi_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The owner of a VIP record is notified, at most once per hour, when another user opens it.
func TestVIP(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	ids := map[string]string{}
	create := func(name, entity, fields string) {
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		ids[name] = w.Record.ID
	}
	for _, name := range []string{"ana", "rui"} {
		create(name, "user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":["sales"],"site":"lisbon"}`, name, name))
	}
	create("star", "account", fmt.Sprintf(`{"name":"Star","territory":"lis","owner":%q,"tags":["VIP"]}`, ids["ana"]))
	create("plain", "account", fmt.Sprintf(`{"name":"Plain","territory":"lis","owner":%q}`, ids["ana"]))
	for _, user := range []string{"ana", "rui", "rui"} {
		m.do(t, user+"@example.com", "GET", "/api/v1/account/"+ids["star"], "", 200)
		m.do(t, user+"@example.com", "GET", "/api/v1/account/"+ids["star"]+"/overview", "", 200)
		m.do(t, user+"@example.com", "GET", "/api/v1/account/"+ids["plain"], "", 200)
	}
	m.flushAlerts(t)
	got := m.do(t, "ana@example.com", "GET", "/api/v1/reviews?kind=notice", "", 200)
	if strings.Count(got, `"message"`) != 1 || !strings.Contains(got, "rui@example.com opened Star") {
		t.Errorf("unexpected notices for the owner: %s", got)
	}
}

// A user who pastes a secret key into a field gets a warning and a review item. Other users are not
// notified.
func TestSecrets(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	for _, name := range []string{"ana", "rui"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":["sales"],"site":"lisbon"}`, name, name), 201)
	}
	key := "AKIA" + "IOSFODNN7EXAMPLE"
	response := m.do(t, "ana@example.com", "POST", "/api/v1/account", `{"name":"Acme","territory":"lis","description":"their key is `+key+`"}`, 201)
	var w api.WriteResult
	must(t, json.Unmarshal([]byte(response), &w))
	if len(w.Warnings) != 1 || w.Warnings[0].Field != "description" || !strings.Contains(w.Warnings[0].Message, "an AWS access key") {
		t.Errorf("got warnings %+v, want one about the AWS access key", w.Warnings)
	}
	m.flushAlerts(t)
	authorNotices := m.do(t, "ana@example.com", "GET", "/api/v1/reviews?kind=notice", "", 200)
	if !strings.Contains(authorNotices, "an AWS access key") || strings.Contains(authorNotices, key) {
		t.Errorf("unexpected notices for the author: %s", authorNotices)
	}
	if otherNotices := m.do(t, "rui@example.com", "GET", "/api/v1/reviews?kind=notice", "", 200); !strings.Contains(otherNotices, `{"items":[],"total":0}`) {
		t.Errorf("unexpected notices for another user: %s", otherNotices)
	}
	m.Stop()
	files, err := filepath.Glob(m.Settings.DataPath("audit", "*"))
	must(t, err)
	for _, file := range files {
		if b, err := os.ReadFile(file); err != nil || strings.Contains(string(b), key) {
			t.Errorf("audit file %s contains the key or is unreadable: %v", file, err)
		}
	}
}
