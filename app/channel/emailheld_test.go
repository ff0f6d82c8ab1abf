package channel_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-imap/v2"

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const heldBox = "help@example.com"

// appendAt puts a message in a folder of heldBox. A zero time means now.
func (e *emailTest) appendAt(folder string, arrived time.Time, lines ...string) {
	e.t.Helper()
	raw := "To: " + heldBox + "\r\n" + strings.Join(lines, "\r\n")
	_, err := e.mail.Account(heldBox).Append(folder, strings.NewReader(raw), &imap.AppendOptions{Time: arrived})
	must(e.t, err)
}

// acceptHeld accepts the only held email that matches a filter, and waits for its status.
func (e *emailTest) acceptHeld(cl *client.Client, filter, status string) api.Record {
	e.t.Helper()
	id := e.one("held_email", filter).ID
	must(e.t, cl.Mailboxes().Accept(e.t.Context(), id))
	return e.one("held_email", fmt.Sprintf("id == %q && status == %q", id, status))
}

func TestHeldEmail_IsListedOnceAndCanBeAccepted(t *testing.T) {
	e := newEmailTest(t, "")
	ctx, secret := t.Context(), strings.Repeat("S3CRET", 5)
	_, agent := e.user("sam@example.com", "service")
	_, auditor := e.user("aud@example.com", "auditor")
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	rule := e.Create(t, "rule", api.Fields{"name": "r", "entity": "activity", "kind": "validation", "expression": `subject != "Rule"`, "message": "no"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	body := "\r\nhttps://crm.example.com/app/#invitation=" + secret
	const ours = "From: crm@example.com\r\nAuto-Submitted: auto-generated"
	e.appendAt("Junk", time.Time{}, "From: rui@acme.test", "Subject: Spam", "Content-Type: message/rfc822", "", "Subject: Welcome", body)
	for _, header := range []string{
		"From: rui@acme.test\r\nSubject: Rule",
		"From: rui@acme.test\r\nSubject: Auto reply: broken",
		"From: " + heldBox + "\r\nSubject: Echo\r\nList-Id: <help.example.com>\r\nX-Original-Sender: " + heldBox,
		ours + "\r\nSubject: Form",
		ours + "\r\nSubject: Report " + secret + "\r\nX-Tradepost-ID: <none>",
	} {
		e.appendAt("INBOX", time.Time{}, header, body)
	}
	reasons := []string{"junk", "rejected", "automatic", "echo", "own_address", "system_email"}
	e.awaitSync(heldBox, 1, 0, 5)
	e.wantCode("")(e.Client.Mailboxes().Resync(ctx, heldBox))
	e.awaitSync(heldBox, 1, 0, 5)
	e.WantColumn(t, "held_email", "", "reason", reasons...)
	e.WantCount(t, "case", "", 0)
	for cl, want := range map[*client.Client]bool{agent: true, auditor: false} {
		var got api.Items[api.Notification]
		must(t, cl.Do(ctx, "GET", "/api/v1/notifications", nil, &got))
		if slices.ContainsFunc(got.Items, func(n api.Notification) bool { return n.Kind == "held_email" }) != want {
			t.Errorf("got %+v, want a notification: %v", got.Items, want)
		}
	}

	stillRejected := e.acceptHeld(agent, `reason == "rejected"`, "held")
	e.wantCode(crm.CodeForbidden)(nil, auditor.Mailboxes().Accept(ctx, stillRejected.ID))
	e.wantCode("")(e.Client.Records().Delete(ctx, "rule", rule, "", 0))
	for _, reason := range reasons {
		e.acceptHeld(agent, fmt.Sprintf("reason == %q", reason), "stored")
	}
	e.awaitSync(heldBox, 6, 0, 0)
	e.wantCode("")(e.Client.Mailboxes().Resync(ctx, heldBox))
	e.awaitSync(heldBox, 6, 0, 0)
	e.WantColumn(t, "case", "", "subject", "Spam", "Rule", "Auto reply: broken", "Echo", "Form")
	e.WantCount(t, "held_email", `status != "stored"`, 0)
	e.WantCount(t, "file", "", 0)
	servertest.WantNoLeaks(t, e.Settings.Dir, secret)
}

func TestHeldEmail_NamesTheRequiredField(t *testing.T) {
	e := newEmailTest(t, "")
	define := func(members string) {
		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities": [{"name": "case", "fields": [{"name": "type", `+members+`}]}]}`), &spec))
		e.wantCode("")(e.Client.Schema().Apply(t.Context(), spec, false))
	}
	define(`"required": true`)
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, "rui@acme.test", "Leak")
	const want = "the required field type has no value; " +
		"ask an administrator to give it a default or make it optional; then accept the email"
	if got := e.one("held_email", `reason == "rejected"`); got.Text("description") != want {
		t.Errorf("got %s, want the description %q", got.Fields, want)
	}
	define(`"default": "unknown"`)
	e.acceptHeld(e.Client, `reason == "rejected"`, "stored")
	e.WantColumn(t, "case", "", "type", "unknown")
}

func TestEmail_RequiredCustomFieldDoesNotStopACase(t *testing.T) {
	e := newEmailTest(t, "")
	var spec schemadiff.Spec
	const text = `{"entities": [{"name": "case", "fields": [{"name": "detail", "kind": "text", "required": true}]}]}`
	must(t, json.Unmarshal([]byte(text), &spec))
	e.wantCode("")(e.Client.Schema().Apply(t.Context(), spec, false))
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, "rui@acme.test", "Leak")
	e.awaitSync(heldBox, 1, 0, 0)
	e.Patch(t, "case", e.one("case", "detail == null").ID, api.Fields{"subject": "Leak in the roof"})
}

