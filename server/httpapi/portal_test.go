package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// signedInCustomer returns the browser of a contact who is signed in to the portal.
func (m *permissionMatrix) signedInCustomer(t *testing.T, contact string) *webClient {
	t.Helper()
	browser := (&signInServer{permissionMatrix: m}).webClient()
	browser.want(t, "POST", "/portal/api/v1/session", fmt.Sprintf(`{"link":%q}`, m.invite(t, contact)), 201, contact)
	return browser
}

// invite invites a contact and returns the secret of the link.
func (m *permissionMatrix) invite(t *testing.T, contact string) string {
	t.Helper()
	var invitation api.Invitation
	must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/contact/"+contact+"/invitation", "{}", 201)), &invitation))
	_, secret, ok := strings.Cut(invitation.URL, "/portal/#link=")
	if !ok {
		t.Fatalf("no link in %+v", invitation)
	}
	return secret
}

// A portalFixture has two companies, each with an order and two contacts. Each contact has a case.
type portalFixture struct {
	*signInServer
	ids  map[string]string
	keys *auth.CustomerKeys
}

func newPortalFixture(t *testing.T) *portalFixture {
	s := &portalFixture{signInServer: newSignInServer(t), ids: map[string]string{}}
	s.keys = &auth.CustomerKeys{Dir: s.Settings.DataPath("portal", "customers")}
	for _, company := range []string{"Acme", "Bolt"} {
		account := fmt.Sprintf(
			`{"name":%q,"territory":"lis","credit_limit":{"amount":"7","currency":"EUR"},"description":"pays late"}`,
			company)
		accountID := s.createNamed(t, company, "account", account)
		order := fmt.Sprintf(
			`{"account":%q,"order_date":"2026-11-20","status":"open","description":"secret remark","ship_name":%q}`,
			accountID, company)
		s.createNamed(t, company+" order", "order", order)
		for _, name := range []string{"Eva", "Rui"} {
			contact := fmt.Sprintf(`{"last_name":%q,"email":"%s@%s.example","account":%q,"description":"rude"}`,
				name+company, name, company, accountID)
			id := s.createNamed(t, name+company, "contact", contact)
			caseID := s.createNamed(t, name+company+" case", "case", fmt.Sprintf(`{"subject":"%s%s asks","contact":%q}`, name, company, id))
			note := fmt.Sprintf(
				`{"kind":"note","subject":"secret remark","case":%q,"contact":%q,"at":"2026-11-20T10:00:00Z"}`,
				caseID, id)
			s.createNamed(t, "", "activity", note)
			s.createNamed(t, name+company+" message", "message", fmt.Sprintf(`{"case":%q,"body":"We look at it"}`, caseID))
		}
	}
	return s
}

