package channel_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A caseVisitor is a customer's browser.
type caseVisitor struct {
	t    *testing.T
	http http.Client
	base string
}

func newCaseVisitor(t *testing.T, n *servertest.Node) *caseVisitor {
	jar, err := cookiejar.New(nil)
	must(t, err)
	return &caseVisitor{t, http.Client{Jar: jar}, n.Client.BaseURL}
}

func (v *caseVisitor) do(method, path, mediaType, body string, want int) string {
	v.t.Helper()
	req, err := http.NewRequestWithContext(v.t.Context(), method, v.base+path, strings.NewReader(body))
	must(v.t, err)
	req.Header.Set("Content-Type", mediaType)
	req.Header.Set("Origin", v.base)
	resp, err := v.http.Do(req)
	must(v.t, err)
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != want {
		v.t.Fatalf("%s %s: got %d %s, %v, want %d", method, path, resp.StatusCode, got, err, want)
	}
	return string(got)
}

func (v *caseVisitor) portal(method, path, body string, want int) string {
	v.t.Helper()
	mediaType := "application/json"
	if method == "PUT" {
		mediaType = "application/octet-stream"
	}
	return v.do(method, "/portal/api/v1/"+path, mediaType, body, want)
}

func (v *caseVisitor) signIn(invitation string) *caseVisitor {
	v.t.Helper()
	v.portal("POST", "session", fmt.Sprintf(`{"link":%q}`, regexp.MustCompile(`#link=(\w+)`).FindStringSubmatch(invitation)[1]), 201)
	return v
}

func (v *caseVisitor) reply(supportCase, text string) {
	v.t.Helper()
	v.portal("POST", "message", fmt.Sprintf(`{"case":%q,"body":%q}`, supportCase, text), 201)
}

// wantConversation downloads the files too. It ignores the order, because the node's clock may stand still.
func (v *caseVisitor) wantConversation(supportCase string, want ...string) {
	v.t.Helper()
	var list api.Items[api.PortalMessage]
	must(v.t, json.Unmarshal([]byte(v.portal("GET", "case/"+supportCase+"/conversation", "", 200)), &list))
	var got []string
	for _, m := range list.Items {
		for _, f := range m.Files {
			m.Text += "[" + v.portal("GET", "case/"+supportCase+"/attachments?file="+f.ID, "", 200) + "]"
		}
		got = append(got, m.From+": "+m.Text)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		v.t.Errorf("got %q, want %q", got, want)
	}
}

func wantReplyNotification(t *testing.T, cl *client.Client, record, want string) {
	t.Helper()
	var list api.Items[api.Notification]
	must(t, cl.Do(t.Context(), "GET", "/api/v1/notifications", nil, &list))
	got := ""
	for _, n := range list.Items {
		if n.Record.ID == record && n.Kind != "assignment" {
			got += n.Kind
		}
	}
	if got != want {
		t.Errorf("got the notification %q, want %q", got, want)
	}
}

func attachInternalFile(t *testing.T, n *servertest.Node, entity, id string) string {
	f, err := n.Client.Files().Attach(t.Context(), entity, id, client.FileInfo{Name: "a.txt", Size: 6, ModifiedAt: time.Now()}, strings.NewReader("secret"))
	must(t, err)
	return f.ID
}