func TestHeldEmail_ErasedEmailStaysErased(t *testing.T) {
	e := newEmailTest(t, "")
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	for _, folder := range []string{"INBOX", "Junk"} {
		e.appendAt(folder, time.Time{}, "From: eva.lima@b.test", "Subject: "+folder, "", "Text")
	}
	e.deliver(heldBox, heldBox, "Form", "Reply-To: eva.lima@b.test")
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "shared"})
	e.awaitSync(heldBox, 2, 0, 1)
	eva := e.Create(t, "contact", api.Fields{"first_name": "Eva", "last_name": "Lima", "email": "eva.lima@b.test"})
	e.wantCode("")(e.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + eva}, Reason: "request"}))
	for range 2 {
		e.wantCode("")(e.Client.Mailboxes().Resync(t.Context(), heldBox))
		e.awaitSync(heldBox, 0, 0, 3)
	}
	for r, err := range e.Client.Mailboxes().Held(t.Context(), heldBox, true) {
		must(t, err)
		e.acceptHeld(e.Client, fmt.Sprintf("id == %q", r.ID), "dismissed")
	}
	e.WantColumn(t, "held_email", "", "reason", "deleted", "deleted", "deleted")
	e.WantCount(t, "held_email", "sender != null || subject != null", 0)
	e.WantCount(t, "activity", "", 0)
}

func TestHeldEmail_IsAcceptedOfflineAfterRenumbering(t *testing.T) {
	e := newEmailTest(t, "")
	e.wantCode("")(e.Client.Territories().Add(t.Context(), "north", "North", 0))
	branch, account := e.AddBranch(t, "porto", "north"), e.mail.Account(heldBox)
	e.Create(t, "lead", api.Fields{"last_name": "Lima", "email": "eva@b.test", "territory": "north"})
	fillJunk := func(subjects ...string) {
		must(t, account.Create("Junk", nil))
		for _, subject := range subjects {
			e.appendAt("Junk", time.Time{}, "From: eva@b.test", "Subject: "+subject, "", "Text")
		}
	}
	fillJunk("Expired", "Kept", "Moved")
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "shared"})
	e.awaitSync(heldBox, 0, 0, 3)
	branch.Sync(t, e.Node)
	branch.Disconnect(t)
	must(t, branch.Client.Mailboxes().Accept(t.Context(), e.one("held_email", `subject == "Kept"`).ID))
	must(t, account.Delete("Junk"))
	fillJunk("Kept")
	e.appendAt("INBOX", time.Time{}, "From: eva@b.test", "Subject: Moved", "", "Text")
	e.awaitSync(heldBox, 1, 0, 1)
	branch.Reconnect(t)
	e.awaitSync(heldBox, 2, 0, 0)
	if r := e.acceptHeld(e.Client, `status != "stored"`, "held"); !strings.Contains(r.Text("description"), "no longer has") {
		t.Errorf("got %s, want to learn that the message is gone", r.Fields)
	}
	e.WantColumn(t, "activity", "", "subject", "Kept", "Moved")
}