func (s *portalFixture) createNamed(t *testing.T, name, entity, fields string) string {
	t.Helper()
	var w struct{ Record struct{ ID string } }
	must(t, json.Unmarshal([]byte(s.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
	s.ids[name] = w.Record.ID
	return w.Record.ID
}

// A customer signs in with a single-use link from an email, and afterward with a password.
func TestPortal_SignIn(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	sink := s.enableMail(t)
	eva := s.ids["EvaAcme"]
	link := func() string { return linkSecret.FindStringSubmatch(sink.Next(t).Text)[1] }
	browser := s.webClient()
	browser.want(t, "GET", "/portal/api/v1/session", "", 401, "auth/session_unknown")
	browser.want(t, "POST", "/portal/api/v1/link", `{"email":"rui@acme.example"}`, 204, "") // not invited, so no email is sent

	s.do(t, "ana@example.com", "POST", "/api/v1/contact/"+eva+"/invitation", "{}", 403)
	s.do(t, "system", "PATCH", "/api/v1/contact/"+eva, fmt.Sprintf(`{"owner":%q}`, s.ana), 200)
	response := s.do(t, "ana@example.com", "POST", "/api/v1/contact/"+eva+"/invitation", "{}", 201)
	if !strings.Contains(response, `"sent_to":"Eva@Acme.example"`) || strings.Contains(response, "link=") {
		t.Errorf("invitation: got %s, want sent_to and no link", response)
	}
	secret := link()
	browser.want(t, "POST", "/portal/api/v1/session", `{"link":"`+secret+`"}`, 201, "EvaAcme")
	s.webClient().want(t, "POST", "/portal/api/v1/session", `{"link":"`+secret+`"}`, 401, "already used")
	browser.want(t, "POST", "/portal/api/v1/password", `{"password":"short"}`, 400, "auth/password_weak")
	browser.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
	browser.want(t, "GET", "/portal/api/v1/session", "", 200, eva)
	s.webClient().want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 201, eva)
	_, wrongPasswordBody := s.webClient().request("POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"guess"}`)
	const unknownEmail = `{"email":"nobody@acme.example","password":"guess"}`
	_, unknownEmailBody := s.webClient().request("POST", "/portal/api/v1/session", unknownEmail)
	isEmpty := volatilePattern.ReplaceAllString(unknownEmailBody, "") == ""
	if isEmpty || trimRequestID(unknownEmailBody) != trimRequestID(wrongPasswordBody) {
		t.Errorf("unknown address: got %s, want the same as for a wrong password: %s", unknownEmailBody, wrongPasswordBody)
	}

	s.webClient().want(t, "POST", "/portal/api/v1/link", `{"email":"nobody@acme.example"}`, 204, "")
	s.webClient().want(t, "POST", "/portal/api/v1/link", `{"email":"EVA@acme.example","language":"sk"}`, 204, "")
	email := sink.Next(t)
	if email.To != "Eva@Acme.example" || !strings.Contains(email.Text, "15 minút") {
		t.Errorf("unexpected email: %+v", email)
	}
	s.advance(identity.LinkTTL)
	browser.want(t, "POST", "/portal/api/v1/password", `{"password":"other quartz violin"}`, 403, "step_up_required")
	s.webClient().want(t, "POST", "/portal/api/v1/session", `{"link":"`+linkSecret.FindStringSubmatch(email.Text)[1]+`"}`, 401, "has expired")

	flood := s.webClient()
	flood.address = "203.0.113.9"
	refused := 0
	for range 20 {
		if status, _ := flood.request("POST", "/portal/api/v1/link", `{"email":"eva@acme.example"}`); status == 429 {
			refused++
		}
	}
	if refused != 10 {
		t.Errorf("%d of 20 requests were rate limited, want 10", refused)
	}
	invalidBodies := []string{
		``, `[]`, `{}`, `{"link":"x"}`, `{"link":"` + strings.Repeat("a", 5000) + `"}`,
		`{"link":"../../../../../../../../../../etc/passwd"}`, `{"email":7}`,
	}
	for _, body := range invalidBodies {
		if status, response := s.webClient().request("POST", "/portal/api/v1/session", body); status != 400 && status != 401 {
			t.Errorf("%.60s: got %d %s, want 400 or 401", body, status, response)
		}
	}
}

// trimRequestID removes the request ID from a problem response.
func trimRequestID(problem string) string {
	before, _, _ := strings.Cut(problem, `"request_id"`)
	return before
}

// A customer's session and password stop working as soon as the contact is deleted or merged, loses portal
// access, or gets a new email address.
func TestPortal_RevokesAccessImmediately(t *testing.T) {
	t.Parallel()
	for name, revoke := range map[string]func(t *testing.T, s *portalFixture, id string){
		"deleted": func(t *testing.T, s *portalFixture, id string) {
			s.do(t, "system", "DELETE", "/api/v1/contact/"+id, "", 200)
		},
		"access disabled": func(t *testing.T, s *portalFixture, id string) {
			s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"portal":false}`, 200)
		},
		"email changed": func(t *testing.T, s *portalFixture, id string) {
			s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"email":"eva@new.example"}`, 200)
		},
		"merged": func(t *testing.T, s *portalFixture, id string) {
			s.do(t, "system", "POST", "/api/v1/contact/"+id+"/merge", fmt.Sprintf(`{"into":%q}`, s.ids["RuiAcme"]), 200)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPortalFixture(t)
			browser := s.signedInCustomer(t, s.ids["EvaAcme"])
			browser.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
			browser.want(t, "GET", "/portal/api/v1/order", "", 200, "Acme")
			revoke(t, s, s.ids["EvaAcme"])
			browser.want(t, "GET", "/portal/api/v1/order", "", 401, "auth/session_unknown")
			browser.want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 401, "")
		})
	}
}