func TestSupport_OfflineBranch(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	hq.Create(t, "rule", api.Fields{
		"name": "owned", "entity": "case", "kind": "validation", "expression": `status != "assigned" || owner != null`, "message": "no",
	})
	account := branch.Create(t, "account", api.Fields{"name": "Acme"})
	invite := func(name string) (string, *caseVisitor) {
		id := branch.Create(t, "contact", api.Fields{"last_name": name, "email": name + "@acme.test", "account": account})
		invitation, err := branch.Client.Customers().Invite(t.Context(), id)
		must(t, err)
		return id, newCaseVisitor(t, branch).signIn(invitation.URL)
	}
	contact, rui := invite("rui")
	_, eva := invite("eva")
	cases := map[string]string{}
	for _, name := range []string{"unseen", "late", "seen", "merged", "survivor"} {
		cases[name] = branch.Create(t, "case", api.Fields{"subject": name, "contact": contact})
	}
	branch.Sync(t, hq)
	branch.Disconnect(t)

	rui.portal("POST", "case", `{"subject":"own"}`, 201)
	branch.WantCount(t, "case", fmt.Sprintf(`subject == "own" && contact == %q && account == %q`, contact, account), 1)

	closed := api.Fields{"status": "closed"}
	hq.Create(t, "activity", api.Fields{"kind": "call", "direction": "in", "case": cases["unseen"], "at": time.Now().Format(time.RFC3339)})
	branch.Patch(t, "case", cases["unseen"], closed)
	rui.reply(cases["late"], "Still broken")
	hq.Patch(t, "case", cases["late"], closed)
	rui.reply(cases["seen"], "Thanks")
	branch.Patch(t, "case", cases["seen"], closed)
	rui.reply(cases["merged"], "Hello?")
	_, err := hq.Client.Duplicates().Merge(t.Context(), "case", cases["merged"], cases["survivor"], nil, servertest.WaitCommitted)
	must(t, err)
	hq.Patch(t, "case", cases["survivor"], closed)

	files := "case/" + cases["late"] + "/attachments?"
	var photo api.PortalFile
	for range 2 {
		must(t, json.Unmarshal([]byte(rui.portal("PUT", files+"name=a.png", "photo", 200)), &photo))
	}
	rui.portal("PUT", files+"name=a.png.exe", "x", 400)
	rui.portal("PUT", files+"name=b.png", strings.Repeat("x", 10<<20+1), 413)
	rui.portal("GET", files+"file="+attachInternalFile(t, branch, "case", cases["late"]), "", 404)
	rui.portal("GET", "file", "", 404)
	eva.portal("PUT", files+"name=c.png", "x", 404)
	eva.portal("GET", files+"file="+photo.ID, "", 404)
	eva.portal("GET", "case/"+cases["late"]+"/conversation", "", 404)
	rui.wantConversation(cases["late"], "customer: Still broken", "customer: [photo]")

	branch.Reconnect(t)
	branch.Sync(t, hq)
	for _, n := range []*servertest.Node{hq, branch} {
		n.WantColumn(t, "case", `status == "closed" || closed_at != null`, "subject", "seen")
		n.WantCount(t, "file", `name == "a.png"`, 1)
	}
	rui.wantConversation(cases["merged"], "customer: Hello?")
}

func (e *emailTest) awaitCaughtText(text string) (m mailserver.Message) {
	e.t.Helper()
	servertest.Eventually(e.t, func() error {
		for _, m = range e.mail.Caught() {
			if strings.Contains(m.Parse().Text, text) {
				return nil
			}
		}
		return fmt.Errorf("no email has %q", text)
	})
	return m
}

