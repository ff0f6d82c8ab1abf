package channel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const ownGroup = "List-Id: <help.example.com>\r\nPrecedence: list"

// wantReplyToAll checks the recipients of a reply to all, and returns that reply.
func (e *emailTest) wantReplyToAll(entity, id string, want ...string) api.NewEmail {
	e.t.Helper()
	var d api.EmailDraft
	must(e.t, e.sales.Do(e.t.Context(), "GET", "/api/v1/emails/compose?reply_all=true&entity="+entity+"&record="+id, nil, &d))
	if got := slices.Concat(d.To, d.Cc); !slices.EqualFunc(got, want, strings.EqualFold) {
		e.t.Errorf("%s: got a reply to %q, want %q", d.Subject, got, want)
	}
	return d.NewEmail
}

func (e *emailTest) askForFeedbackAfter(offset string) {
	templates, err := e.Client.Workflows().Templates(e.t.Context())
	must(e.t, err)
	for _, d := range templates {
		if d.Name == "ask-for-feedback" {
			d.Trigger.Offset = offset
			e.wantCode("")(e.Client.Workflows().Save(e.t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &d}}))
		}
	}
}

func TestCustomer_GetsTheReplyAndTheRatingRequest(t *testing.T) {
	e := newEmailTest(t, "")
	const maker = "rma@maker.test"
	e.askForFeedbackAfter("-1m")
	e.Create(t, "lead", api.Fields{"last_name": "Lima", "email": "lead@b.test"})
	e.Patch(t, "account", e.account, api.Fields{"email": "office@acme.test"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	for customer, message := range map[string]string{
		"rui@acme.test":    "From: rui@acme.test",
		"lead@b.test":      "From: lead@b.test",
		"office@acme.test": "From: office@acme.test",
		"new@b.test":       "From: new@b.test",
		"form@b.test":      "From: noreply@example.com\r\nReply-To: form@b.test",
		"inline@b.test":    "From: ana@example.com\r\n\r\nA rude one\r\n\r\nVon: Kim <inline@b.test>\r\nBetreff: Leak",
		"attached@b.test":  "From: ana@example.com\r\nContent-Type: message/rfc822\r\n\r\nFrom: attached@b.test",
	} {
		e.appendAt("INBOX", time.Time{}, "Subject: Fwd: "+customer, message, "", "It leaks")
		c := e.one("case", fmt.Sprintf(`subject == "Fwd: %s" && description == "It leaks"`, customer))
		inCase := fmt.Sprintf("case == %q && ", c.ID)
		e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: c.ID}, maker), "sent", "")
		e.deliver(heldBox, maker, "Ticket 78 ["+c.Text("number")+"]")
		e.wantReplyToAll("activity", e.one("activity", inCase+`direction == "in" && third_party == true`).ID, maker)
		e.WantCount(t, "case", "responded_at == null", 1)

		e.wantReplyToAll("case", c.ID, customer)
		e.send(e.wantReplyToAll("activity", e.one("activity", inCase+"third_party == null").ID, customer), customer)
		e.WantCount(t, "case", "responded_at == null", 0)
		e.Patch(t, "case", c.ID, api.Fields{"status": "closed"})
		rating := e.one("activity", inCase+`automatic == "generated" && delivery == "sent"`)
		if to := rating.Text("recipients"); !strings.EqualFold(to, customer) {
			t.Errorf("asked %s for a rating, want %s", to, customer)
		}
	}
}

