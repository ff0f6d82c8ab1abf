package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// createdID returns the record ID in the response to an edit.
func createdID(t *testing.T, response string) string {
	t.Helper()
	var result api.WriteResult
	must(t, json.Unmarshal([]byte(response), &result))
	var rec struct{ ID string }
	must(t, json.Unmarshal(result.Record, &rec))
	return rec.ID
}

// Only roles with audit permission can read the audit log, which lists each read and edit once.
func TestAudit(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	for _, role := range []string{"manager", "auditor", "data_protection"} {
		s.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, role, role, role), 201)
	}
	browser := s.webClient()
	browser.signIn(t, "ana")
	account := createdID(t, browser.want(t, "POST", "/api/v1/account", `{"name":"Acme"}`, 201, ""))
	browser.want(t, "GET", "/api/v1/account/"+account, "", 200, "Acme")
	browser.want(t, "GET", "/api/v1/session", "", 200, "")
	browser.want(t, "DELETE", "/api/v1/product/"+account, "", 404, "")
	browser.want(t, "GET", "/api/v1/export?entity=contact", "", 200, "")
	s.flushAudit()

	for actor, want := range map[string]int{
		"ana": 403, "manager": 403, "auditor": 200, "data_protection": 200, "rui": 200,
		"customer:" + account: 403, "service_account:erp": 404,
	} {
		if !strings.Contains(actor, ":") {
			actor += "@example.com"
		}
		for _, path := range []string{"/api/v1/audit", "/api/v1/audit/verify", "/api/v1/audit/export"} {
			status, response := s.request(actor, "GET", path, "")
			if want == 200 && path == "/api/v1/audit/export" { // the export needs a recent sign-in, which a token is not
				const want = "step_up_required"
				if !strings.Contains(response, want) {
					t.Errorf("%s %s: got %s, want %s", actor, path, response, want)
				}
			} else if status != want && !(actor == "service_account:erp" && status >= 400) {
				t.Errorf("%s %s: got %d %s, want %d", actor, path, status, response, want)
			}
		}
	}
	events := func(query string) (out api.AuditEventList) {
		t.Helper()
		must(t, json.Unmarshal([]byte(s.do(t, "rui@example.com", "GET", "/api/v1/audit?"+query, "", 200)), &out))
		return out
	}
	var got []string
	for _, x := range events("actor=ana@example.com&until=" + s.clock().Add(time.Hour).Format(time.RFC3339)).Items {
		summary := x.Kind + " " + x.Action + " " + x.Entity + " " + x.Outcome
		for _, r := range x.Records {
			summary += " " + r.Title
		}
		got = append(got, summary)
	}
	slices.Reverse(got)
	want := []string{
		"session session  ",
		"edit account.create account  Acme",
		"read open account  Acme",
		"edit delete product not_found",
		"export export contact ",
	}
	if len(got) < len(want) || !slices.Equal(got[:4], want[:4]) || !slices.Contains(got, want[4]) {
		t.Errorf("got %q, want %q", got, want)
	}
	readEvents := events("kind=read&action=open&record=" + account) // filter by action, because reading the audit log also counts as viewing the record
	if len(readEvents.Items) != 1 || readEvents.Items[0].Actor != "ana@example.com" {
		t.Errorf("got read events %+v, want one by ana", readEvents)
	}
	first := events("limit=2")
	if second := events("limit=2&before=" + first.Next); len(first.Items) != 2 || second.Items[0].Number >= first.Items[1].Number {
		t.Errorf("got pages %+v and %+v, want two events followed by older ones", first, second)
	}
	browser.signIn(t, "rui")
	exported := browser.want(t, "GET", "/api/v1/audit/export?kind=edit", "", 200, "account.create")
	lines := strings.Split(strings.TrimSpace(exported), "\n")
	if len(lines) < 2 || !strings.HasPrefix(lines[0], `{"time":`) {
		t.Errorf("got export %q, want at least two JSON lines", lines)
	}
	for query, item := range map[string]string{"record=7": "record", "since=yesterday": "since", "limit=0": "limit", "before=7": "before", "who=ana": "who"} {
		if _, response := s.request("rui@example.com", "GET", "/api/v1/audit?"+query, ""); !strings.Contains(response, `"item":"`+item+`"`) {
			t.Errorf("%s: got %s, want an error for %s", query, response, item)
		}
	}
}