func TestSupport_OneConversation(t *testing.T) {
	e := newEmailTest(t, "")
	const warranty = "warranty@example.com"
	e.connect(e.Client, api.MailboxSettings{Address: "help@example.com", Kind: "support"})
	e.connect(e.Client, api.MailboxSettings{Address: warranty, Kind: "support"})
	ownerID, owner := e.user("ben@example.com", "service")
	_, colleague := e.user("cy@example.com", "service")
	_, auditor := e.user("di@example.com", "auditor")
	_, err := e.Client.Customers().Invite(t.Context(), e.contact)
	must(t, err)
	rui := newCaseVisitor(t, e.Node).signIn(e.awaitCaughtText("#link=").Parse().Text)

	first := e.receive(mailserver.Draft{
		From: "rui@acme.test", To: warranty, Subject: "Leak", Text: "It drips", Attachments: []mail.Attachment{{Name: "a.txt", Data: []byte("log")}},
	})
	id := e.one("case", "").ID
	e.one("file", "")
	attachInternalFile(t, e.Node, "activity", e.one("activity", `direction == "in"`).ID)
	wantReplyNotification(t, colleague, id, "request")
	wantReplyNotification(t, auditor, id, "")
	if draft, err := owner.Emails().Compose(t.Context(), "case", id, ""); err != nil || draft.From != warranty {
		t.Errorf("got %+v, %v, want an email from %s", draft, err, warranty)
	}

	e.createAs(owner, "message", api.Fields{"case": id, "body": "Tighten it"})
	answer := e.awaitCaughtText("Tighten it")
	if m := answer.Parse(); m.From.Address != warranty || !slices.Contains(m.References, first.Parse().ID) {
		t.Errorf("want a reply from %s, got %s", warranty, answer.Raw)
	}
	e.Patch(t, "case", id, api.Fields{"owner": ownerID, "status": "rejected"})
	e.receive(answer.Reply("No better"))
	e.one("case", `status == "assigned" && responded_at != null`)
	wantReplyNotification(t, owner, id, "reply")
	wantReplyNotification(t, colleague, id, "")
	e.Patch(t, "user", ownerID, api.Fields{"active": false})
	wantReplyNotification(t, colleague, id, "reply")

	sent := e.send(api.NewEmail{Entity: "case", Record: id, Text: "New seal", Draft: true}, "rui@acme.test")
	_, err = e.sales.Files().Attach(t.Context(), "activity", sent, client.FileInfo{Name: "b.txt", Size: 5, ModifiedAt: time.Now()}, strings.NewReader("guide"))
	must(t, err)
	e.wantCode("")(e.sales.Emails().Send(t.Context(), sent))
	attachInternalFile(t, e.Node, "activity", e.awaitDelivery(sent, "sent", "").ID)
	e.send(api.NewEmail{Entity: "case", Record: id, Text: "A draft", Draft: true}, "rui@acme.test")
	e.send(api.NewEmail{Entity: "case", Record: id, Text: "Your fault", Bcc: []string{"rui@acme.test"}}, "maker@seals.test")
	e.Create(t, "activity", api.Fields{"kind": "note", "case": id, "body": "Rude", "at": time.Now().Format(time.RFC3339)})
	rui.wantConversation(id, "company: New seal[guide]", "company: Tighten it", "customer: It drips[log]", "customer: No better")

	merged := e.one("case", "")
	survivor := e.Create(t, "case", api.Fields{"subject": "Same leak", "contact": e.contact, "status": "closed"})
	e.wantCode("")(e.Client.Duplicates().Merge(t.Context(), "case", id, survivor, nil, servertest.WaitCommitted))
	e.WantColumn(t, "case", "closed_at == null", "status", "assigned")
	e.Patch(t, "case", survivor, api.Fields{"status": "closed"})
	e.receive(mailserver.Draft{From: "rui@acme.test", To: warranty, Subject: "[" + merged.Text("number") + "]", Text: "Again"})
	e.one("case", `subject == "Same leak" && status == "assigned"`)
}

// watchCases opens the customer's change stream. The function that it returns reads up to a change of the given case, and
// returns the events before it.
func (v *caseVisitor) watchCases(lastID string) (firstID string, until func(id string) []string) {
	req, err := http.NewRequestWithContext(v.t.Context(), "GET", v.base+"/portal/api/v1/changes", nil)
	must(v.t, err)
	req.Header.Set("Last-Event-ID", lastID)
	resp, err := v.http.Do(req)
	must(v.t, err)
	v.t.Cleanup(func() { resp.Body.Close() })
	lines := bufio.NewScanner(resp.Body)
	return resp.Header.Get(api.HeaderSessionToken), func(id string) (events []string) {
		for lines.Scan() {
			var ev api.ChangeEvent
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				must(v.t, json.Unmarshal([]byte(data), &ev))
			}
			if ev.ID == id {
				return slices.Compact(events)
			} else if ev.ID != "" {
				events = append(events, ev.Entity+" "+ev.ID)
			}
		}
		v.t.Fatalf("the stream ended: %v", lines.Err())
		return nil
	}
}