func TestHeldEmail_OfAStrangerReachesTheSiteOfItsQueue(t *testing.T) {
	e := newEmailTest(t, "")
	e.wantCode("")(e.Client.Territories().Add(t.Context(), "north", "North", 0))
	branch := e.AddBranch(t, "porto", "north")
	e.Create(t, "queue", api.Fields{"name": "Desk", "site": "porto"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support", Queue: "Desk"})
	e.deliver(heldBox, "eva@b.test", "Auto reply: broken")
	branch.AwaitRecords(t, "held_email", 0)
	e.acceptHeld(branch.Client, "", "stored")
	branch.AwaitRecords(t, "case", 0)
	branch.WantCount(t, "activity", "case != null", 1)

	_, agent := e.user("sam@example.com", "service")
	e.deliver(heldBox, "rui@acme.test", "Leak") // a customer of head office
	wantReplyNotification(t, agent, e.one("case", `subject == "Leak"`).ID, "unrouted")
}

func TestHeldEmail_GenuineBounceIsNotSpam(t *testing.T) {
	e := newEmailTest(t, "")
	id := e.awaitDelivery(e.send(api.NewEmail{}, "rui@acme.test"), "sent", "").ID
	bounce, err := e.mail.Caught()[0].Bounce("rui@acme.test").Encode()
	must(t, err)
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	must(t, e.mail.Append(heldBox, "Junk", bounce.Raw))
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.awaitDelivery(id, "bounced", "")
	e.WantCount(t, "held_email", "", 0)
}

func TestEmail_OldEmailStartsNoWorkflow(t *testing.T) {
	e := newEmailTest(t, "")
	e.Create(t, "message_template", api.Fields{"name": "Received", "body": "<p>Thank you.</p>"})
	e.Create(t, "service_level", api.Fields{"code": "standard", "respond_minutes": 2})
	for name, trigger := range map[string]string{
		"type":   `{type: created, imports: true}`,
		"reason": `{type: matches, condition: 'status == "new"'}`,
		"origin": `{type: date, field: respond_by}`,
	} {
		e.ApplyWorkflow(t, fmt.Sprintf("{name: set-%s, entity: case, trigger: %s, steps: [{type: update, set: {%[1]s: ran}}]}", name, trigger))
	}
	now := e.App().Now()
	for subject, age := range map[string]time.Duration{"Recent": time.Minute, "Old": 100 * time.Hour, "Earlier": 1000 * time.Hour} {
		e.appendAt("INBOX", now.Add(-age), "From: rui@acme.test", "Subject: "+subject, "", "Text")
	}
	in := api.MailboxInput{MailboxSettings: api.MailboxSettings{Address: heldBox, Kind: "support", Acknowledge: "Received"}, Connection: e.mail.Connection()}
	in.Connection.Since = now.AddDate(0, 0, -10).Format(time.DateOnly)
	e.wantCode("")(e.Client.Mailboxes().Create(t.Context(), in))
	e.deliver(heldBox, "eva@b.test", "New")
	e.one("case", `subject == "New" && type == "ran" && reason == "ran"`)
	e.elapsed.Add(int64(3 * time.Minute))
	e.one("case", `subject == "New" && origin == "ran"`)
	e.WantColumn(t, "case", `type == null && reason == null && origin == "email"`, "subject", "Recent", "Old")
	e.WantColumn(t, "activity", `direction == "out"`, "recipients", "eva@b.test")
	boxes, err := e.Client.Mailboxes().List(t.Context())
	if must(t, err); boxes[0].Status.Earlier != 1 {
		t.Errorf("got %+v, want 1 message before the start date", boxes[0].Status)
	}
}

func (e *emailTest) eraseContact() {
	e.t.Helper()
	e.wantCode("")(e.Client.Privacy().Erase(e.t.Context(), api.ErasureRequest{Records: []string{"contact:" + e.contact}, Reason: "request", Force: true}))
}

func TestEmail_AnswerToAnErasedEmailKeepsOnlyItsOwnWords(t *testing.T) {
	e := newEmailTest(t, "")
	const rui, eva, bo = "rui@acme.test", "eva@acme.test", "bo@acme.test"
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	e.Create(t, "contact", api.Fields{"last_name": "Lima", "email": eva, "account": e.account})
	e.Create(t, "contact", api.Fields{"last_name": "Roy", "email": bo, "account": e.account})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, rui, "Asthma", "Message-ID: <r1@acme.test>", "Cc: "+eva)
	e.deliver(heldBox, eva, "Re: Asthma", "Message-ID: <e1@acme.test>", "References: <r1@acme.test>")
	e.deliver(heldBox, eva, "Invoice", "Message-ID: <e2@acme.test>", "Cc: "+rui)
	e.deliver(heldBox, rui, "Re: Invoice", "Message-ID: <r2@acme.test>", "References: <e2@acme.test>")
	e.awaitSync(heldBox, 4, 0, 0)
	const continued = "Text" // Eva's words are the subject of the case that takes her email
	e.eraseContact()

	const quote = "\r\n\r\nLe 2 janv. 2027, Rui Costa <rui@acme.test> a écrit :\r\n> My asthma\r\n"
	const outlook = "\r\n\r\nFrom: Rui Costa\r\nSent: Monday\r\nSubject: Asthma\r\n\r\nMy asthma"
	const signed = "\r\n\r\n____\r\nDe : Rui Costa <rui@acme.test>\r\nEnvoyé : lundi\r\nObjet : Asthma\r\n\r\nMy asthma\r\nRui\r\n\r\n"
	for i, m := range []struct{ from, cites, subject, text, wantSubject, wantText, wantCase string }{
		{eva, "<r1@acme.test>", "Re: Asthma", "Top" + quote, "Top", "Top", continued},
		{bo, "<r1@acme.test>", "Re: Asthma", "Above" + quote + "Below", "Above Below", "Above\n\nBelow", continued},
		{eva, "<e1@acme.test> <r1@acme.test>", "For Rui Costa", "Ask Rui Costa" + quote, "For …", "Ask (erased)", continued},
		{bo, "<r1@acme.test>", "Re: Asthma", "Unmarked" + outlook, "Unmarked", "Unmarked", continued},
		{bo, "<r1@acme.test>", "Re: Asthma", "Signed" + signed + "My answer", "Signed My answer", "Signed\n\nMy answer", continued},
		{eva, "<e2@acme.test> <r2@acme.test>", "Re: Invoice", "Mine" + quote, "Re: Invoice", "Mine", "Invoice"},
		{"x@other.test", "<r1@acme.test>", "Re: Asthma", "No quote", "No quote", "No quote", "No quote"},
	} {
		id := fmt.Sprintf("%d@acme.test", i)
		e.appendAt("INBOX", time.Time{}, "From: "+m.from, "Cc: Rui Costa <"+rui+">", "Message-ID: <"+id+">", "References: "+m.cites,
			"Subject: "+m.subject, "Content-Type: text/plain; charset=utf-8", "", m.text)
		got := e.one("activity", fmt.Sprintf("message_id == %q && case.subject == %q", id, m.wantCase))
		if got.Text("subject") != m.wantSubject || got.Text("body") != m.wantText || got.Text("copies") != "" {
			t.Errorf("got %s, want %q with the text %q and no Cc", got.Fields, m.wantSubject, m.wantText)
		}
	}
	e.WantCount(t, "case", `status != "closed"`, 3)
	e.WantColumn(t, "case", `status != "closed" && description != null`, "description", "Text", "No quote")
	e.WantCount(t, "held_email", `reason == "incomplete"`, 1) // the quote without a signature
	if cut := e.one("activity", `subject == "Unmarked"`); !strings.Contains(cut.Text("delivery_note"), "may be missing") {
		t.Errorf("got %s, want a warning of missing answers", cut.Fields)
	}
}

func TestEmail_RequiredFieldOfCasesDoesNotStopAnErasure(t *testing.T) {
	for _, c := range []struct {
		kind, value, wantReason string
		wantOpen                int
	}{
		{"choice", "hardware", "moves their emails", 1},
		{"text", "Wheelchair", "moves their emails", 1},
		{"date", "1980-05-17", "closes it", 0},
	} {
		t.Run(c.kind, func(t *testing.T) {
			e := newEmailTest(t, "")
			const eva = "eva@acme.test"
			e.Create(t, "contact", api.Fields{"last_name": "Lima", "email": eva, "account": e.account})
			e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
			e.deliver(heldBox, "rui@acme.test", "Asthma", "Message-ID: <r1@acme.test>", "Cc: "+eva)
			e.deliver(heldBox, eva, "Re: Asthma", "Message-ID: <e1@acme.test>", "References: <r1@acme.test>")
			e.awaitSync(heldBox, 2, 0, 0)
			define := func(members string) {
				var spec schemadiff.Spec
				must(t, json.Unmarshal([]byte(`{"entities": [{"name": "case", "fields": [{"name": "detail", `+members+`}]}]}`), &spec))
				e.wantCode("")(e.Client.Schema().Apply(t.Context(), spec, false))
			}
			define(fmt.Sprintf(`"kind": %q`, c.kind))
			e.Patch(t, "case", e.one("case", "").ID, api.Fields{"detail": c.value})
			define(`"required": true`)

			preview, err := e.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + e.contact}, Preview: true})
			if must(t, err); len(preview.Blockers) != 1 || !strings.Contains(preview.Blockers[0].Reason, c.wantReason) {
				t.Errorf("got the blockers %+v, want one that says %q", preview.Blockers, c.wantReason)
			}
			e.eraseContact()
			e.WantCount(t, "case", `status != "closed"`, c.wantOpen)
			e.WantColumn(t, "activity", `direction == "in"`, "sender", eva)
			if c.kind == "text" {
				e.WantColumn(t, "case", `status != "closed"`, "detail", crm.ErasedText)
			}
		})
	}
}

