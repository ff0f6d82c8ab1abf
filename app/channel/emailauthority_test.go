package channel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const failedDMARC = "Authentication-Results: mx.example.com; dmarc=fail"

func (e *emailTest) createAs(cl *client.Client, entity string, fields api.Fields) string {
	e.t.Helper()
	created, err := cl.Records().Create(e.t.Context(), entity, fields, 0)
	must(e.t, err)
	return created.Item.ID
}

func (e *emailTest) deliver(to, from, subject string, headers ...string) {
	e.t.Helper()
	lines := append(headers, "From: "+from, "To: "+to, "Subject: "+subject, "", "Text")
	must(e.t, e.mail.Deliver(to, []byte(strings.Join(lines, "\r\n"))))
}

func TestEmail_OnlyParticipantsJoinACase(t *testing.T) {
	e := newEmailTest(t, "")
	const support, rui, cites = "help@example.com", "rui@acme.test", "References: <1@acme.test>"
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	e.deliver(support, rui, "Leak", "Message-ID: <1@acme.test>", "Cc: buyer@acme.test", "Reply-To: home@rui.test")
	c, first := e.one("case", ""), e.one("activity", "")
	sent := e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: first.ID, From: support}, rui), "sent", "")
	citesOurs := "References: <" + e.mail.CaughtFor(rui)[0].Parse().ID + ">"
	for i, test := range []struct {
		from              string
		headers           []string
		joins, attributed bool
	}{
		{rui, nil, true, true},
		{rui, []string{"Reply-To: home@rui.test"}, true, true},
		{"buyer@acme.test", []string{cites}, true, false},
		{"forwarded@other.test", []string{citesOurs}, true, false},
		{rui, []string{citesOurs, failedDMARC, "Cc: copied@evil.test"}, true, false},
		{"copied@evil.test", nil, false, false},
		{rui, []string{cites, failedDMARC}, false, false},
		{"rui@acmé.test", nil, false, false},
		{"home@rui.test", []string{cites}, false, false},
		{"a@evil.test", []string{"Reply-To: " + rui, "Sender: " + rui, "Cc: " + rui}, false, false},
		{`"rui@acme.test" <b@evil.test>`, []string{cites}, false, false},
		{"c@evil.test", []string{fmt.Sprintf("References: <%s@example.com> <%[1]s.00@example.com>", sent.ID)}, false, false},
		{support, []string{cites, "Reply-To: " + rui}, false, false},
		{support, []string{cites, "Cc: d@evil.test"}, false, false},
		{"ana@example.com", []string{cites, failedDMARC, "To: " + rui}, false, false},
	} {
		subject := fmt.Sprintf("%d [%s]", i, c.Text("number"))
		e.deliver(support, test.from, subject, test.headers...)
		r := e.one("activity", fmt.Sprintf("subject == %q", subject))
		joins := r.Text("case") == c.ID || r.Text("thread") == first.Text("thread")
		if attributed := r.Text("contact") != ""; joins != test.joins || attributed != test.attributed {
			t.Errorf("%+v: joins: %v, attributed: %v", test, joins, attributed)
		}
		if m := e.awaitDelivery(r.ID, "", ""); m.AuthenticationFailed != slices.Contains(test.headers, failedDMARC) {
			t.Errorf("%+v: got %+v", test, m)
		}
	}
	e.WantColumn(t, "case", "contact != null", "subject", "Leak") // what the portal shows
	if reply, err := e.sales.Emails().Compose(t.Context(), "activity", first.ID, ""); !slices.Equal(reply.To, []string{rui}) {
		t.Errorf("got a reply to %v, %v, want the sender", reply.To, err)
	}
}