func TestSupport_ChangeEventsFollowTheConversation(t *testing.T) {
	e := newEmailTest(t, "")
	e.connect(e.Client, api.MailboxSettings{Address: "help@example.com", Kind: "support"})
	_, err := e.Client.Customers().Invite(t.Context(), e.contact)
	must(t, err)
	rui := newCaseVisitor(t, e.Node).signIn(e.awaitCaughtText("#link=").Parse().Text)
	newCase := func(contact string) string {
		return e.Create(t, "case", api.Fields{"subject": "Leak", "contact": contact})
	}
	reply := func(supportCase, to string) string {
		return e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: supportCase, Text: "Hello"}, to), "sent", "").ID
	}
	id, foreign := newCase(e.contact), newCase(e.Create(t, "contact", api.Fields{"last_name": "Other", "email": "eva@bolt.test"}))
	reply(id, "rui@acme.test") // the first response changes the case itself
	start, until := rui.watchCases("")
	wantEvents := func(step string, want ...string) {
		t.Helper()
		if got := until(newCase(e.contact)); !slices.Equal(got, want) {
			t.Errorf("%s: got the events %q, want %q", step, got, want)
		}
	}

	note := e.Create(t, "activity", api.Fields{"kind": "note", "case": id, "body": "Rude", "at": time.Now().Format(time.RFC3339)})
	attachInternalFile(t, e.Node, "activity", note)
	attachInternalFile(t, e.Node, "case", id)
	e.send(api.NewEmail{Entity: "case", Record: id, Text: "A draft", Draft: true}, "rui@acme.test")
	reply(id, "maker@seals.test")
	reply(foreign, "rui@acme.test")
	wantEvents("internal work")

	email := reply(id, "rui@acme.test")
	wantEvents("a reply", "case "+id)
	_, resumed := rui.watchCases(start)
	if got := resumed(newCase(e.contact)); !slices.Contains(got, "case "+id) {
		t.Errorf("a resumed stream has the events %q, want the case", got)
	}
	_, until = rui.watchCases("")
	attachInternalFile(t, e.Node, "activity", email)
	wantEvents("an internal file on the reply")
	var photo api.PortalFile
	must(t, json.Unmarshal([]byte(rui.portal("PUT", "case/"+id+"/attachments?name=a.png", "photo", 200)), &photo))
	wantEvents("an upload", "case "+id, "file "+photo.ID)
	must(t, e.Client.Do(t.Context(), "DELETE", "/api/v1/activity/"+email, nil, nil))
	wantEvents("a deleted reply", "case "+id)
}

func TestSupport_ReplyWithoutACaseNotifies(t *testing.T) {
	e := newEmailTest(t, "")
	e.connect(e.Client, api.MailboxSettings{Address: "info@example.com", Kind: "shared"})
	_, author := e.user("ben@example.com", "service")
	_, colleague := e.user("cy@example.com", "service")
	e.wantCode("")(author.Emails().Create(t.Context(), api.NewEmail{
		Entity: "contact", Record: e.contact, From: "info@example.com", To: []string{"rui@acme.test"}, Subject: "Visit", Text: "Monday?",
	}))
	e.receive(e.awaitCaughtText("Monday?").Reply("Yes"))
	id := e.one("activity", `direction == "in"`).ID
	wantReplyNotification(t, author, id, "reply")
	wantReplyNotification(t, e.sales, id, "reply")
	wantReplyNotification(t, colleague, id, "")
}

func TestSupport_Rating(t *testing.T) {
	e := newEmailTest(t, "")
	e.connect(e.Client, api.MailboxSettings{Address: "help@example.com", Kind: "support"})
	e.ApplyWorkflow(t, `{name: ask, entity: case, trigger: {type: created},
 steps: [{type: email, to: [contact], subject: Rate us, body: "Please: {{ rating_link }}"}]}`)
	e.Patch(t, "contact", e.contact, api.Fields{"locale": "fr"})
	id := e.Create(t, "case", api.Fields{"subject": "Leak", "contact": e.contact})
	request := e.awaitCaughtText("/forms/rate/")
	path := regexp.MustCompile(`/forms/rate/[\w-]+`).FindString(request.Parse().Text)
	rui := newCaseVisitor(t, e.Node)
	rate := func(path, score, comment string, want int) {
		t.Helper()
		rui.do("POST", path, "application/x-www-form-urlencoded", url.Values{"score": {score}, "comment": {comment}}.Encode(), want)
	}
	if page := rui.do("GET", path+"?score=1", "", "", 200); !strings.Contains(page, "Choisissez") {
		t.Errorf("want a French page, got %s", page)
	} else if c := e.one("case", "number != null"); !strings.Contains(page, c.Text("number")) {
		t.Errorf("want the case number %s, got %s", c.Text("number"), page)
	}
	rate(path, "6", "", 400)
	rate(path[:len(path)-4], "1", "", 404)
	e.WantCount(t, "feedback", "", 0)
	rate(path, "2", "Slow", 200)
	rate(path, "4", "", 200)
	e.WantColumn(t, "feedback", "", "comment", "Slow")
	e.WantCount(t, "feedback", fmt.Sprintf("score == 4 && case == %q && contact == %q", id, e.contact), 1)

	e.receive(request.Reply("Done"))
	e.one("activity", fmt.Sprintf(`direction == "in" && case == %q`, id))
	var timeline json.RawMessage
	must(t, e.Client.Do(t.Context(), "GET", "/api/v1/activity", nil, &timeline))
	if strings.Contains(string(timeline), path[len(path)-20:]) {
		t.Errorf("staff can read the link: %s", timeline)
	}
	stored := e.one("activity", `direction == "out"`)
	e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: id, Text: stored.Text("body")}, "ana@example.com"), "failed", "personal")
}