func TestEmail_AnswerToAnErasedMentionKeepsHarmlessQuotes(t *testing.T) {
	e := newEmailTest(t, "")
	const eva, quote = "eva@acme.test", "Yes\n\nOn 2 Jan 2027, Eva wrote:\n> "
	const outlook = "See below\n\nFrom: Eva\nSent: Monday\nSubject: Copied\nCc: "
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	e.Create(t, "contact", api.Fields{"last_name": "Lima", "email": eva, "account": e.account})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, eva, "Copied", "Message-ID: <copied@acme.test>", "Cc: rui@acme.test")
	e.appendAt("INBOX", time.Time{}, "From: "+eva, "Subject: Named", "Message-ID: <named@acme.test>", "", "Please pay. Ask Rui Costa.")
	e.awaitSync(heldBox, 2, 0, 0)
	e.eraseContact()
	for i, m := range []struct{ cites, text, want string }{
		{"copied", "We need\n> 100 units", "We need\n> 100 units"},
		{"named", quote + "Please pay.", quote + "Please pay."},
		{"named", quote + "Please pay. Ask Rui Costa.", "Yes"},
		{"named", quote + "Ask Rui", "Yes"},
		{"named", "Rui Costa needs\n> 100 units", "(erased) needs"},
		{"copied", outlook + "Rui Costa\n\nWhich one? The red one", outlook + "(erased)\n\nWhich one? The red one"},
		{"copied", "Yes\n\nRui Costa wrote:\n> My asthma", "Yes"},
	} {
		id := fmt.Sprintf("%d@acme.test", i)
		e.appendAt("INBOX", time.Time{}, "From: "+eva, "Cc: rui@acme.test", "Message-ID: <"+id+">", "References: <"+m.cites+"@acme.test>",
			fmt.Sprint("Subject: Reply ", i), "Content-Type: multipart/alternative; boundary=b", "", "--b", "", m.text,
			"--b", "Content-Type: text/html", "", "<p><b>Yes</b></p>", "--b--")
		got := e.one("activity", fmt.Sprintf("message_id == %q", id))
		lastLine := m.text[strings.LastIndex(m.text, "\n"):]
		if hasHTML := got.Text("html") != ""; got.Text("body") != m.want || hasHTML != strings.Contains(m.want, lastLine) || got.Text("copies") != "" {
			t.Errorf("got %s, want the text %q, no Cc, and HTML only if the quote is kept", got.Fields, m.want)
		}
	}
	if cut := e.one("activity", `subject == "Reply 4"`); !strings.Contains(cut.Text("delivery_note"), "may be missing") {
		t.Errorf("got %s, want a warning of missing answers", cut.Fields)
	}
}

