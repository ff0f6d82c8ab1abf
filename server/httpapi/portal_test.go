package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// openPortal enables the customer portal and returns its credential store.
func (m *matrix) openPortal(t *testing.T) *auth.CustomerKeys {
	t.Helper()
	dir := t.TempDir()
	sessions, err := auth.LoadSessions(dir, 30*time.Minute, 12*time.Hour)
	must(t, err)
	keys := &auth.CustomerKeys{Dir: filepath.Join(dir, "customers")}
	m.setup.Access.Portal = identity.NewPortal(identity.PortalConfig{Node: m.desk, Sessions: sessions, Keys: keys, Passwords: auth.InsecureTestPasswords(), Now: m.clock})
	m.restart(nil)
	return keys
}

// customer returns the browser of a contact who is signed in to the portal.
func (m *matrix) customer(t *testing.T, contact string) *guest {
	t.Helper()
	if m.setup.Access.Portal == nil {
		m.openPortal(t)
	}
	v := (&door{matrix: m}).guest()
	v.want(t, "POST", "/portal/api/v1/session", fmt.Sprintf(`{"link":%q}`, m.invite(t, contact)), 201, contact)
	return v
}

// invite invites a contact and returns the secret of the link.
func (m *matrix) invite(t *testing.T, contact string) string {
	t.Helper()
	var in api.Invitation
	must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/contact/"+contact+"/invitation", "{}", 201)), &in))
	_, secret, ok := strings.Cut(in.Path, "/portal/#link=")
	if !ok {
		t.Fatalf("no link in %+v", in)
	}
	return secret
}

// A portalFixture has two companies, each with an order and two contacts. Each contact has a case.
type shop struct {
	*door
	ids  map[string]string
	keys *auth.CustomerKeys
}