// The API explains which permission allows or denies each action on a record.
func TestExplainPermissions(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	s.do(t, "system", "PATCH", "/api/v1/user/"+s.ana, `{"team":"north"}`, 200)
	s.do(t, "system", "POST", "/api/v1/user", `{"name":"Tom","email":"tom@example.com","roles":["sales"],"site":"lisbon","team":"north"}`, 201)
	account := func(body string) string { return createdID(t, s.do(t, "system", "POST", "/api/v1/account", body, 201)) }
	for name, c := range map[string]struct {
		user, record string
		want         string // the basis for read, edit, delete and reveal
	}{
		"owned by the user": {s.ana, account(`{"name":"A","owner":"` + s.ana + `"}`), "own own own none"},
		"unowned":           {s.ana, account(`{"name":"B","territory":"lis"}`), "territory beyond beyond none"},
		"administrator":     {s.rui, account(`{"name":"C"}`), "all all all all"},
	} {
		var got access.Explanation
		must(t, json.Unmarshal([]byte(s.do(t, "rui@example.com", "GET", "/api/v1/user/"+c.user+"/permissions?entity=account&record="+c.record, "", 200)), &got))
		basisByAction := map[string]string{}
		for _, r := range got.Reasons {
			if basisByAction[r.Action] = r.Basis; r.Allowed == (r.Basis == "none" || r.Basis == "beyond") {
				t.Errorf("%s: Allowed contradicts Basis in %+v", name, r)
			}
		}
		if text := basisByAction["read"] + " " + basisByAction["edit"] + " " + basisByAction["delete"] + " " + basisByAction["reveal"]; text != c.want {
			t.Errorf("%s: %s, want %s", name, text, c.want)
		}
		if c.user == s.ana && !slices.Equal(got.ReadOnly, []string{"credit_limit", "service_level"}) {
			t.Errorf("%s: got read-only fields %q, want credit_limit and service_level", name, got.ReadOnly)
		}
	}
}

func TestSignIns(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "ana")
	s.do(t, "system", "POST", "/api/v1/user/"+s.rui+"/invitation", `{}`, 201)
	var got api.Items[api.SignInStatus]
	must(t, json.Unmarshal([]byte(s.do(t, "rui@example.com", "GET", "/api/v1/sign-ins", "", 200)), &got))
	byUser := map[string]api.SignInStatus{}
	for _, in := range got.Items {
		byUser[in.User] = in
	}
	ana, rui := byUser[s.ana], byUser[s.rui]
	anaSignedIn := ana.SignedIn && ana.LastSeenAt != nil && slices.Equal(ana.Methods, []string{"password"})
	ruiInvited := !rui.SignedIn && rui.InvitationExpiresAt != nil
	if !anaSignedIn || ana.InvitationExpiresAt != nil || !ruiInvited {
		t.Errorf("got %+v, want ana signed in and rui invited", byUser)
	}
}

// The session lists the user's administrative privileges.
func TestSession_ListsPrivileges(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	for name, want := range map[string]string{"ana": "", "rui": `"privileges":["administer","audit","approve","erase"]`} {
		browser := s.webClient()
		browser.signIn(t, name)
		if response := browser.want(t, "GET", "/api/v1/session", "", 200, want); want == "" && strings.Contains(response, `"privileges"`) {
			t.Errorf("%s: got %s, want no privileges", name, response)
		}
	}

}

// A request that shows a record without changing it is listed under that record.
func TestAudit_ListsEveryDisclosure(t *testing.T) {
	t.Parallel()
	s, _ := newAuditedServer(t)
	result := s.mustCreate(t, "contact", api.Fields{"last_name": "Ortega"})
	id := result.Item.ID
	for action, sc := range map[string]scenario{
		"privacy.export": {method: "GET", path: "/api/v1/privacy/export?records=contact:" + id},
		"privacy.erase":  {method: "POST", path: "/api/v1/privacy/erase", body: `{"records":["contact:` + id + `"],"preview":true}`},
		"undo":           {method: "POST", path: "/api/v1/undo", body: fmt.Sprintf(`{"node":%d,"seq":%d,"dry_run":true}`, result.Node, result.Seq)},
		"reports":        {method: "GET", path: "/api/v1/reports?entity=contact&group=id,last_name&measure=count"},
	} {
		sc.name, sc.status = action, 200
		s.run(t, sc)
		s.mustCreate(t, "account", api.Fields{"name": action}) // an edit makes the earlier entries durable
		s.run(t, scenario{name: action + " is listed", method: "GET", path: "/api/v1/audit?record=" + id,
			status: 200, want: []string{`"action":"` + action + `"`}})
	}
}