func TestEmail_AnswerToAnErasedEmailOfOursLosesItsQuote(t *testing.T) {
	e := newEmailTest(t, "")
	const maker = "rma@maker.test"
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, "rui@acme.test", "Leak")
	e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: e.one("case", "").ID}, maker), "sent", "")
	cites := "In-Reply-To: <" + e.mail.CaughtFor(maker)[0].Parse().ID + ">"
	e.eraseContact()
	e.appendAt("INBOX", time.Time{}, "From: "+maker, "Subject: Parts", cites, "", "Come quickly\r\n\r\nOn 2 Jan 2027, Rui wrote:\r\n> My asthma")
	e.one("case", `subject == "Parts" && description == "Come quickly" && status == "new"`)
	e.WantColumn(t, "activity", fmt.Sprintf("sender == %q", maker), "body", "Come quickly")
}

func TestEmail_ErasedPersonIsRecognizedByAddress(t *testing.T) {
	e := newEmailTest(t, "")
	const rui, bo = "rui@acme.test", "bo@bolt.test"
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.eraseContact()

	e.appendAt("INBOX", time.Time{}, "From: "+bo, "Subject: TR: Asthma", "", "Clean my panels too.", "",
		"De : Rui Costa <"+rui+">", "Date : lundi", "Objet : Asthma", "", "My asthma is worse.", "Rui", "", "Call me.")
	const want = "Clean my panels too.\n\nDe : (erased) <(erased)>\nDate : lundi\nObjet : (erased)\n\n(erased)\n\nCall me."
	if got := e.one("activity", fmt.Sprintf("sender == %q", bo)); got.Text("body") != want {
		t.Errorf("got %s, want the text %q", got.Fields, want)
	}
	if got := fmt.Sprintf("%s", e.one("case", "").Fields); strings.Contains(got, "sthma") || strings.Contains(got, "Costa") {
		t.Errorf("got the case %s, want it without the erased person's subject and name", got)
	}

	// After a restore, a mailbox fetches email from before the erasure. Later email is a new request.
	e.appendAt("INBOX", e.App().Now().Add(-time.Hour), "From: "+rui, "Subject: Before", "", "Text")
	e.appendAt("INBOX", e.App().Now().Add(time.Second), "From: "+rui, "Subject: After", "", "Text")
	e.one("held_email", `reason == "deleted" && sender == null`)
	e.one("activity", `subject == "After"`)
	e.WantCount(t, "activity", `subject == "Before"`, 0)
}