func newShop(t *testing.T) *shop {
	s := &shop{door: newDoor(t), ids: map[string]string{}}
	s.keys = s.openPortal(t)
	for _, company := range []string{"Acme", "Bolt"} {
		at := s.made(t, company, "account", fmt.Sprintf(`{"name":%q,"territory":"lis","credit_limit":{"amount":"7","currency":"EUR"},"description":"pays late"}`, company))
		s.made(t, company+" order", "order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20","status":"open","description":"secret remark","ship_name":%q}`, at, company))
		for _, name := range []string{"Eva", "Rui"} {
			id := s.made(t, name+company, "contact", fmt.Sprintf(`{"last_name":%q,"email":"%s@%s.example","account":%q,"description":"rude"}`, name+company, name, company, at))
			ask := s.made(t, name+company+" case", "case", fmt.Sprintf(`{"subject":"%s%s asks","contact":%q}`, name, company, id))
			s.made(t, "", "activity", fmt.Sprintf(`{"kind":"note","subject":"secret remark","case":%q,"contact":%q,"at":"2026-11-20T10:00:00Z"}`, ask, id))
			s.made(t, name+company+" message", "message", fmt.Sprintf(`{"case":%q,"body":"We look at it"}`, ask))
		}
	}
	return s
}

func (s *shop) made(t *testing.T, name, entity, fields string) string {
	t.Helper()
	var w struct{ Record struct{ ID string } }
	must(t, json.Unmarshal([]byte(s.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
	s.ids[name] = w.Record.ID
	return w.Record.ID
}

// runMailer enables email and starts the worker that sends the sign-in links that customers request.
func (s *shop) letters(t *testing.T) *smtpsink.Sink {
	sink := s.posted(t)
	done := make(chan struct{})
	go func() { defer close(done); s.server.cfg.Accounts.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	return sink
}

// A customer signs in with a single-use link from an email, and afterward with a password.
func TestPortal_SignIn(t *testing.T) {
	s := newShop(t)
	sink := s.letters(t)
	eva := s.ids["EvaAcme"]
	link := func() string { return secretIn.FindStringSubmatch(sink.Next(t).Text)[1] }
	v := s.guest()
	v.want(t, "GET", "/portal/api/v1/session", "", 401, "auth/session_unknown")
	v.want(t, "POST", "/portal/api/v1/link", `{"email":"rui@acme.example"}`, 204, "") // not invited, so no email is sent

	s.do(t, "ana@example.com", "POST", "/api/v1/contact/"+eva+"/invitation", "{}", 403)
	s.do(t, "system", "PATCH", "/api/v1/contact/"+eva, fmt.Sprintf(`{"owner":%q}`, s.ana), 200)
	answer := s.do(t, "ana@example.com", "POST", "/api/v1/contact/"+eva+"/invitation", "{}", 201)
	if !strings.Contains(answer, `"sent_to":"Eva@Acme.example"`) || strings.Contains(answer, "link=") {
		t.Errorf("invited: %s", answer)
	}
	secret := link()
	v.want(t, "POST", "/portal/api/v1/session", `{"link":"`+secret+`"}`, 201, "EvaAcme")
	s.guest().want(t, "POST", "/portal/api/v1/session", `{"link":"`+secret+`"}`, 401, "already used")
	v.want(t, "POST", "/portal/api/v1/password", `{"password":"short"}`, 400, "auth/password_weak")
	v.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
	v.want(t, "GET", "/portal/api/v1/session", "", 200, eva)
	s.guest().want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 201, eva)
	_, wrong := s.guest().ask("POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"guess"}`)
	if _, nobody := s.guest().ask("POST", "/portal/api/v1/session", `{"email":"nobody@acme.example","password":"guess"}`); random.ReplaceAllString(nobody, "") == "" || cutID(nobody) != cutID(wrong) {
		t.Errorf("unknown address: got %s, want the same as for a wrong password: %s", nobody, wrong)
	}

	s.guest().want(t, "POST", "/portal/api/v1/link", `{"email":"nobody@acme.example"}`, 204, "")
	s.guest().want(t, "POST", "/portal/api/v1/link", `{"email":"EVA@acme.example","language":"sk"}`, 204, "")
	l := sink.Next(t)
	if l.To != "Eva@Acme.example" || !strings.Contains(l.Text, "15 minút") {
		t.Errorf("unexpected email: %+v", l)
	}
	s.pass(identity.LinkFor)
	v.want(t, "POST", "/portal/api/v1/password", `{"password":"other quartz violin"}`, 403, "step_up_required")
	s.guest().want(t, "POST", "/portal/api/v1/session", `{"link":"`+secretIn.FindStringSubmatch(l.Text)[1]+`"}`, 401, "has expired")

	flood := s.guest()
	flood.address = "203.0.113.9"
	refused := 0
	for range 20 {
		if status, _ := flood.ask("POST", "/portal/api/v1/link", `{"email":"eva@acme.example"}`); status == 429 {
			refused++
		}
	}
	if refused != 10 {
		t.Errorf("%d of 20 requests were rate limited, want 10", refused)
	}
	for _, body := range []string{``, `[]`, `{}`, `{"link":"x"}`, `{"link":"` + strings.Repeat("a", 5000) + `"}`, `{"link":"../../../../../../../../../../etc/passwd"}`, `{"email":7}`} {
		if status, answer := s.guest().ask("POST", "/portal/api/v1/session", body); status != 400 && status != 401 {
			t.Errorf("%.60s: %d %s", body, status, answer)
		}
	}
}

// trimRequestID removes the request ID from a problem response.
func cutID(problem string) string {
	before, _, _ := strings.Cut(problem, `"request_id"`)
	return before
}

// A customer's session and password stop working as soon as the contact is deleted or merged, loses portal
// access, or gets a new email address.
func TestPortal_OutAtOnce(t *testing.T) {
	for what, end := range map[string]func(t *testing.T, s *shop, id string){
		"deleted": func(t *testing.T, s *shop, id string) { s.do(t, "system", "DELETE", "/api/v1/contact/"+id, "", 200) },
		"access disabled": func(t *testing.T, s *shop, id string) {
			s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"portal":false}`, 200)
		},
		"email changed": func(t *testing.T, s *shop, id string) {
			s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"email":"eva@new.example"}`, 200)
		},
		"merged": func(t *testing.T, s *shop, id string) {
			s.do(t, "system", "POST", "/api/v1/contact/"+id+"/merge", fmt.Sprintf(`{"into":%q}`, s.ids["RuiAcme"]), 200)
		},
	} {
		t.Run(what, func(t *testing.T) {
			s := newShop(t)
			v := s.customer(t, s.ids["EvaAcme"])
			v.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
			v.want(t, "GET", "/portal/api/v1/order", "", 200, "Acme")
			end(t, s, s.ids["EvaAcme"])
			v.want(t, "GET", "/portal/api/v1/order", "", 401, "auth/session_unknown")
			v.want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 401, "")
		})
	}
}