func TestSupport_CustomStatusIsOpen(t *testing.T) {
	e := newEmailTest(t, "")
	var spec schemadiff.Spec
	must(t, json.Unmarshal([]byte(`{"entities": [{"name": "case", "fields": [{"name": "status", "moves": [], "options": [
		{"value": "new"}, {"value": "assigned"}, {"value": "in_progress"}, {"value": "pending"},
		{"value": "closed"}, {"value": "rejected"}, {"value": "duplicate"}]}]}]}`), &spec))
	e.wantCode("")(e.Client.Schema().Apply(t.Context(), spec, false))
	_, agent := e.user("ben@example.com", "service")
	e.Create(t, "service_level", api.Fields{"code": "standard", "resolve_minutes": 30})
	id := e.Create(t, "case", api.Fields{"subject": "Leak", "contact": e.contact, "status": "in_progress"})
	wantReplyNotification(t, agent, id, "request")
	e.Create(t, "activity", api.Fields{"kind": "call", "direction": "in", "case": id, "at": time.Now().Format(time.RFC3339)})
	e.WantColumn(t, "case", "customer_message_at != null", "status", "in_progress")
	var agenda api.Items[api.AgendaItem]
	if must(t, e.Client.Do(t.Context(), "GET", "/api/v1/agenda", nil, &agenda)); len(agenda.Items) != 1 {
		t.Errorf("got the agenda %+v, want the case", agenda.Items)
	}
}

func TestSupport_PortalReplyNeedsNoMailServer(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	contact := branch.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "rui@acme.test"})
	id := branch.Create(t, "case", api.Fields{"subject": "Leak", "contact": contact})
	branch.Create(t, "message", api.Fields{"case": id, "body": "Tighten it"})
	hq.AwaitQueuedJobs(t, "email", api.QueuedDone, 1)
	branch.Sync(t, hq)
	branch.WantCount(t, "activity", "", 0)
	branch.WantColumn(t, "message", "", "body", "Tighten it")
}

func TestSupport_BuiltInEmailsReachEachCustomerInTheirLanguage(t *testing.T) {
	e := newEmailTest(t, "")
	templates, err := e.Client.Workflows().Templates(t.Context())
	must(t, err)
	for _, d := range templates {
		if d.Name == "remind-overdue-invoice" || d.Name == "ask-for-feedback" {
			d.Trigger.Offset = "-1m"
			e.wantCode("")(e.Client.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &d}}))
		}
	}
	account := e.Create(t, "account", api.Fields{"name": "Borealis", "email": "office@borealis.test"})
	issue := func(contact any) {
		id := e.Create(t, "invoice", api.Fields{
			"account": account, "contact": contact, "invoice_date": "2020-01-01", "due_date": "2020-01-01", "currency": "EUR",
		})
		e.Create(t, "invoice_line", api.Fields{"invoice": id, "quantity": "1", "unit_price": "50 EUR"})
		e.Patch(t, "invoice", id, api.Fields{"status": "issued"})
	}
	for language, want := range map[string][2]string{
		"fr-CA": {"à régler", "en un clic"}, "es": {"saldo pendiente", "con un clic"},
		"sk": {"zostáva uhradiť", "jedným kliknutím"}, "de": {"still unpaid", "with one click"},
	} {
		issue(e.Create(t, "contact", api.Fields{"last_name": language, "email": language + "@a.test", "locale": language, "account": account}))
		e.awaitCaughtText(want[0])
		lead := e.Create(t, "lead", api.Fields{"last_name": language, "email": language + "@b.test", "locale": language})
		e.Create(t, "case", api.Fields{"subject": "Leak", "lead": lead, "status": "closed"})
		path := regexp.MustCompile(`/forms/rate/[\w-]+`).FindString(e.awaitCaughtText(want[1]).Parse().Text)
		newCaseVisitor(t, e.Node).do("POST", path, "application/x-www-form-urlencoded", "score=5", 200)
	}
	issue(nil)
	e.awaitCaughtText("Dear Borealis")
	e.WantCount(t, "activity", `recipients == "office@borealis.test"`, 1)
	e.WantCount(t, "feedback", "score == 5", 4)
}