func TestEmail_ForwardOfAnErasedEmailKeepsItsOwnFiles(t *testing.T) {
	e := newEmailTest(t, "")
	const rui = "Rui Costa <rui@acme.test>"
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.eraseContact()
	part := func(kind, name string) string {
		return "--b\r\nContent-Type: " + kind + "\r\nContent-Disposition: attachment; filename=" + name + "\r\n"
	}
	e.appendAt("INBOX", time.Time{}, "From: bo@bolt.test", "Subject: TR: Asthma", "Content-Type: multipart/mixed; boundary=b", "",
		"--b", "", "Our order", "", "De : "+rui, "Date : lundi", "Objet : Asthma", "", "My asthma is worse.", "", "Call me.",
		part("application/pdf", "order.pdf"), "Signed",
		part("message/rfc822", "original.eml"), "From: "+rui, "Subject: Asthma", "", "My asthma is worse.",
		part("message/rfc822", "answer.eml"), "From: bo@bolt.test", "To: "+rui, "Subject: Pool", "", "Get well.",
		"--b--")
	entry := e.one("held_email", `reason == "incomplete"`)
	held := entry.Text("description")
	if !strings.Contains(held, "text in or below") || !strings.Contains(held, "attachments") {
		t.Errorf("got %q, want to learn that text and attachments were left out", held)
	}
	e.WantColumn(t, "file", "", "name", "order.pdf")
	e.WantColumn(t, "case", "", "subject", "Our order")
	got := e.one("activity", `sender == "bo@bolt.test"`)
	if !strings.Contains(got.Text("delivery_note"), "(answer.eml)") || strings.Contains(got.Text("body"), "sthma") {
		t.Errorf("got %s, want a note that names answer.eml, and no quote", got.Fields)
	}
}