// A customer session works only for customer routes under /portal. A staff session does not work there.
func TestPortal_EveryRoute(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	eva, ana := s.signedInCustomer(t, s.ids["EvaAcme"]), s.webClient()
	ana.signIn(t, "ana")
	portalPatterns := map[string]bool{}
	for _, r := range s.server.PortalRoutes() {
		portalPatterns[r.Method+" "+r.Path] = true
	}
	const issued = `{"account":%q,"status":"issued","invoice_date":"2026-11-20","total":"9 EUR"}`
	invoice := s.createNamed(t, "invoice", "invoice", fmt.Sprintf(issued, s.ids["Acme"]))
	s.createNamed(t, "credit_note", "credit_note", `{"invoice":"`+invoice+`","status":"issued","credit_date":"2026-11-20","total":"1 EUR"}`)
	documents := strings.NewReplacer("invoice/{id}", "invoice/"+invoice, "credit_note/{id}", "credit_note/"+s.ids["credit_note"])
	customerRouteCount := 0
	for _, r := range s.server.APIRoutes() {
		path := strings.NewReplacer("{entity}", "order", "{id}", s.ids["Acme order"], "{node}", "3", "{actor}", "ana").Replace(documents.Replace(r.Path))
		if status, response := eva.request(r.Method, path, "{}"); r.Allow != httpapi.Anyone && status != http.StatusUnauthorized {
			t.Errorf("%s %s with a customer's session: %d %.200s", r.Method, path, status, response)
		}
		if r.Method == "DELETE" && r.Path == "/api/v1/session" || r.Path == "/api/v1/changes" {
			continue // the first would end the session, and the second would block the test
		}
		status, response := eva.request(r.Method, "/portal"+path, "{}")
		exists := status != http.StatusNotFound && status != http.StatusMethodNotAllowed
		inPortal := portalPatterns[r.Method+" "+r.Path] ||
			portalPatterns[r.Method+" /api/v1/{entity}/{id}"] || portalPatterns[r.Method+" /api/v1/{entity}"]
		if exists && !inPortal || r.Allow == httpapi.StaffAndCustomers && !exists {
			t.Errorf("%s /portal%s is wrongly exposed or missing: %d %.200s", r.Method, path, status, response)
		}
		if r.Allow == httpapi.StaffAndCustomers {
			customerRouteCount++
			if status, response := ana.request(r.Method, "/portal"+path, "{}"); status != http.StatusUnauthorized {
				t.Errorf("%s /portal%s with a staff session: %d %.200s", r.Method, path, status, response)
			}
		}
	}
	if customerRouteCount < 7 {
		t.Errorf("got %d customer routes, want at least 7", customerRouteCount)
	}
}