// A customer session works only for customer routes under /portal. A staff session does not work there.
func TestPortal_EveryRoute(t *testing.T) {
	s := newShop(t)
	eva, ana := s.customer(t, s.ids["EvaAcme"]), s.guest()
	ana.enter(t, "ana")
	meant := map[string]bool{}
	for _, r := range s.server.portalRoutes(s.server.routes()) {
		meant[r.method+" "+r.path] = true
	}
	open := 0
	for _, r := range s.server.routes() {
		path := strings.NewReplacer("{entity}", "order", "{id}", s.ids["Acme order"], "{node}", "3", "{actor}", "ana").Replace(r.path)
		if status, answer := eva.ask(r.method, path, "{}"); r.allow != anyone && status != http.StatusUnauthorized {
			t.Errorf("%s %s with a customer's session: %d %.200s", r.method, path, status, answer)
		}
		if r.method == "DELETE" && r.path == "/api/v1/session" || r.path == "/api/v1/changes" {
			continue // these would end the session or block the test
		}
		status, answer := eva.ask(r.method, "/portal"+path, "{}")
		there := status != http.StatusNotFound && status != http.StatusMethodNotAllowed
		if there && !meant[r.method+" "+r.path] && !meant[r.method+" /api/v1/{entity}/{id}"] && !meant[r.method+" /api/v1/{entity}"] || r.allow == customers && !there {
			t.Errorf("%s /portal%s: %d %.200s", r.method, path, status, answer)
		}
		if r.allow == customers {
			open++
			if status, answer := ana.ask(r.method, "/portal"+path, "{}"); status != http.StatusUnauthorized {
				t.Errorf("%s /portal%s with a staff session: %d %.200s", r.method, path, status, answer)
			}
		}
	}
	if open < 7 {
		t.Errorf("%d routes are for customers", open)
	}
}