func TestSupport_CustomersDoNotReadEachOther(t *testing.T) {
	t.Parallel()
	_, branch := servertest.NewPair(t)
	invite := func(name, account string) (string, *caseVisitor) {
		id := branch.Create(t, "contact", api.Fields{"last_name": name, "email": name + "@a.test", "account": account})
		invitation, err := branch.Client.Customers().Invite(t.Context(), id)
		must(t, err)
		return id, newCaseVisitor(t, branch).signIn(invitation.URL)
	}
	acme, rival := branch.Create(t, "account", api.Fields{"name": "Acme"}), branch.Create(t, "account", api.Fields{"name": "Rival"})
	carlID, carl := invite("carl", acme)
	ritaID, rita := invite("rita", rival)
	rolfID, rolf := invite("rolf", rival)
	carlCase := branch.Create(t, "case", api.Fields{"subject": "Outage", "contact": carlID})
	ritaCase := branch.Create(t, "case", api.Fields{"subject": "Outage", "contact": ritaID})
	rita.reply(ritaCase, "Private")
	rita.portal("PUT", "case/"+ritaCase+"/attachments?name=a.png", "photo", 200)
	branch.Create(t, "message", api.Fields{"case": ritaCase, "body": "Your price"})
	if _, err := branch.Client.Duplicates().Merge(t.Context(), "case", ritaCase, carlCase, nil, servertest.WaitCommitted); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("merge: got %v, want a refusal", err)
	}

	branch.Patch(t, "case", ritaCase, api.Fields{"contact": rolfID})
	rolf.wantConversation(ritaCase, "company: Your price", "customer: Private", "customer: [photo]")
	branch.Patch(t, "case", ritaCase, api.Fields{"contact": carlID, "account": acme})
	carl.reply(ritaCase, "Mine")
	carl.wantConversation(ritaCase, "customer: Mine")
	if got := carl.portal("GET", "message", "", 200); strings.Contains(got, "Private") || strings.Contains(got, "price") {
		t.Errorf("got the messages %s", got)
	}

	var opened struct{ Record struct{ ID string } }
	must(t, json.Unmarshal([]byte(rita.portal("POST", "case", `{"subject":"Own","description":"Secret"}`, 201)), &opened))
	err := branch.Client.Do(t.Context(), "PATCH", "/api/v1/case/"+opened.Record.ID, api.Fields{"contact": carlID}, nil)
	if crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("another company's contact: got %v, want a refusal", err)
	}
	branch.Patch(t, "case", opened.Record.ID, api.Fields{"contact": rolfID})
}

func TestSupport_EmailToTwoMailboxesReachesBothQueues(t *testing.T) {
	e := newEmailTest(t, "")
	const billing = "billing@example.com"
	for queue, address := range map[string]string{"Desk": heldBox, "Billing": billing} {
		e.Create(t, "queue", api.Fields{"name": queue})
		e.connect(e.Client, api.MailboxSettings{Address: address, Kind: "support", Queue: queue})
	}
	_, err := e.Client.Customers().Invite(t.Context(), e.contact)
	must(t, err)
	rui := newCaseVisitor(t, e.Node).signIn(e.awaitCaughtText("#link=").Parse().Text)
	const text = "See below\r\n\r\n-----Original Message-----\r\nWhich one? The red one"
	raw := "From: rui@acme.test\r\nTo: " + heldBox + ", " + billing + "\r\nCc: eva@acme.test\r\nMessage-ID: <1@acme.test>\r\nSubject: Leak\r\n\r\n" + text
	must(t, e.mail.Deliver(heldBox, []byte(raw)))
	first := e.one("case", `queue.name == "Desk"`).ID
	must(t, e.mail.Deliver(billing, []byte(raw)))
	e.one("case", fmt.Sprintf(`queue.name == "Billing" && parent_case == %q && contact == %q`, first, e.contact))

	e.Create(t, "contact", api.Fields{"last_name": "Lima", "email": "eva@acme.test", "account": e.account})
	e.appendAt("INBOX", time.Time{}, "From: eva@acme.test", "Cc: rui@acme.test", "In-Reply-To: <1@acme.test>", "", "Here too")
	e.appendAt("INBOX", time.Time{}, "From: eva@acme.test", "In-Reply-To: <1@acme.test>", "Subject: Last", "", "Without Rui")
	e.one("activity", fmt.Sprintf(`subject == "Last" && case == %q`, first))
	rui.wantConversation(first, "customer: See below", "other: Here too")
	if got := rui.portal("GET", "case/"+first+"/conversation", "", 200); !strings.Contains(got, "The red one") {
		t.Errorf("want the answer inside the quote, got %s", got)
	}
	e.one("activity", fmt.Sprintf("id == %q && sender == %q", e.send(api.NewEmail{Entity: "case", Record: first}, "rui@acme.test"), heldBox))
	e.WantCount(t, "case", "", 2)
}