// No response, count or error reveals other customers' records or internal notes.
func TestPortal_Hostile(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	eva := s.signedInCustomer(t, s.ids["EvaAcme"])
	get := func(path string) string {
		_, response := eva.request("GET", "/portal/api/v1/"+path, "")
		return response
	}
	hiddenWords := []string{
		"Bolt", "Rui", "secret remark", "rude", "pays late", "credit",
		"@example.com", "system", "created_by", "updated_by", "owner",
	}
	for _, path := range []string{
		"account", "contact", "order", "case", "message", "activity", "user",
		"order?expand=*", "case?expand=*", "contact?expand=account", "message?expand=*",
		"search?q=secret", "search?q=Bolt", "search?q=rude", "search?q=pays", "search?q=note", "review", "merge",
		"order/" + s.ids["Acme order"], "case/" + s.ids["EvaAcme case"] + "?expand=*",
		"order?filter=" + `account.name=="Bolt"`, "case?sort=account.name&expand=account",
	} {
		for _, word := range hiddenWords {
			response := get(strings.ReplaceAll(path, `"`, "%22"))
			if strings.Contains(strings.ReplaceAll(response, "credit_note", ""), word) && !strings.Contains(path, word) {
				t.Errorf("%s reveals %s: %.600s", path, word, response)
			}
		}
	}
	// Another customer's record gets the same response as a missing one.
	missingID := "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	for entity, id := range map[string]string{
		"order":   s.ids["Bolt order"],
		"contact": s.ids["RuiAcme"],
		"case":    s.ids["RuiAcme case"],
		"message": s.ids["RuiAcme message"],
		"account": s.ids["Bolt"],
	} {
		for method, body := range map[string]string{"GET": "", "PATCH": `{}`} {
			status, hiddenBody := eva.request(method, "/portal/api/v1/"+entity+"/"+id, body)
			missingStatus, missingBody := eva.request(method, "/portal/api/v1/"+entity+"/"+missingID, body)
			if status != missingStatus || strings.ReplaceAll(trimRequestID(hiddenBody), id, missingID) != trimRequestID(missingBody) {
				t.Errorf("%s %s: %d %s, but a missing record gives %d %s", method, entity, status, hiddenBody, missingStatus, missingBody)
			}
		}
	}
	hiddenFieldFilters := []string{
		`owner!=null`, `description=="rude"`, `created_by=="system"`, `updated_by=="system"`,
		`account.credit_limit!=null`, `account.description!=null`,
	}
	for _, filter := range hiddenFieldFilters {
		if status, response := eva.request("GET", "/portal/api/v1/contact?filter="+strings.ReplaceAll(filter, `"`, "%22"), ""); status != 400 {
			t.Errorf("filter %s: got %d %s, want 400", filter, status, response)
		}
	}
	for name, attempt := range map[string][2]string{
		"a message in another customer's case": {"message", fmt.Sprintf(`{"case":%q,"body":"x"}`, s.ids["RuiAcme case"])},
		"a message in the company's name":      {"message", fmt.Sprintf(`{"case":%q,"body":"x","from":"company"}`, s.ids["EvaAcme case"])},
		"a case for another contact":           {"case", fmt.Sprintf(`{"subject":"x","contact":%q}`, s.ids["RuiAcme"])},
		"an urgent case":                       {"case", fmt.Sprintf(`{"subject":"x","contact":%q,"priority":"urgent"}`, s.ids["EvaAcme"])},
		"a custom case number":                 {"case", fmt.Sprintf(`{"subject":"x","contact":%q,"number":"CS-1"}`, s.ids["EvaAcme"])},
		"feedback for another contact":         {"feedback", fmt.Sprintf(`{"score":1,"given_at":"2026-11-20T10:00:00Z","contact":%q}`, s.ids["RuiBolt"])},
		"an order":                             {"order", fmt.Sprintf(`{"account":%q,"order_date":"2026-11-20"}`, s.ids["Acme"])},
	} {
		if status, response := eva.request("POST", "/portal/api/v1/"+attempt[0], attempt[1]); status < 400 {
			t.Errorf("creating %s: got %d %s, want an error", name, status, response)
		}
	}
	for _, change := range []string{`{"account":"` + s.ids["Bolt"] + `"}`, `{"email":"x@example.com"}`, `{"portal":false}`, `{"owner":null}`} {
		if status, response := eva.request("PATCH", "/portal/api/v1/contact/"+s.ids["EvaAcme"], change); status < 400 {
			t.Errorf("patch %s: got %d %s, want an error", change, status, response)
		}
	}
}