// No response, count or error reveals other customers' records or internal notes.
func TestPortal_Hostile(t *testing.T) {
	s := newShop(t)
	eva := s.customer(t, s.ids["EvaAcme"])
	get := func(path string) string {
		_, answer := eva.ask("GET", "/portal/api/v1/"+path, "")
		return answer
	}
	for _, path := range []string{"account", "contact", "order", "case", "message", "activity", "user", "order?expand=*", "case?expand=*", "contact?expand=account", "message?expand=*", "search?q=secret", "search?q=Bolt", "search?q=rude", "search?q=pays", "search?q=note", "attention", "merge",
		"order/" + s.ids["Acme order"], "case/" + s.ids["EvaAcme case"] + "?expand=*", "order?filter=" + `account.name=="Bolt"`, "case?sort=account.name&expand=account"} {
		for _, word := range []string{"Bolt", "Rui", "secret remark", "rude", "pays late", "credit", "@example.com", "system", "created_by", "updated_by", "owner"} {
			if answer := get(strings.ReplaceAll(path, `"`, "%22")); strings.Contains(strings.ReplaceAll(answer, "credit_note", ""), word) && !strings.Contains(path, word) {
				t.Errorf("%s reveals %s: %.600s", path, word, answer)
			}
		}
	}
	// Another customer's record gets the same response as a missing one.
	none := "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	for entity, id := range map[string]string{"order": s.ids["Bolt order"], "contact": s.ids["RuiAcme"], "case": s.ids["RuiAcme case"], "message": s.ids["RuiAcme message"], "account": s.ids["Bolt"]} {
		for method, body := range map[string]string{"GET": "", "PATCH": `{}`} {
			status, his := eva.ask(method, "/portal/api/v1/"+entity+"/"+id, body)
			missing, nobodys := eva.ask(method, "/portal/api/v1/"+entity+"/"+none, body)
			if status != missing || strings.ReplaceAll(cutID(his), id, none) != cutID(nobodys) {
				t.Errorf("%s %s: %d %s, but a missing record gives %d %s", method, entity, status, his, missing, nobodys)
			}
		}
	}
	for _, filter := range []string{`owner!=null`, `description=="rude"`, `created_by=="system"`, `updated_by=="system"`, `account.credit_limit!=null`, `account.description!=null`} {
		if status, answer := eva.ask("GET", "/portal/api/v1/contact?filter="+strings.ReplaceAll(filter, `"`, "%22"), ""); status != 400 {
			t.Errorf("%s: %d %s", filter, status, answer)
		}
	}
	for name, try := range map[string][2]string{
		"a message in another customer's case": {"message", fmt.Sprintf(`{"case":%q,"body":"x"}`, s.ids["RuiAcme case"])},
		"a message in the company's name":      {"message", fmt.Sprintf(`{"case":%q,"body":"x","from":"company"}`, s.ids["EvaAcme case"])},
		"a case for another contact":           {"case", fmt.Sprintf(`{"subject":"x","contact":%q}`, s.ids["RuiAcme"])},
		"an urgent case":                       {"case", fmt.Sprintf(`{"subject":"x","contact":%q,"priority":"urgent"}`, s.ids["EvaAcme"])},
		"a custom case number":                 {"case", fmt.Sprintf(`{"subject":"x","contact":%q,"number":"CS-1"}`, s.ids["EvaAcme"])},
		"feedback for another contact":         {"feedback", fmt.Sprintf(`{"score":1,"given_at":"2026-11-20T10:00:00Z","contact":%q}`, s.ids["RuiBolt"])},
		"an order":                             {"order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20"}`, s.ids["Acme"])},
	} {
		if status, answer := eva.ask("POST", "/portal/api/v1/"+try[0], try[1]); status < 400 {
			t.Errorf("%s: %d %s", name, status, answer)
		}
	}
	for _, change := range []string{`{"account":"` + s.ids["Bolt"] + `"}`, `{"email":"x@example.com"}`, `{"portal":false}`, `{"owner":null}`} {
		if status, answer := eva.ask("PATCH", "/portal/api/v1/contact/"+s.ids["EvaAcme"], change); status < 400 {
			t.Errorf("%s: %d %s", change, status, answer)
		}
	}
}

// Messages between a customer and staff record their sender and update the case's status.
func TestPortal_Case(t *testing.T) {
	s := newShop(t)
	eva := s.customer(t, s.ids["EvaAcme"])
	var w struct{ Record struct{ ID string } }
	must(t, json.Unmarshal([]byte(eva.want(t, "POST", "/portal/api/v1/case", fmt.Sprintf(`{"subject":"Broken","contact":%q,"order":%q}`, s.ids["EvaAcme"], s.ids["Acme order"]), 201, "Broken")), &w))
	at := "/api/v1/case/" + w.Record.ID
	s.do(t, "ana@example.com", "POST", "/api/v1/message", fmt.Sprintf(`{"case":%q,"body":"Which one?"}`, w.Record.ID), 201)
	s.do(t, "system", "PATCH", at, `{"status":"pending"}`, 200)
	if answer := s.do(t, "system", "GET", at, "", 200); !strings.Contains(answer, "responded_at") || !strings.Contains(answer, `"paused_at"`) && strings.Contains(answer, "respond_by") {
		t.Errorf("case after the staff reply: %s", answer)
	}
	eva.want(t, "POST", "/portal/api/v1/message", fmt.Sprintf(`{"case":%q,"body":"The red one"}`, w.Record.ID), 201, `"from":"customer"`)
	eva.want(t, "GET", "/portal/api/v1/message?sort=created_at&filter=case=='"+w.Record.ID+"'", "", 200, `"from":"company"`)
	if answer := s.do(t, "system", "GET", at, "", 200); !strings.Contains(answer, `"status":"assigned"`) {
		t.Errorf("case after the customer's reply: %s", answer)
	}
	eva.want(t, "POST", "/portal/api/v1/feedback", fmt.Sprintf(`{"score":5,"case":%q,"contact":%q,"given_at":"2026-11-20T10:00:00Z"}`, w.Record.ID, s.ids["EvaAcme"]), 201, "")
}

// A customer cannot link to another customer's record, or distinguish it from a missing one.
func TestPortal_NamesOnlyHisOwn(t *testing.T) {
	s := newShop(t)
	eva := s.customer(t, s.ids["EvaAcme"])
	const none = "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	rated := fmt.Sprintf(`{"contact":%q,"given_at":"2026-11-20T10:00:00Z",`, s.ids["EvaAcme"])
	for _, try := range []struct{ entity, body, other string }{
		{"case", fmt.Sprintf(`{"subject":"x","contact":%q,"order":"ID"}`, s.ids["EvaAcme"]), "Bolt order"},
		{"case", `{"subject":"x","contact":"ID"}`, "RuiBolt"},
		{"feedback", rated + `"score":1,"order":"ID"}`, "Bolt order"},
		{"feedback", rated + `"score":1,"case":"ID"}`, "RuiAcme case"},
		{"message", `{"body":"x","case":"ID"}`, "RuiBolt case"},
	} {
		path, id := "/portal/api/v1/"+try.entity, s.ids[try.other]
		status, his := eva.ask("POST", path, strings.Replace(try.body, "ID", id, 1))
		_, nobodys := eva.ask("POST", path, strings.Replace(try.body, "ID", none, 1))
		if status != 404 || strings.ReplaceAll(cutID(his), id, none) != cutID(nobodys) {
			t.Errorf("a %s with %s: %d %s, but a missing record gives %s", try.entity, try.other, status, his, nobodys)
		}
	}
	// A record with the same ID as a contact would be visible to that contact.
	for _, id := range []string{s.ids["EvaAcme"], s.ids["RuiBolt"]} {
		if status, answer := eva.ask("POST", "/portal/api/v1/case", fmt.Sprintf(`{"id":%q,"subject":"x","contact":%q}`, id, s.ids["EvaAcme"])); status != 403 {
			t.Errorf("a case with the id of a contact: %d %s", status, answer)
		}
	}
	for body, want := range map[string]int{`"score":1000000}`: 400, `"score":0}`: 400, `"kind":"nps","score":0}`: 201, `"kind":"nps","score":11}`: 400} {
		if status, answer := eva.ask("POST", "/portal/api/v1/feedback", rated+body); status != want {
			t.Errorf("feedback with %s: %d %s", body, status, answer)
		}
	}
}

// Customers cannot see draft documents or their lines.
func TestPortal_Drafts(t *testing.T) {
	s := newShop(t)
	eva := s.customer(t, s.ids["EvaAcme"])
	for entity, status := range map[string]string{"order": "open", "invoice": "issued"} {
		id := s.made(t, "", entity, fmt.Sprintf(`{"account":%q,"contact":%q,"%s_date":"2026-11-20","purchase_order":"haggled %[3]s"}`, s.ids["Acme"], s.ids["EvaAcme"], entity))
		s.made(t, "", entity+"_line", fmt.Sprintf(`{%q:%q,"quantity":"1","unit_price":"5","description":"haggled"}`, entity, id))
		shown := func(want bool) {
			t.Helper()
			for _, path := range []string{entity, entity + "/" + id, entity + "_line"} {
				if _, answer := eva.ask("GET", "/portal/api/v1/"+path, ""); strings.Contains(answer, "haggled") != want {
					t.Errorf("%s: want visible = %v, got %s", path, want, answer)
				}
			}
		}
		shown(false)
		s.do(t, "system", "PATCH", "/api/v1/"+entity+"/"+id, fmt.Sprintf(`{"status":%q}`, status), 200)
		shown(true)
	}
}

// Inviting a customer again does not revive a stolen session or password that went unused while portal
// access was disabled.
func TestPortal_InvitedAnew(t *testing.T) {
	s := newShop(t)
	id := s.ids["EvaAcme"]
	thief := s.customer(t, id)
	thief.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
	s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"portal":false}`, 200)
	s.customer(t, id)
	s.guest().want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 401, "")
	thief.want(t, "GET", "/portal/api/v1/order", "", 401, "")
}