func TestSupport_BookkeepingStartsNoWorkflow(t *testing.T) {
	n := servertest.NewStandalone(t)
	owner, _ := n.AddUser(t, "service", "hq")
	kept, duplicate := n.Create(t, "contact", api.Fields{"last_name": "Roy"}), n.Create(t, "contact", api.Fields{"last_name": "Roi"})
	id := n.Create(t, "case", api.Fields{"subject": "Leak", "contact": duplicate, "status": "closed"})
	last := n.Create(t, "case", api.Fields{"subject": "Last", "status": "closed"})
	const steps = `}, steps: [{type: create, entity: lead, set: {last_name: Run}}]}`
	n.ApplyWorkflow(t, `{name: closed, entity: case, trigger: {type: changed, condition: 'status == "closed"'`+steps)
	n.ApplyWorkflow(t, `{name: named, entity: case, trigger: {type: changed, fields: [contact, owner]`+steps)
	_, err := n.Client.Duplicates().Merge(t.Context(), "contact", duplicate, kept, nil, servertest.WaitCommitted)
	must(t, err)
	must(t, n.Client.Do(t.Context(), "POST", "/api/v1/contact/"+duplicate+"/restore", nil, nil))
	n.Patch(t, "contact", duplicate, api.Fields{"account": n.Create(t, "account", api.Fields{"name": "Acme"})})
	n.Patch(t, "case", id, api.Fields{"owner": owner})
	n.Patch(t, "case", last, api.Fields{"contact": kept})
	servertest.AwaitRuns(t, n.Client, "case", last, "closed done create", "named done create")
	servertest.AwaitRuns(t, n.Client, "case", id, "named done create")
}

func TestSupport_CaseThatGainsAnAccountStartsToMatch(t *testing.T) {
	n := servertest.NewStandalone(t)
	contact := n.Create(t, "contact", api.Fields{"last_name": "Roy"})
	id := n.Create(t, "case", api.Fields{"subject": "Leak", "contact": contact})
	n.ApplyWorkflow(t, `{name: known, entity: case, trigger: {type: matches, condition: 'account != null'}, `+
		`steps: [{type: create, entity: lead, set: {last_name: Run}}]}`)
	n.Patch(t, "contact", contact, api.Fields{"account": n.Create(t, "account", api.Fields{"name": "Acme"})})
	servertest.AwaitRuns(t, n.Client, "case", id, "known done create")
}

func TestSupport_MergeComparesTheRequesterWithTheContact(t *testing.T) {
	n := servertest.NewStandalone(t)
	contact := n.Create(t, "contact", api.Fields{"last_name": "Roy", "email": "roy@acme.test"})
	contactCase := n.Create(t, "case", api.Fields{"subject": "Leak", "contact": contact})
	merge := func(requester string) error {
		id := n.Create(t, "case", api.Fields{"subject": "Leak", "requester_email": requester})
		_, err := n.Client.Duplicates().Merge(t.Context(), "case", id, contactCase, nil, servertest.WaitCommitted)
		return err
	}
	if err := merge("eva@bolt.test"); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("another requester: got %v, want a refusal", err)
	}
	must(t, merge("roy@acme.test"))
}

func TestSupport_EmailToTwoMailboxesIsAcknowledgedOnce(t *testing.T) {
	e := newEmailTest(t, "")
	e.ApplyWorkflow(t, `{name: thanks, entity: case, trigger: {type: created},
		steps: [{type: email, to: [contact], subject: Thanks, body: Thanks}]}`)
	const billing = "billing@example.com"
	raw := "From: rui@acme.test\r\nTo: " + heldBox + ", " + billing + "\r\nMessage-ID: <1@acme.test>\r\nSubject: Leak\r\n\r\nText"
	for queue, address := range map[string]string{"Desk": heldBox, "Billing": billing} {
		e.Create(t, "queue", api.Fields{"name": queue})
		e.connect(e.Client, api.MailboxSettings{Address: address, Kind: "support", Queue: queue})
		must(t, e.mail.Deliver(address, []byte(raw)))
		servertest.AwaitRuns(t, e.Client, "case", e.one("case", fmt.Sprintf("queue.name == %q", queue)).ID, "thanks done email")
	}
	e.WantCount(t, "activity", `direction == "out"`, 1)
}