// Messages between a customer and staff record their sender and update the case's status.
func TestPortal_Case(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	eva := s.signedInCustomer(t, s.ids["EvaAcme"])
	var w struct{ Record struct{ ID string } }
	newCase := fmt.Sprintf(`{"subject":"Broken","contact":%q,"order":%q}`, s.ids["EvaAcme"], s.ids["Acme order"])
	must(t, json.Unmarshal([]byte(eva.want(t, "POST", "/portal/api/v1/case", newCase, 201, "Broken")), &w))
	casePath := "/api/v1/case/" + w.Record.ID
	s.do(t, "ana@example.com", "POST", "/api/v1/message", fmt.Sprintf(`{"case":%q,"body":"Which one?"}`, w.Record.ID), 201)
	s.do(t, "system", "PATCH", casePath, `{"status":"pending"}`, 200)
	response := s.do(t, "system", "GET", casePath, "", 200)
	timerRunning := !strings.Contains(response, `"paused_at"`) && strings.Contains(response, "respond_by")
	if !strings.Contains(response, "responded_at") || timerRunning {
		t.Errorf("case after the staff reply: %s", response)
	}
	eva.want(t, "POST", "/portal/api/v1/message", fmt.Sprintf(`{"case":%q,"body":"The red one"}`, w.Record.ID), 201, `"from":"customer"`)
	eva.want(t, "GET", "/portal/api/v1/message?sort=created_at&filter=case=='"+w.Record.ID+"'", "", 200, `"from":"company"`)
	if response := s.do(t, "system", "GET", casePath, "", 200); !strings.Contains(response, `"status":"assigned"`) {
		t.Errorf("case after the customer's reply: %s", response)
	}
	feedback := fmt.Sprintf(`{"score":5,"case":%q,"contact":%q,"given_at":"2026-11-20T10:00:00Z"}`,
		w.Record.ID, s.ids["EvaAcme"])
	eva.want(t, "POST", "/portal/api/v1/feedback", feedback, 201, "")
}

// A customer cannot link to another customer's record, or distinguish it from a missing one.
func TestPortal_LinksOnlyToOwnRecords(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	eva := s.signedInCustomer(t, s.ids["EvaAcme"])
	const missingID = "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	feedbackPrefix := fmt.Sprintf(`{"contact":%q,"given_at":"2026-11-20T10:00:00Z",`, s.ids["EvaAcme"])
	for _, attempt := range []struct{ entity, body, other string }{
		{"case", fmt.Sprintf(`{"subject":"x","contact":%q,"order":"ID"}`, s.ids["EvaAcme"]), "Bolt order"},
		{"case", `{"subject":"x","contact":"ID"}`, "RuiBolt"},
		{"feedback", feedbackPrefix + `"score":1,"order":"ID"}`, "Bolt order"},
		{"feedback", feedbackPrefix + `"score":1,"case":"ID"}`, "RuiAcme case"},
		{"message", `{"body":"x","case":"ID"}`, "RuiBolt case"},
	} {
		path, id := "/portal/api/v1/"+attempt.entity, s.ids[attempt.other]
		status, hiddenBody := eva.request("POST", path, strings.Replace(attempt.body, "ID", id, 1))
		_, missingBody := eva.request("POST", path, strings.Replace(attempt.body, "ID", missingID, 1))
		if status != 404 || strings.ReplaceAll(trimRequestID(hiddenBody), id, missingID) != trimRequestID(missingBody) {
			t.Errorf("a %s with %s: %d %s, but a missing record gives %s", attempt.entity, attempt.other, status, hiddenBody, missingBody)
		}
	}
	// A customer cannot create a record with a contact's ID, because that contact would be able to see the
	// record.
	for _, id := range []string{s.ids["EvaAcme"], s.ids["RuiBolt"]} {
		body := fmt.Sprintf(`{"id":%q,"subject":"x","contact":%q}`, id, s.ids["EvaAcme"])
		if status, response := eva.request("POST", "/portal/api/v1/case", body); status != 403 {
			t.Errorf("case with a contact's ID: got %d %s, want 403", status, response)
		}
	}
	for body, want := range map[string]int{`"score":1000000}`: 400, `"score":0}`: 400, `"kind":"nps","score":0}`: 201, `"kind":"nps","score":11}`: 400} {
		if status, response := eva.request("POST", "/portal/api/v1/feedback", feedbackPrefix+body); status != want {
			t.Errorf("feedback with %s: got %d %s, want %d", body, status, response, want)
		}
	}
}