func TestEmail_ForwardDoesNotBringBackAnErasedFile(t *testing.T) {
	e := newEmailTest(t, "")
	const rui, bo = "Rui Costa <rui@acme.test>", "bo@bolt.test"
	const forward = "See below\r\n\r\nFrom: " + rui + "\r\nSent: Monday\r\nSubject: Asthma\r\n\r\nMy asthma\r\nRui"
	part := func(kind, name, content string) string {
		return "--b\r\nContent-Type: " + kind + "\r\nContent-Disposition: attachment; filename=\"" + name + "\"\r\n\r\n" + content + "\r\n"
	}
	pdf := func(name string) string { return part("application/pdf", name+".pdf", "%PDF "+name) }
	// Each email also has a file of its own, which comes last.
	deliver := func(folder, id, from, cites, text, parts string) {
		e.appendAt(folder, e.App().Now().Add(time.Second), "From: "+from, "Subject: "+id, "Message-ID: <"+id+">", "References: "+cites,
			"Content-Type: multipart/mixed; boundary=b", "", "--b", "", text, parts+pdf(id)+"--b--")
	}
	want := func(id string, wantNote bool, files ...string) {
		t.Helper()
		email := e.one("activity", fmt.Sprintf("message_id == %q", id))
		e.one("file", fmt.Sprintf(`name == "%s.pdf" && sha256 != null`, id))
		e.WantColumn(t, "file", fmt.Sprintf("record == %q", email.ID), "name", append(files, id+".pdf")...)
		if note := email.Text("delivery_note"); strings.Contains(note, "an erasure deleted") != wantNote || strings.Contains(note, ".pdf") {
			t.Errorf("%s: got the note %q, want no file name, and a mention of erased files: %v", id, note, wantNote)
		}
	}
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	deliver("INBOX", "first@x", rui, "", "My asthma", pdf("certificate")+pdf("prices"))
	deliver("Junk", "held@x", bo, "", forward, pdf("certificate"))
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	want("first@x", false, "certificate.pdf", "prices.pdf")
	e.one("held_email", `reason == "junk"`)
	e.eraseContact()

	e.acceptHeld(e.Client, `reason == "junk"`, "stored")
	want("held@x", true)
	original := "From: " + rui + "\r\nSubject: Asthma\r\n\r\nMy asthma"
	for _, m := range []struct {
		id, cites, text, parts string
		wantNote               bool
		wantFiles              []string
	}{
		{"inline@x", "", forward, pdf("certificate"), true, nil},
		{"renamed@x", "", forward, part("application/pdf", "scan.pdf", "%PDF certificate"), true, nil},
		{"reply@x", "<first@x>", "Yes\r\n\r\n> My asthma", pdf("certificate"), true, nil},
		{"attached@x", "", "See this", part("message/rfc822", "a.eml", original) + pdf("certificate"), true, nil},
		{"untyped@x", "", "See this", part("application/octet-stream", "a.eml", original), false, nil},
		{"nested@x", "", "See this", part("message/rfc822", "a.eml", "From: "+bo+"\r\n\r\n"+forward), false, nil},
		{"own@x", "", forward, "", false, nil},
		{"unrelated@x", "", "Are these current?", pdf("prices"), false, []string{"prices.pdf"}},
	} {
		deliver("INBOX", m.id, m.id+".test", m.cites, m.text, m.parts) // one sender would exceed the limit of cases
		want(m.id, m.wantNote, m.wantFiles...)
	}

	// A restore erases files by their IDs, and may do so twice.
	list := "file:" + e.one("file", `name == "own@x.pdf"`).ID
	e.wantCode("")(privacy.EraseAgain(t.Context(), e.App(), []string{list, list}, nil))
	deliver("INBOX", "restored@x", "cy@cog.test", "", forward, pdf("own@x"))
	want("restored@x", true)

	deliver("INBOX", "returned@x", rui, "<first@x>", "Here it is again", pdf("certificate"))
	want("returned@x", false, "certificate.pdf")
}

func TestEmail_FileBelongsToWhoeverSentItFirst(t *testing.T) {
	e := newEmailTest(t, "")
	const rui, bo = "Rui Costa <rui@acme.test>", "bo@bolt.test"
	const unsigned = "See below\r\n\r\nFrom: " + rui + "\r\nSent: Monday\r\nSubject: Asthma\r\n\r\nMy asthma"
	const forward = unsigned + "\r\nRui"
	deliver := func(day int, id, from, cites, text string, files ...string) {
		lines := []string{"From: " + from, "Subject: " + id, "Message-ID: <" + id + "@x>", "References: " + cites,
			fmt.Sprintf("Date: %d Jan 2020 10:00:00 +0000", day), "Content-Type: multipart/mixed; boundary=b", "", "--b", "", text}
		for _, name := range files {
			lines = append(lines, "--b", "Content-Type: application/pdf", "Content-Disposition: attachment; filename="+name, "", "%PDF-"+name)
		}
		e.appendAt("INBOX", time.Time{}, append(lines, "--b--")...)
	}
	email := func(id string) api.Record { return e.one("activity", fmt.Sprintf(`message_id == "%s@x"`, id)) }
	want := func(id, note string, files ...string) {
		t.Helper()
		r := email(id)
		e.WantColumn(t, "file", fmt.Sprintf("record == %q", r.ID), "name", files...)
		if got := r.Text("delivery_note"); got != note {
			t.Errorf("%s: got the note %q, want %q", id, got, note)
		}
	}
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	deliver(3, "forward", bo, "", forward, "certificate", "plan") // folders are not read in the order of their dates
	deliver(2, "own", rui, "", "My asthma", "certificate", "plan", "logo")
	deliver(1, "first", bo, "", "My plan", "plan")
	deliver(4, "unrelated", bo, "", "Our logo", "logo")
	deliver(5, "excluded", bo, "", unsigned+"\r\n\r\nCall me", "logo")
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.awaitSync(heldBox, 5, 0, 0)

	excluded := "file:" + e.one("file", fmt.Sprintf("record == %q", email("excluded").ID)).ID
	in := api.ErasureRequest{Records: []string{"contact:" + e.contact}, Reason: "request", Force: true, Exclude: []string{excluded}}
	result, err := e.Client.Privacy().Erase(t.Context(), in)
	must(t, err)
	copies := slices.DeleteFunc(result.Records, func(r api.ErasureOutcome) bool { return !strings.Contains(r.Reason, "copy") })
	if len(copies) != 1 || copies[0].Title != "certificate" || copies[0].Outcome != "erased" {
		t.Errorf("got the copies %+v, want the erased certificate", copies)
	}
	deliver(6, "later", bo, "", forward, "certificate", "plan")
	deliver(7, "unquoted", bo, "<own@x>", "Here they are", "certificate", "plan")
	deliver(8, "plain", bo, "<own@x>", "Only the plan", "plan")
	const quoteNote, filesNote = "It quotes an erased email. The quote is only on the mail server.", "Files that an erasure deleted were left out."
	email("plain")
	for _, resync := range []bool{false, true} {
		if resync {
			e.wantCode("")(e.Client.Mailboxes().Resync(t.Context(), heldBox))
			e.awaitSync(heldBox, 7, 0, 1)
		}
		e.one("file", fmt.Sprintf("record == %q && sha256 != null", email("plain").ID))
		want("forward", "", "plan")
		want("first", "", "plan")
		want("unrelated", "", "logo")
		want("excluded", "", "logo")
		want("later", quoteNote+" "+filesNote, "plan")
		want("unquoted", filesNote, "plan")
		want("plain", "", "plan")
		e.WantCount(t, "held_email", `reason == "incomplete"`, 0)
	}

	// The rule is the same if a restore erases a file by its ID.
	list := "file:" + e.one("file", fmt.Sprintf("record == %q", email("plain").ID)).ID
	e.wantCode("")(privacy.EraseAgain(t.Context(), e.App(), []string{list}, nil))
	deliver(9, "restored", bo, "", forward, "plan")
	e.awaitSync(heldBox, 8, 0, 1)
	want("restored", quoteNote, "plan")
}