func TestEmail_OnlyItsOwnerSharesAMailbox(t *testing.T) {
	e := newEmailTest(t, "")
	const ana = "ana@example.com"
	ctx := t.Context()
	_, colleague := e.user("bea@example.com", "manager")
	lead := func(cl *client.Client, address string) string {
		return e.createAs(cl, "lead", api.Fields{"last_name": address, "email": address, "owner": e.salesID})
	}
	lead(colleague, "created@bank.test")
	e.wantCode("")(colleague.Records().Patch(ctx, "lead", lead(e.sales, "old@b.test"), "", api.Fields{"email": "edited@bank.test"}, 0))
	e.createAs(colleague, "activity", api.Fields{"kind": "email", "at": "2026-01-05T10:00:00Z", "contact": e.contact,
		"owner": e.salesID, "mailbox": ana, "delivery": "sent", "message_id": "1@bank.test", "recipients": "thread@bank.test"})
	sent := e.awaitDelivery(e.send(api.NewEmail{Entity: "lead", Record: lead(colleague, "emailed@b.test")}, "emailed@b.test"), "sent", "")
	altered := e.awaitDelivery(e.send(api.NewEmail{}, "rui@acme.test"), "sent", "")
	e.wantCode("")(colleague.Records().Patch(ctx, "activity", altered.ID, "", api.Fields{"message_id": "2@bank.test"}, 0))

	e.deliver(ana, "created@bank.test", "Private", "Cc: rui@acme.test")
	e.deliver(ana, "edited@bank.test", "Private")
	e.deliver(ana, "thread@bank.test", "Private", "References: <1@bank.test>")
	e.deliver(ana, "thread@bank.test", "Private", "References: <2@bank.test>")
	e.deliver(ana, "rui@acme.test", "Entered")
	e.deliver(ana, "emailed@b.test", "Emailed")
	e.deliver(ana, "emailed@b.test", "Reply", "References: <"+e.mail.CaughtFor(sent.To)[0].Parse().ID+">")
	box := e.connect(e.sales, api.MailboxSettings{Address: ana})
	e.awaitSync(ana, 1, 6, 0)
	e.WantColumn(t, "activity", `direction == "in"`, "subject", "Reply")

	box.Visibility = "full"
	e.wantCode("")(e.sales.Mailboxes().Update(ctx, box))
	e.wantCode(crm.CodeForbidden)(e.Client.Mailboxes().Resync(ctx, ana))
	e.wantCode("")(e.sales.Mailboxes().Resync(ctx, ana))
	e.awaitSync(ana, 3, 4, 0)
	e.WantColumn(t, "activity", `direction == "in"`, "subject", "Reply", "Entered", "Emailed")
}

func TestEmail_VisitorsOfARelayCannotJoinACase(t *testing.T) {
	e := newEmailTest(t, "")
	const support, relay, eva = "help@example.com", "site@example.com", "eva@new.test"
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	e.deliver(support, relay, "Leak", "Reply-To: "+eva)
	c, first := e.one("case", ""), e.one("activity", "")
	for entity, id := range map[string]string{"case": c.ID, "activity": first.ID} {
		if reply, err := e.sales.Emails().Compose(t.Context(), entity, id, ""); reply.ReplyTo != eva {
			t.Errorf("%s: got %+v, %v, want the choice of %s", entity, reply, err, eva)
		}
	}
	e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: first.ID, From: support}, eva), "sent", "")
	for i, test := range []struct{ from, replyTo string }{{relay, "kit@evil.test"}, {relay, eva}, {relay, relay}, {eva, eva}} {
		subject := fmt.Sprintf("%d [%s]", i, c.Text("number"))
		e.deliver(support, test.from, subject, "Reply-To: "+test.replyTo)
		r := e.one("activity", fmt.Sprintf("subject == %q", subject))
		if joins := r.Text("case") == c.ID; joins != (test.from == eva) {
			t.Errorf("%+v: joins: %v", test, joins)
		}
	}
}