func TestCustomer_PortalRequestIsForwardedWithItsFiles(t *testing.T) {
	e := newEmailTest(t, "")
	e.wantCode("")(e.Client.Customers().Invite(t.Context(), e.contact))
	rui := newCaseVisitor(t, e.Node).signIn(e.awaitCaughtText("#link=").Parse().Text)
	rui.portal("POST", "case", `{"subject":"Leak","description":"It drips"}`, 201)
	id := e.one("case", "").ID
	rui.reply(id, "Model 7")
	rui.portal("PUT", "case/"+id+"/attachments?name=b.txt", "log", 200)
	attachInternalFile(t, e.Node, "case", id)
	_, e.sales = e.user("ben@example.com", "service")
	e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: id, Forward: true}, "rma@maker.test"), "sent", "")
	m := e.awaitCaughtText("It drips").Parse()
	if !strings.Contains(m.Text, "Model 7") || len(m.Attachments) != 1 || string(m.Attachments[0].Data) != "log" {
		t.Errorf("got %+v, want the customer's texts and file", m)
	}
	e.WantCount(t, "case", "responded_at == null", 1)
	e.Patch(t, "case", id, api.Fields{"requester_email": "home@rui.test"})
	e.send(api.NewEmail{Entity: "case", Record: id, Text: "Fixed"}, "home@rui.test")
	rui.wantConversation(id, "company: Fixed", "customer: It drips", "customer: Model 7", "customer: [log]")
}

func TestCustomer_WritesToTwoMailboxes(t *testing.T) {
	e := newEmailTest(t, "")
	const warranty, common = "warranty@example.com", "To: help@example.com, warranty@example.com\r\nMessage-ID: <1@b.test>\r\n\r\nText"
	for _, address := range []string{heldBox, warranty} {
		e.connect(e.Client, api.MailboxSettings{Address: address, Kind: "support"})
		e.awaitSync(address, 0, 0, 0)
	}
	const viaGroup = ownGroup + "\r\nFrom: help@example.com\r\nX-Original-From: bo@b.test\r\nReply-To: bo@b.test\r\n"
	must(t, e.mail.Deliver(heldBox, []byte(viaGroup+"Subject: [Help] Leak\r\n"+common+"\r\nFooter")))
	must(t, e.mail.Deliver(warranty, []byte("From: bo@b.test\r\nSubject: Leak\r\n"+common)))
	for _, subject := range []string{"Leak", "[Help] Leak"} {
		e.wantReplyToAll("activity", e.one("activity", fmt.Sprintf("subject == %q && case != null", subject)).ID, "bo@b.test")
	}
	e.WantCount(t, "case", "", 1)

	e.awaitDelivery(e.send(api.NewEmail{Entity: "case", Record: e.one("case", "").ID}, "bo@b.test"), "sent", "")
	id := e.mail.CaughtFor("bo@b.test")[0].Parse().ID
	e.deliver(heldBox, "home@bo.test", "Encoded", "In-Reply-To: =?utf-8?q?=3C"+id[:40]+"?=\r\n =?utf-8?q?"+id[40:]+"=3E?=")
	e.wantReplyToAll("activity", e.one("activity", `subject == "Encoded"`).ID, "home@bo.test", "bo@b.test")
}

func TestCustomer_IsAcknowledgedBehindOurGroup(t *testing.T) {
	e := newEmailTest(t, "")
	e.Create(t, "message_template", api.Fields{"name": "Thanks", "body": "<p>Thanks</p>"})
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support", Acknowledge: "Thanks"})
	e.deliver(heldBox, heldBox, "Rewritten", ownGroup, "X-Original-From: a@b.test", "Reply-To: victim@b.test")
	e.deliver(heldBox, "b@b.test", "Kept", ownGroup)
	e.deliver(heldBox, heldBox, "Unchecked", ownGroup, "Reply-To: victim@b.test")
	e.deliver(heldBox, heldBox, "Forged", ownGroup, "X-Original-From: victim@b.test", "X-Original-"+failedDMARC)
	e.deliver(heldBox, heldBox, "Unattended", ownGroup, "X-Original-From: noreply@b.test")
	e.deliver(heldBox, "c@b.test", "Program", ownGroup, "Auto-Submitted: auto-generated")
	e.deliver(heldBox, "d@b.test", "Foreign", "List-Id: <all.other.test>")
	e.awaitSync(heldBox, 7, 0, 0)
	e.WantColumn(t, "activity", `direction == "out"`, "recipients", "a@b.test", "b@b.test")
	e.WantColumn(t, "activity", `automatic == "bulk"`, "subject", "Program", "Foreign")
}