func TestSupport_UnmergeTakesTheFilesBack(t *testing.T) {
	n := servertest.NewStandalone(t)
	kept, merged := n.Create(t, "contact", api.Fields{"last_name": "Roy"}), n.Create(t, "contact", api.Fields{"last_name": "Lima"})
	info := client.FileInfo{Name: "passport.txt", Size: 4, ModifiedAt: time.Now()}
	_, err := n.Client.Files().Attach(t.Context(), "contact", merged, info, strings.NewReader("Lima"))
	must(t, err)
	wantFiles := func(contact string, want int) {
		t.Helper()
		if files, err := n.Client.Files().List(t.Context(), "contact", contact); len(files) != want || err != nil {
			t.Errorf("got %d files, %v, want %d", len(files), err, want)
		}
	}
	_, err = n.Client.Duplicates().Merge(t.Context(), "contact", merged, kept, nil, servertest.WaitCommitted)
	must(t, err)
	wantFiles(kept, 1)
	_, err = n.Client.Records().Restore(t.Context(), "contact", merged, servertest.WaitCommitted)
	must(t, err)
	wantFiles(kept, 0)
	wantFiles(merged, 1)
}

func TestSupport_MergeKeepsBothRequests(t *testing.T) {
	n := servertest.NewStandalone(t)
	contact := n.Create(t, "contact", api.Fields{"last_name": "Roy"})
	newCase := func(description string) string {
		return n.Create(t, "case", api.Fields{"subject": "Leak", "contact": contact, "description": description})
	}
	kept, emailed, entered := newCase("It drips"), newCase("It is loud"), newCase("Send a new seal")
	n.Create(t, "activity", api.Fields{"kind": "email", "case": emailed, "body": "It is loud", "at": "2026-01-05T10:00:00Z"})
	for _, id := range []string{emailed, entered} {
		_, err := n.Client.Duplicates().Merge(t.Context(), "case", id, kept, nil, servertest.WaitCommitted)
		must(t, err)
	}
	n.WantColumn(t, "case", "", "description", "It drips\n\nSend a new seal")
	_, err := n.Client.Records().Restore(t.Context(), "case", entered, servertest.WaitCommitted)
	must(t, err)
	n.WantColumn(t, "case", "", "description", "It drips", "Send a new seal")
}

func TestSupport_MergedCustomerSeesBothPersonalAccounts(t *testing.T) {
	t.Parallel()
	_, branch := servertest.NewPair(t)
	newCustomer := func(first, accountName string) (contact, order string) {
		account := branch.Create(t, "account", api.Fields{"name": accountName})
		contact = branch.Create(t, "contact", api.Fields{"first_name": first, "last_name": "Roy", "email": first + "@a.test", "account": account})
		return contact, branch.Create(t, "order", api.Fields{
			"account": account, "contact": contact, "order_date": "2026-01-05", "status": "confirmed", "currency": "EUR",
		})
	}
	kept, keptOrder := newCustomer("Eva", "Eva Roy")
	twin, twinOrder := newCustomer("Genevieve", "Genevieve Roy")
	employee, employerOrder := newCustomer("Ginette", "Acme")
	for _, id := range []string{twin, employee} {
		_, err := branch.Client.Duplicates().Merge(t.Context(), "contact", id, kept, nil, servertest.WaitCommitted)
		must(t, err)
	}
	invitation, err := branch.Client.Customers().Invite(t.Context(), kept)
	must(t, err)
	eva := newCaseVisitor(t, branch).signIn(invitation.URL)
	eva.portal("GET", "order/"+keptOrder, "", 200)
	eva.portal("GET", "order/"+twinOrder, "", 200)
	eva.portal("GET", "order/"+employerOrder, "", 404)
	_, err = branch.Client.Records().Restore(t.Context(), "contact", twin, servertest.WaitCommitted)
	must(t, err)
	eva.portal("GET", "order/"+twinOrder, "", 404)
}
