package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

func TestReusedID_QuotaAndAuditLog(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	id := crm.RecordID{}.Derive
	m.createAs(t, "system", "user", id("rui"), `"name":"Rui","email":"rui@example.com","roles":["admin"],"site":"lisbon"`)
	same := m.createAs(t, "system", "account", id("same"), `"name":"Zephyr"`)
	m.createAs(t, "system", "contact", id("same"), `"last_name":"Zephyr"`)
	ticket := m.createAs(t, "system", "case", id("case"), fmt.Sprintf(`"subject":"Broken","account":%q,"contact":%q`, same, same))
	m.createAs(t, "system", "product", id("same"), `"name":"Rope","code":"R1"`)

	for path, want := range map[string][]string{
		"account/" + same: {"account"},
		"search?q=Zephyr": {"account", "contact"},
		"case/" + ticket + "?expand=account,contact":                                            {"account", "contact"},
		"reports?entity=case&filter=subject==%22Broken%22&group=account,contact":                {"account", "contact"},
		"reports?entity=case&filter=subject==%22Broken%22&group=account.name,contact.last_name": {"account", "contact"},
		"export?entity=case&filter=subject==%22Broken%22&fields=account,contact&titles=true":    {"account", "contact"},
		"contact/" + same + "/overview":                                                         {"contact"},
	} {
		m.advance(time.Hour) // starts a new quota period
		m.skipAuditEntries()
		m.do(t, "rui@example.com", "GET", "/api/v1/"+path, "", 200)

		logged := map[string]bool{}
		for e := range m.auditEntries(audit.Query{Actor: "rui@example.com"}) {
			var line struct{ Records []string }
			must(t, json.Unmarshal(e.AppendLine(nil), &line))
			for _, r := range line.Records {
				logged[r] = true
			}
		}
		if u := m.App().Env().Anomalies.Usages(m.clock())[0]; u.Viewed+u.Exported != len(logged) || len(logged) < len(want) || logged[same] {
			t.Errorf("%s: the quota counts %d records, and the log has %v", path, u.Viewed+u.Exported, logged)
		}
		for _, entity := range []string{"account", "contact", "product"} {
			var events api.AuditEventList
			must(t, json.Unmarshal([]byte(m.do(t, "system", "GET", "/api/v1/audit?actor=rui@example.com&entity="+entity+"&record="+same, "", 200)), &events))
			if found := len(m.newEvents(events)) > 0; found != slices.Contains(want, entity) || found != logged[entity+":"+same] {
				t.Errorf("%s: got %d entries for the %s and the records %v, want those of %v", path, len(events.Items), entity, logged, want)
			}
		}
	}
}

func TestReusedID_AuditLogOfEdits(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	same := m.createAs(t, "system", "account", crm.RecordID{}.Derive("same"), `"name":"Acme"`)
	m.do(t, "system", "POST", "/api/v1/mutations", `{"ops":[{"op":"create","entity":"lead","fields":{"last_name":"Reis"}},
		{"op":"create","entity":"product","record":"`+same+`","fields":{"name":"Rope","code":"R1"}}]}`, 201)
	for entity, action := range map[string]string{"account": "account.create", "product": "mutation"} {
		var events api.AuditEventList
		must(t, json.Unmarshal([]byte(m.do(t, "system", "GET", "/api/v1/audit?kind=edit&entity="+entity+"&record="+same, "", 200)), &events))
		if len(events.Items) != 1 || events.Items[0].Action != action {
			t.Errorf("%s: got %+v, want one entry %q", entity, events.Items, action)
		}
	}
}
