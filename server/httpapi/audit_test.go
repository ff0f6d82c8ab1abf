package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// createdID returns the record ID in the response to an edit.
func idIn(t *testing.T, answer string) string {
	t.Helper()
	var made api.Written
	must(t, json.Unmarshal([]byte(answer), &made))
	var rec struct{ ID string }
	must(t, json.Unmarshal(made.Record, &rec))
	return rec.ID
}

// Only roles with audit permission can read the audit log, which lists each read and edit once.
func TestAudit(t *testing.T) {
	d := newDoor(t)
	d.log = openAudit(t, t.TempDir())
	d.open(t)
	for _, role := range []string{"manager", "auditor", "data_protection"} {
		d.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, role, role, role), 201)
	}
	v := d.guest()
	v.enter(t, "ana")
	account := idIn(t, v.want(t, "POST", "/api/v1/account", `{"name":"Acme"}`, 201, ""))
	v.want(t, "GET", "/api/v1/account/"+account, "", 200, "Acme")
	v.want(t, "GET", "/api/v1/session", "", 200, "")
	v.want(t, "DELETE", "/api/v1/product/"+account, "", 404, "")
	v.want(t, "GET", "/api/v1/export?entity=contact", "", 200, "")
	must(t, d.log.Write(audit.Entry{Time: d.clock(), Actor: "system", Action: "test"})) // flushes the earlier entries to disk

	for who, want := range map[string]int{"ana": 403, "manager": 403, "auditor": 200, "data_protection": 200, "rui": 200, "customer:" + account: 403, "connector:erp": 404} {
		if !strings.Contains(who, ":") {
			who += "@example.com"
		}
		for _, path := range []string{"/api/v1/audit", "/api/v1/audit/verify", "/api/v1/audit/export"} {
			status, answer := d.ask(who, "GET", path, "")
			if want == 200 && path != "/api/v1/audit" { // this node cannot verify, and a token does not count as a recent sign-in
				want := map[string]string{"/api/v1/audit/verify": "not_found", "/api/v1/audit/export": "step_up_required"}[path]
				if !strings.Contains(answer, want) {
					t.Errorf("%s %s: %s", who, path, answer)
				}
			} else if status != want && !(who == "connector:erp" && status >= 400) {
				t.Errorf("%s %s: %d %s", who, path, status, answer)
			}
		}
	}
	deeds := func(query string) (out api.Deeds) {
		t.Helper()
		must(t, json.Unmarshal([]byte(d.do(t, "rui@example.com", "GET", "/api/v1/audit?"+query, "", 200)), &out))
		return out
	}
	var got []string
	for _, x := range deeds("actor=ana@example.com&until=" + d.clock().Add(time.Hour).Format(time.RFC3339)).Items {
		line := x.Kind + " " + x.Action + " " + x.Entity + " " + x.Outcome
		for _, r := range x.Records {
			line += " " + r.Title
		}
		got = append(got, line)
	}
	slices.Reverse(got)
	want := []string{"session session  ", "edit account.create account  Acme", "look open account  Acme", "edit delete product not_found", "export export contact "}
	if len(got) < len(want) || !slices.Equal(got[:4], want[:4]) || !slices.Contains(got, want[4]) {
		t.Errorf("got %q, want %q", got, want)
	}
	seen := deeds("kind=look&action=open&record=" + account) // filter by action, because reading the audit log also counts as viewing the record
	if len(seen.Items) != 1 || seen.Items[0].Actor != "ana@example.com" {
		t.Errorf("got read events %+v, want one by ana", seen)
	}
	first := deeds("limit=2")
	if second := deeds(fmt.Sprintf("limit=2&before=%d", first.Next)); len(first.Items) != 2 || second.Items[0].Number >= first.Items[1].Number {
		t.Errorf("pages: %+v, %+v", first, second)
	}
	v.enter(t, "rui")
	if lines := strings.Split(strings.TrimSpace(v.want(t, "GET", "/api/v1/audit/export?kind=edit", "", 200, "account.create")), "\n"); len(lines) < 2 || !strings.HasPrefix(lines[0], `{"time":`) {
		t.Errorf("exported: %q", lines)
	}
	for query, item := range map[string]string{"record=7": "record", "since=yesterday": "since", "limit=0": "limit", "who=ana": "who"} {
		if _, answer := d.ask("rui@example.com", "GET", "/api/v1/audit?"+query, ""); !strings.Contains(answer, `"item":"`+item+`"`) {
			t.Errorf("%s: %s", query, answer)
		}
	}
}