func TestEmail_ErasureReachesTheEndOfAClippedCopy(t *testing.T) {
	e := newEmailTest(t, "")
	const rui = "From: Rui Costa <rui@acme.test>"
	text := "Hello,\r\n\r\n" + strings.Repeat("Bronchoconstriction ", 300) + "\r\n\r\nRui"
	forward := rui + "\r\nDate: Monday\r\nSubject: Pool\r\n\r\n" + text
	e.Patch(t, "contact", e.contact, api.Fields{"first_name": "Rui"})
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	e.appendAt("INBOX", time.Time{}, rui, "Subject: Pool", "", text)
	e.appendAt("Junk", time.Time{}, "From: bo@bolt.test", "Subject: In a word", "", "See below", "", "--- Forwarded message ---", forward)
	intro := strings.Repeat("x", catalog.MaxPreview-len("\nFrom: Rui Cos"))
	e.appendAt("Junk", time.Time{}, "From: bo@bolt.test", "Subject: In a name", "", intro, forward)
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.awaitSync(heldBox, 1, 0, 2)
	e.acceptHeld(e.Client, `subject == "In a word"`, "stored")
	e.eraseContact()

	const want = "See below\n\n--- Forwarded message ---\nFrom: (erased) <(erased)>\nDate: Monday\nSubject: (erased)\n\n(erased)"
	e.WantColumn(t, "held_email", `sender == "bo@bolt.test"`, "preview", want, intro)
	e.WantColumn(t, "case", `subject == "In a word"`, "description", want)
}

func TestEmail_LongSubjectIsKeptAboveTheBody(t *testing.T) {
	e := newEmailTest(t, "")
	subject := strings.Repeat("parts ", 50) + "and cancel order 4711"
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, "rui@acme.test", subject)
	e.awaitSync(heldBox, 1, 0, 0)
	e.WantColumn(t, "activity", "", "body", subject+"\n\nText")
	e.WantColumn(t, "case", "", "description", subject+"\n\nText")
}

func TestEmail_ColleagueOfTheCustomerJoinsTheCase(t *testing.T) {
	e := newEmailTest(t, "")
	e.Create(t, "contact", api.Fields{"last_name": "Lima", "email": "eva@acme.test", "account": e.account})
	e.Create(t, "contact", api.Fields{"last_name": "Roy", "email": "bo@bolt.test", "account": e.Create(t, "account", api.Fields{"name": "Bolt"})})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.deliver(heldBox, "rui@acme.test", "Leak", "Message-ID: <1@acme.test>")
	e.deliver(heldBox, "eva@acme.test", "Colleague", "References: <1@acme.test>")
	e.deliver(heldBox, "bo@bolt.test", "Outsider", "References: <1@acme.test>")
	e.awaitSync(heldBox, 3, 0, 0)
	e.WantColumn(t, "case", "", "subject", "Leak", "Outsider")
}