// Customers cannot see draft documents or their lines.
func TestPortal_Drafts(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	eva := s.signedInCustomer(t, s.ids["EvaAcme"])
	for entity, status := range map[string]string{"order": "open", "invoice": "issued"} {
		draft := fmt.Sprintf(`{"account":%q,"contact":%q,"%s_date":"2026-11-20","purchase_order":"haggled %[3]s"}`,
			s.ids["Acme"], s.ids["EvaAcme"], entity)
		id := s.createNamed(t, "", entity, draft)
		s.createNamed(t, "", entity+"_line", fmt.Sprintf(`{%q:%q,"quantity":"1","unit_price":"5 EUR","description":"haggled"}`, entity, id))
		wantVisible := func(want bool) {
			t.Helper()
			for _, path := range []string{entity, entity + "/" + id, entity + "_line"} {
				if _, response := eva.request("GET", "/portal/api/v1/"+path, ""); strings.Contains(response, "haggled") != want {
					t.Errorf("%s: want visible = %v, got %s", path, want, response)
				}
			}
		}
		wantVisible(false)
		s.do(t, "system", "PATCH", "/api/v1/"+entity+"/"+id, fmt.Sprintf(`{"status":%q}`, status), 200)
		wantVisible(true)
	}
}

// Inviting a customer again does not revive a stolen session or password that went unused while portal
// access was disabled.
func TestPortal_ReinviteRevokesOldCredentials(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	id := s.ids["EvaAcme"]
	thief := s.signedInCustomer(t, id)
	thief.want(t, "POST", "/portal/api/v1/password", `{"password":"ladder quartz violin"}`, 204, "")
	s.do(t, "system", "PATCH", "/api/v1/contact/"+id, `{"portal":false}`, 200)
	s.signedInCustomer(t, id)
	s.webClient().want(t, "POST", "/portal/api/v1/session", `{"email":"eva@acme.example","password":"ladder quartz violin"}`, 401, "")
	thief.want(t, "GET", "/portal/api/v1/order", "", 401, "")
}

// A user who may not grant portal access cannot get a link for a contact who already has it. The link
// would let the user act as that customer.
func TestPortal_InviteRequiresPermission(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	s.invite(t, s.ids["EvaAcme"])
	s.createNamed(t, "", "permission", `{"role":"typist","entity":"contact","read":"all","edit":"all","fixed":["portal"]}`)
	s.createNamed(t, "", "user", `{"name":"Tom","email":"tom@example.com","roles":["typist"]}`)
	s.do(t, "tom@example.com", "POST", "/api/v1/contact/"+s.ids["EvaAcme"]+"/invitation", "{}", 403)
}

// A former customer's credentials, which include the email address, are deleted from disk even if the
// customer never returns.
func TestPortal_DeletesFormerCustomersCredentials(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	s.invite(t, s.ids["EvaAcme"])
	s.invite(t, s.ids["RuiAcme"])
	s.do(t, "system", "DELETE", "/api/v1/contact/"+s.ids["EvaAcme"], "", 200)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour+time.Second)
		defer cancel()
		must(t, accounts.New(*s.server.Config().Accounts).Run(ctx)) // a new service, so that its queue is created inside the synctest bubble
	})
	if remaining, err := s.keys.Customers(); err != nil || len(remaining) != 1 || remaining[0] != s.ids["RuiAcme"] {
		t.Errorf("got credentials for %v, %v, want only Rui's", remaining, err)
	}
}

// The page of invoices lists these as payments on account.
func TestPortal_ListsThePaymentsWithoutAnIssuedInvoice(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	const payment = `{%q:%q,"payment_date":"2026-11-20","amount":"5 EUR"}`
	s.createNamed(t, "unallocated", "payment", fmt.Sprintf(payment, "account", s.ids["Acme"]))
	for _, status := range []string{"draft", "issued"} {
		invoice := fmt.Sprintf(`{"account":%q,"invoice_date":"2026-11-20","total":"9 EUR","status":%q}`, s.ids["Acme"], status)
		s.createNamed(t, status, "payment", fmt.Sprintf(payment, "invoice", s.createNamed(t, "", "invoice", invoice)))
	}
	const filter = "invoice.status%3D%3Dnull%26%26historical!%3Dtrue"
	_, list := s.signedInCustomer(t, s.ids["EvaAcme"]).request("GET", "/portal/api/v1/payment?filter="+filter, "")
	for name, want := range map[string]bool{"unallocated": true, "draft": true, "issued": false} {
		if strings.Contains(list, s.ids[name]) != want {
			t.Errorf("%s payment: want listed = %v, got %s", name, want, list)
		}
	}
}