// A user who may not grant portal access cannot get a link for a contact who already has it. The link
// would let the user act as that customer.
func TestPortal_InvitedByWhoMayNot(t *testing.T) {
	s := newShop(t)
	s.invite(t, s.ids["EvaAcme"])
	s.made(t, "", "right", `{"role":"typist","entity":"contact","read":"all","edit":"all","fixed":["portal"]}`)
	s.made(t, "", "user", `{"name":"Tom","email":"tom@example.com","roles":["typist"]}`)
	s.do(t, "tom@example.com", "POST", "/api/v1/contact/"+s.ids["EvaAcme"]+"/invitation", "{}", 403)
}

// A former customer's credentials, which include the email address, are deleted from disk even if the
// customer never returns.
func TestPortal_Forgets(t *testing.T) {
	s := newShop(t)
	s.invite(t, s.ids["EvaAcme"])
	s.invite(t, s.ids["RuiAcme"])
	s.do(t, "system", "DELETE", "/api/v1/contact/"+s.ids["EvaAcme"], "", 200)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour+time.Second)
		defer cancel()
		must(t, accounts.New(*s.server.cfg.Accounts).Run(ctx)) // a new service, so that its queue is created inside the synctest bubble
	})
	if left, err := s.keys.Customers(); err != nil || len(left) != 1 || left[0] != s.ids["RuiAcme"] {
		t.Errorf("got credentials for %v, %v, want only Rui's", left, err)
	}
}