// The API explains which permission allows or denies each action on a record.
func TestExplainRights(t *testing.T) {
	d := newDoor(t)
	d.do(t, "system", "PATCH", "/api/v1/user/"+d.ana, `{"team":"north"}`, 200)
	d.do(t, "system", "POST", "/api/v1/user", `{"name":"Tom","email":"tom@example.com","roles":["sales"],"site":"lisbon","team":"north"}`, 201)
	account := func(body string) string { return idIn(t, d.do(t, "system", "POST", "/api/v1/account", body, 201)) }
	for name, c := range map[string]struct {
		user, record string
		want         string // the basis for read, edit, delete and reveal
	}{
		"owned by the user": {d.ana, account(`{"name":"A","owner":"` + d.ana + `"}`), "own own own none"},
		"unowned":           {d.ana, account(`{"name":"B","territory":"lis"}`), "territory beyond beyond none"},
		"administrator":     {d.rui, account(`{"name":"C"}`), "all all all all"},
	} {
		var got access.Explanation
		must(t, json.Unmarshal([]byte(d.do(t, "rui@example.com", "GET", "/api/v1/user/"+c.user+"/rights?entity=account&record="+c.record, "", 200)), &got))
		why := map[string]string{}
		for _, r := range got.Reasons {
			if why[r.Action] = r.Why; r.May == (r.Why == "none" || r.Why == "beyond") {
				t.Errorf("%s: %+v", name, r)
			}
		}
		if text := why["read"] + " " + why["edit"] + " " + why["delete"] + " " + why["reveal"]; text != c.want {
			t.Errorf("%s: %s, want %s", name, text, c.want)
		}
		if c.user == d.ana && !slices.Equal(got.Fixed, []string{"credit_limit", "service_level"}) {
			t.Errorf("%s: fixed %q", name, got.Fixed)
		}
	}
}

func TestSignIns(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "ana")
	d.do(t, "system", "POST", "/api/v1/user/"+d.rui+"/invitation", `{}`, 201)
	var got api.Items[api.SignIn]
	must(t, json.Unmarshal([]byte(d.do(t, "rui@example.com", "GET", "/api/v1/sign-ins", "", 200)), &got))
	by := map[string]api.SignIn{}
	for _, in := range got.Items {
		by[in.User] = in
	}
	if ana, rui := by[d.ana], by[d.rui]; !ana.Now || ana.Seen == nil || !slices.Equal(ana.Ways, []string{"password"}) || ana.Invited != nil || rui.Now || rui.Invited == nil {
		t.Errorf("got %+v", by)
	}
}

// The session lists the user's administrative privileges.
func TestSession_May(t *testing.T) {
	d := newDoor(t)
	for name, want := range map[string]string{"ana": "", "rui": `"may":["administer","audit","approve","erase"]`} {
		v := d.guest()
		v.enter(t, name)
		if answer := v.want(t, "GET", "/api/v1/session", "", 200, want); want == "" && strings.Contains(answer, `"may"`) {
			t.Errorf("%s: %s", name, answer)
		}
	}

}

// A request that shows a record without changing it is listed under that record.
func TestAudit_ListsEveryDisclosure(t *testing.T) {
	s, _ := witnessed(t)
	made := s.mustCreate(t, "contact", api.Fields{"last_name": "Ortega"})
	id := made.Item.ID
	for action, sc := range map[string]scenario{
		"person.export": {method: "GET", path: "/api/v1/person/export?of=contact:" + id},
		"person.erase":  {method: "POST", path: "/api/v1/person/erase", body: `{"of":["contact:` + id + `"],"preview":true}`},
		"undo":          {method: "POST", path: "/api/v1/undo", body: fmt.Sprintf(`{"node":%d,"seq":%d,"dry_run":true}`, made.Node, made.Seq)},
		"reports":       {method: "GET", path: "/api/v1/reports?entity=contact&group=id,last_name&measure=count"},
	} {
		sc.name, sc.status = action, 200
		s.run(t, sc)
		s.mustCreate(t, "account", api.Fields{"name": action}) // an edit makes the earlier entries durable
		s.run(t, scenario{name: action + " is listed", method: "GET", path: "/api/v1/audit?record=" + id, status: 200, want: []string{`"action":"` + action + `"`}})
	}
}