func TestCustomer_OldRequestIsOpenOnlyIfItAwaitsAnAnswer(t *testing.T) {
	e := newEmailTest(t, "")
	e.askForFeedbackAfter("-1m")
	for subject, days := range map[string][]int{ // negative for an answer
		"Stale": {400}, "Answered": {5, -4}, "Waiting": {5}, "Again": {5, -4, 3}, "Revived": {400, -399, 2},
	} {
		for i, age := range days {
			folder, from := "INBOX", "From: rui@acme.test"
			if age < 0 {
				folder, from, age = "Sent", "From: "+heldBox+"\r\nCc: rui@acme.test", -age
			}
			ids := fmt.Sprintf("Message-ID: <%d@%s>\r\nReferences: <0@%[2]s>", i, subject)
			e.appendAt(folder, time.Now().AddDate(0, 0, -age), from, ids, "Subject: "+subject, "", "Text")
		}
	}
	e.appendAt("INBOX", time.Now().AddDate(-1, 0, 0), "From: a@b.test", "Subject: Auto reply: away", "", "Text")
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.awaitSync(heldBox, 11, 0, 0)
	e.WantColumn(t, "case", `status == "closed"`, "subject", "Stale", "Answered")
	e.WantColumn(t, "case", `closed_at == null`, "subject", "Waiting", "Again", "Revived")
	e.WantColumn(t, "held_email", "", "status", "dismissed")
	e.Create(t, "case", api.Fields{"subject": "New", "requester_email": "new@b.test", "status": "closed"})
	e.one("activity", `recipients == "new@b.test" && delivery == "sent"`)
	e.WantCount(t, "activity", `automatic == "generated"`, 1)
}

func TestMailbox_CountsAddUp(t *testing.T) {
	e := newEmailTest(t, "")
	must(t, e.mail.Account(heldBox).Create("Junk", nil))
	e.connect(e.Client, api.MailboxSettings{Address: heldBox, Kind: "support"})
	e.awaitDelivery(e.send(api.NewEmail{From: heldBox}, "rui@acme.test"), "sent", "")
	e.AwaitQueuedJobs(t, "sent_copy", api.QueuedWaiting, 0)
	e.appendAt("Junk", time.Time{}, "From: a@b.test", "", "Not spam")
	e.receive(mailserver.Draft{From: "b@b.test", To: heldBox, Subject: "Auto reply: away", Text: "x"})
	servertest.Eventually(t, func() error {
		boxes, err := e.Client.Mailboxes().List(t.Context())
		must(t, err)
		if s := boxes[0].Status; s.Stored != 1 || s.Sent != 1 || s.Held != 1 || s.Removed != 0 || s.ToReview != 2 || len(s.Folders) != 3 {
			return fmt.Errorf("got %+v, want one message in each of three folders, and two to review", s)
		}
		return nil
	})
	e.WantColumn(t, "held_email", `reason == "junk"`, "preview", "Not spam")
}

func TestCustomer_HearsFromOneMailbox(t *testing.T) {
	e := newEmailTest(t, "")
	const warranty = "warranty@example.com"
	for _, address := range []string{heldBox, warranty} {
		e.connect(e.Client, api.MailboxSettings{Address: address, Kind: "support"})
		e.awaitSync(address, 0, 0, 0)
	}
	e.ApplyWorkflow(t, `{name: tell, entity: case, trigger: {type: changed, fields: [subject]},
 steps: [{type: email, to: [contact], subject: News, body: Repaired}]}`)
	e.deliver(warranty, "rui@acme.test", "Leak", "Message-ID: <1@acme.test>")
	id := e.one("case", "").ID
	e.deliver(heldBox, "rui@acme.test", "More", "References: <1@acme.test>")
	for entity, record := range map[string]string{"case": id, "activity": e.one("activity", `subject == "More"`).ID} {
		if draft, err := e.Client.Emails().Compose(t.Context(), entity, record, ""); err != nil || draft.From != warranty {
			t.Errorf("%s: got %+v, %v, want an email from %s", entity, draft, err, warranty)
		}
	}
	e.Patch(t, "case", id, api.Fields{"subject": "Done"})
	if from := e.awaitCaughtText("Repaired").Parse().From.Address; from != warranty {
		t.Errorf("the workflow wrote from %s, want %s", from, warranty)
	}
}