func TestEmail_ConvertingAColleaguesLeadSharesNothing(t *testing.T) {
	e := newEmailTest(t, "")
	e.Patch(t, "account", e.account, api.Fields{"owner": e.salesID})
	const ana = "ana@example.com"
	_, colleague := e.user("bea@example.com", "manager")
	for _, test := range []struct {
		author           *client.Client
		address, contact string
	}{{colleague, "lawyer@law.test", api.NewRecord}, {e.sales, "own@b.test", api.NewRecord}, {colleague, "rui@acme.test", e.contact}} {
		lead := e.createAs(test.author, "lead", api.Fields{"last_name": test.address, "email": test.address, "owner": e.salesID})
		req := api.ConvertLeadRequest{Account: e.account, Contact: test.contact, NoOpportunity: true}
		e.wantCode("")(e.sales.Leads().Convert(t.Context(), lead, req, 0))
		e.deliver(ana, test.address, "Hello")
	}
	e.connect(e.sales, api.MailboxSettings{Address: ana, Visibility: "full"})
	e.awaitSync(ana, 2, 1, 0)
	e.WantColumn(t, "activity", `direction == "in"`, "sender", "own@b.test", "rui@acme.test")
}

func TestEmail_AuthorChangesAddress(t *testing.T) {
	e := newEmailTest(t, "")
	const ana = "ana@example.com"
	e.awaitDelivery(e.send(api.NewEmail{}, "buyer@acme.test"), "sent", "")
	draft := e.send(api.NewEmail{Draft: true}, "rui@acme.test")
	e.connect(e.sales, api.MailboxSettings{Address: ana, Visibility: "full"})
	e.awaitSync(ana, 0, 0, 0)
	e.Patch(t, "user", e.salesID, api.Fields{"email": "ana.new@example.com"})
	token, err := e.Client.Users().CreateToken(t.Context(), "user", e.salesID)
	must(t, err)
	renamed := &client.Client{BaseURL: e.Client.BaseURL, Token: token.Token}
	e.createAs(renamed, "lead", api.Fields{"last_name": "Later", "email": "later@b.test"})
	e.deliver(ana, "later@b.test", "Entered later")
	e.deliver(ana, "rui@acme.test", "Entered earlier")
	e.deliver(ana, "buyer@acme.test", "Reply", "References: <"+e.mail.CaughtFor("buyer@acme.test")[0].Parse().ID+">")
	e.awaitSync(ana, 3, 0, 0)
	e.wantCode("")(renamed.Records().Patch(t.Context(), "activity", draft, "", api.Fields{"subject": "Mine"}, 0))

	_, successor := e.user(ana, "sales")
	theirs := e.createAs(successor, "activity", api.Fields{"kind": "email", "at": "2026-01-05T10:00:00Z", "delivery": "draft",
		"contact": e.contact, "owner": e.salesID})
	e.wantCode(crm.CodeForbidden)(renamed.Records().Patch(t.Context(), "activity", theirs, "", api.Fields{"subject": "Mine"}, 0))
}

func TestEmail_EnteredOrEditedIsNotGenuine(t *testing.T) {
	e := newEmailTest(t, "")
	const support = "help@example.com"
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	e.deliver(support, "rui@acme.test", "Leak")
	c, first := e.one("case", `description != null`), e.one("activity", "")
	if m := e.awaitDelivery(first.ID, "", ""); m.EditedBy != "" {
		t.Errorf("a new email was edited by %q", m.EditedBy)
	}
	e.Patch(t, "activity", first.ID, api.Fields{"sender": "edited@evil.test", "body": "(removed)"})
	if e.awaitDelivery(first.ID, "", "").EditedBy == "" {
		t.Error("the edit is not reported")
	}
	e.WantColumn(t, "case", "", "description", "")
	e.Create(t, "activity", api.Fields{"kind": "email", "direction": "in", "subject": "Forged", "case": c.ID,
		"sender": "entered@evil.test", "copies": "copied@evil.test", "at": "2026-01-01T00:00:00Z"})
	for _, name := range []string{"edited", "entered", "copied"} {
		subject := fmt.Sprintf("%s [%s]", name, c.Text("number"))
		e.deliver(support, name+"@evil.test", subject)
		if r := e.one("activity", fmt.Sprintf("subject == %q", subject)); r.Text("case") == c.ID {
			t.Errorf("the %s address joined the case", name)
		}
	}
}
