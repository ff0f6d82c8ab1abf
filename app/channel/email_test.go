package channel_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// An emailTest is a master with a mail server, a sales user, and the contact rui@acme.test.
type emailTest struct {
	*servertest.Node
	t                *testing.T
	mail             *mailserver.Server
	sales            *client.Client
	elapsed          atomic.Int64 // nanoseconds on the node's clock, which otherwise stands still
	salesID          string
	account, contact string
}

// newEmailTest uses smtpAddr for sending, unless it is empty.
func newEmailTest(t *testing.T, smtpAddr string) *emailTest {
	if testing.Short() && t.Name() != "TestEmail_SupportMailbox" {
		t.Skip("waits for the job queue in real time")
	}
	t.Parallel()
	server, err := mailserver.Start()
	must(t, err)
	t.Cleanup(server.Close)
	e, start := &emailTest{t: t, mail: server}, time.Now()
	e.Node = servertest.NewMaster(t, func(s *config.Settings, env *config.Env) {
		s.EgressAllow, s.FileMB = []string{"127.0.0.1"}, 1
		env.Now = func() time.Time { return start.Add(time.Duration(e.elapsed.Load())) } // the limits per sender restart on the hour
	})
	e.SetMailServer(t, cmp.Or(smtpAddr, server.SMTPAddr), "crm@example.com")
	e.salesID, e.sales = e.user("ana@example.com", "sales")
	e.account = e.Create(t, "account", api.Fields{"name": "Acme"})
	e.contact = e.createAs(e.sales, "contact", api.Fields{"last_name": "Costa", "email": "Rui@acme.test", "account": e.account})
	return e
}

func (e *emailTest) user(address, role string) (string, *client.Client) {
	id := e.Create(e.t, "user", api.Fields{"email": address, "name": "Ana Alves", "roles": []string{role}})
	return id, e.ClientOf(e.t, id)
}

func (e *emailTest) connect(cl *client.Client, s api.MailboxSettings) api.MailboxInput {
	e.t.Helper()
	box, err := cl.Mailboxes().Create(e.t.Context(), api.MailboxInput{MailboxSettings: s, Connection: e.mail.Connection()})
	must(e.t, err)
	return api.MailboxInput{MailboxSettings: box.MailboxSettings, Connection: *box.Connection}
}

func (e *emailTest) receive(d mailserver.Draft) mailserver.Message {
	e.t.Helper()
	m, err := e.mail.Send(d)
	must(e.t, err)
	return m
}

func (e *emailTest) awaitSync(address string, stored, skipped, held int) {
	e.t.Helper()
	servertest.Eventually(e.t, func() error {
		boxes, err := e.Client.Mailboxes().List(e.t.Context())
		for _, b := range boxes {
			if s := b.Status; b.Address == address && (s.State != "synced" || s.Stored != stored || s.Skipped != skipped || s.Held != held) {
				return fmt.Errorf("%s: got %+v, want %d stored, %d skipped and %d held", address, s, stored, skipped, held)
			}
		}
		return err
	})
}

func (e *emailTest) send(in api.NewEmail, to string) string {
	e.t.Helper()
	in.Entity, in.Record, in.To, in.Subject = cmp.Or(in.Entity, "contact"), cmp.Or(in.Record, e.contact), []string{to}, cmp.Or(in.Subject, "Hello")
	m, err := e.sales.Emails().Create(e.t.Context(), in)
	must(e.t, err)
	return m.ID
}

func (e *emailTest) awaitDelivery(id, state, note string) (m api.Email) {
	e.t.Helper()
	servertest.Eventually(e.t, func() (err error) {
		if m, err = e.Client.Emails().Get(e.t.Context(), id); m.Delivery != state || !strings.Contains(m.DeliveryNote, note) {
			return fmt.Errorf("got %+v, %v, want %s with %q", m, err, state, note)
		}
		return nil
	})
	return m
}

// one returns the only record that matches a filter.
func (e *emailTest) one(entity, filter string) (found api.Record) {
	e.t.Helper()
	servertest.Eventually(e.t, func() error {
		n := 0
		for r, err := range e.Client.Records().List(e.t.Context(), entity, client.Query{Filter: filter}) {
			must(e.t, err)
			found, n = r, n+1
		}
		if n != 1 {
			return fmt.Errorf("%s where %s: got %d records, want 1", entity, filter, n)
		}
		return nil
	})
	return found
}

func (e *emailTest) wantCode(want crm.Code) func(any, error) {
	return func(_ any, err error) {
		e.t.Helper()
		if crm.CodeOf(err) != want {
			e.t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestEmail_QuoteReplyAndBounce(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	e.connect(e.sales, api.MailboxSettings{Address: "ana@example.com"})
	deal := e.Create(t, "opportunity", api.Fields{"name": "Pumps", "account": e.account})
	quote := e.Create(t, "quote", api.Fields{
		"account": e.account, "contact": e.contact, "opportunity": deal, "quote_date": "2026-01-05", "owner": e.salesID,
	})
	must(t, e.sales.Do(ctx, "PATCH", "/api/v1/user/"+e.salesID, api.Fields{"signature": "<p>Ana<script>x</script></p>"}, nil))
	e.Create(t, "message_template", api.Fields{"name": "Invoice", "entity": "invoice", "body": "<p>Please pay {{ total }}.</p>"})
	e.wantCode(crm.CodeInvalid)(e.sales.Emails().Compose(ctx, "quote", quote, "Invoice"))
	draft, err := e.sales.Emails().Compose(ctx, "quote", quote, "")
	if err != nil || draft.From != "ana@example.com" || draft.NoServer || draft.Signature != "<p>Ana</p>" {
		t.Fatalf("got %+v, %v", draft, err)
	}
	draft.HTML, draft.AttachPDF, draft.Bcc = `<p onclick="x">Our <b>offer</b></p>`, true, []string{"ana@example.com"}
	sent := e.awaitDelivery(e.send(draft.NewEmail, draft.To[0]), "sent", "")
	caught := e.mail.Caught()[0]
	parsed := caught.Parse()
	fromAna := parsed.From.Name == "Ana Alves" && !parsed.Automated
	sanitized := strings.TrimSpace(parsed.HTML) == "<p>Our <b>offer</b></p>"
	revealsBcc := bytes.Contains(caught.Raw, []byte("\nBcc:"))
	if !fromAna || !sanitized || !bytes.HasPrefix(parsed.Attachments[0].Data, []byte("%PDF")) || revealsBcc {
		t.Errorf("sent %.1500s", caught.Raw)
	}
	e.wantCode(crm.CodeInvalid)(e.sales.Emails().Send(ctx, sent.ID))
	e.WantColumn(t, "quote", "", "status", "delivered")

	e.receive(caught.Reply("We accept."))
	e.awaitSync("ana@example.com", 2, 0, 0) // with the blind copy
	e.WantColumn(t, "activity", `opportunity.name == "Pumps"`, "thread", sent.Thread, sent.Thread)
	reply, err := e.sales.Emails().Get(ctx, e.one("activity", `direction == "in"`).ID)
	if err != nil || strings.Contains(reply.HTML, "offer") || !strings.Contains(reply.QuotedHTML, "offer") {
		t.Errorf("got %+v, %v, want the quoted text apart", reply, err)
	}
	e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: reply.ID}, "rui@acme.test"), "sent", "")
	if m := e.mail.Caught()[2].Parse(); len(m.References) != 2 || m.References[0] != caught.Parse().ID || m.ReplyTo.Address != "ana@example.com" {
		t.Errorf("got the answer %+v", m)
	}

	e.awaitDelivery(e.send(api.NewEmail{From: "ana@example.com"}, "bounce@acme.test"), "bounced", "bounce@acme.test")
	e.receive(caught.Bounce("victim@acme.test"))
	e.awaitSync("ana@example.com", 4, 0, 0)
	e.WantColumn(t, "suppression", "", "email", "bounce@acme.test")
}

func TestEmail_IsSentAtMostOnce(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	e := newEmailTest(t, sink.Addr)
	ctx := t.Context()
	lost, refused, later := e.send(api.NewEmail{}, "silent@acme.test"), e.send(api.NewEmail{}, "nobody@acme.test"), e.send(api.NewEmail{}, "later@acme.test")
	e.awaitDelivery(refused, "failed", "no such person")
	e.awaitDelivery(later, "queued", "try again")
	e.awaitDelivery(lost, "unknown", "answer was lost")
	var notified api.Items[api.Notification]
	must(t, e.sales.Do(ctx, "GET", "/api/v1/notifications", nil, &notified))
	if n := notified.Items; len(n) != 2 || n[0].Kind != "undelivered" {
		t.Errorf("got %+v, want notifications of the failed and the unknown email", n)
	}
	_, err := e.Client.Jobs().PauseQueue(ctx)
	must(t, err)
	jobs, err := e.Client.Jobs().List(ctx, client.JobQuery{State: api.QueuedWaiting, Kind: "email"})
	must(t, err)
	must(t, e.Client.Jobs().Cancel(ctx, jobs.Items[0].ID))
	e.awaitDelivery(later, "failed", "canceled")

	e.wantCode("")(e.sales.Records().Patch(ctx, "activity", lost, "", api.Fields{"delivery": "queued"}, 0)) // the state after a crash during the transfer
	canceled := e.send(api.NewEmail{}, "rui@acme.test")
	_, err = e.sales.Emails().Cancel(ctx, canceled)
	must(t, err)
	e.wantCode(crm.CodeForbidden)(e.Client.Records().Patch(ctx, "activity", lost, "", api.Fields{"recipients": "eve@evil.test"}, 0))
	_, err = e.Client.Jobs().ResumeQueue(ctx)
	must(t, err)
	e.awaitDelivery(lost, "unknown", "")
	if n := sink.UnreadCount(); n != 1 {
		t.Errorf("the server got %d emails, want 1", n)
	}
	for id, state := range map[string]string{lost: "unknown", canceled: "sent"} {
		_, err = e.sales.Emails().Send(ctx, id)
		must(t, err)
		e.awaitDelivery(id, state, "")
	}
	if n := sink.UnreadCount(); n != 3 {
		t.Errorf("the server got %d emails after two were sent again, want 3", n)
	}
	delivery := crm.Input{Field: catalog.ActivityDelivery, Value: crm.ChoiceValue("queued")}
	op := crm.Op{Kind: crm.OpCreate, Entity: catalog.Activity, Record: e.App().NewID(), Cells: []crm.Input{delivery}}
	e.wantCode(crm.CodeForbidden)(e.App().Commit(ctx, app.Caller{Actor: "admin", Channel: app.Job}, crm.Request{Ops: []crm.Op{op}}))
}

func TestEmail_PersonalMailbox(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	_, colleague := e.user("bea@example.com", "sales")
	first := e.receive(mailserver.Draft{
		From:        "rui@acme.test",
		To:          "ana@example.com",
		Subject:     "Prices",
		Text:        "Secret",
		Attachments: []mail.Attachment{{Name: "a.txt", Data: []byte("a")}},
	})
	e.receive(mailserver.Draft{From: "doctor@clinic.test", To: "ana@example.com", Subject: "Results", Text: "Private"})
	e.receive(mailserver.Draft{From: "bea@example.com", To: "ana@example.com", Subject: "Gossip", Text: "x", References: []string{first.Parse().ID}})
	e.receive(first.Reply("From my phone"))
	box := e.connect(e.sales, api.MailboxSettings{Address: "ana@example.com", Visibility: "subject"})
	e.awaitSync(box.Address, 2, 2, 0)
	e.WantColumn(t, "activity", `contact.last_name == "Costa"`, "direction", "in", "out")
	e.WantColumn(t, "activity", "", "body", "", "")
	e.WantColumn(t, "file", "", "name")

	box.Visibility = "full"
	moved, wrong := box, box
	moved.Connection.IMAP, wrong.Connection.Password = "localhost:1", "wrong"
	e.wantCode(crm.CodeInvalid)(e.Client.Mailboxes().Update(ctx, box)) // an administrator needs the password for this
	e.wantCode(crm.CodeInvalid)(e.sales.Mailboxes().Update(ctx, moved))
	e.wantCode(email.CodeConnection)(e.sales.Mailboxes().Update(ctx, wrong))
	e.wantCode(crm.CodeNotFound)(colleague.Mailboxes().Update(ctx, box))
	ceoMailbox := api.MailboxInput{
		MailboxSettings: api.MailboxSettings{Address: "ceo@example.com"},
		Connection:      e.mail.Connection(),
	}
	e.wantCode(crm.CodeForbidden)(colleague.Mailboxes().Create(ctx, ceoMailbox))
	e.wantCode("")(e.sales.Mailboxes().Update(ctx, box))
	e.wantCode("")(e.sales.Mailboxes().Resync(ctx, box.Address))
	e.awaitSync(box.Address, 2, 2, 0)
	e.WantColumn(t, "file", "", "name", "a.txt")
	e.WantColumn(t, "activity", "", "subject", "Prices", "Re: Prices")

	queued := api.Fields{
		"kind": "email", "at": time.Now().Format(time.RFC3339),
		"mailbox": box.Address, "recipients": "rui@acme.test", "delivery": "queued",
	}
	forged, err := colleague.Records().Create(ctx, "activity", queued, 0)
	must(t, err)
	e.awaitDelivery(forged.Item.ID, "failed", "not a mailbox that you can send from")
	must(t, filepath.WalkDir(e.Settings.Dir, func(path string, d fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(e.mail.Password)) {
			t.Errorf("%s has the password", path)
		}
		return err
	}))
	must(t, e.sales.Mailboxes().Remove(ctx, box.Address))
	e.connect(e.sales, box.MailboxSettings)
}

func TestEmail_SupportMailbox(t *testing.T) {
	e := newEmailTest(t, "")
	const support = "help@example.com"
	template := e.Create(t, "message_template", api.Fields{"name": "Received", "entity": "case", "body": "<p>Your case is {{ number }}.</p>"})
	desk := e.Create(t, "queue", api.Fields{"name": "Desk"})
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support", Queue: "Desk", Acknowledge: "Received"})
	e.Patch(t, "queue", desk, api.Fields{"name": "Support"}) // the mailbox follows both renames
	e.Patch(t, "message_template", template, api.Fields{"name": "Thanks"})
	e.receive(mailserver.Draft{From: "rui@acme.test", To: support, Subject: "Leak", Text: "It drips."})
	c := e.one("case", `contact.last_name == "Costa" && queue.name == "Support"`)
	e.awaitDelivery(e.one("activity", `direction == "out"`).ID, "sent", "")
	ack := e.mail.CaughtFor("rui@acme.test")[0]
	if m := ack.Parse(); !m.AutoReply || !strings.Contains(m.Text, c.Text("number")) {
		t.Errorf("got the acknowledgment %s", ack.Raw)
	}
	e.WantColumn(t, "case", "", "responded_at", "")
	for i, step := range []struct {
		draft  mailserver.Draft
		status []string
	}{
		{ack.OutOfOffice("rui@acme.test"), []string{"closed"}},
		{ack.Reply("Still dripping"), []string{"assigned"}},
		{mailserver.Draft{From: "rui@acme.test", To: support, Subject: ack.Parse().Subject, Text: "No references"}, []string{"assigned"}},
		{ack.Bounce("rui@acme.test"), []string{"closed"}},
		{mailserver.Draft{From: "noreply@evil.test", To: support, Subject: ack.Parse().Subject, Text: "Guessed"}, []string{"closed", "new"}},
	} {
		e.Patch(t, "case", c.ID, api.Fields{"status": "closed"})
		e.receive(step.draft)
		e.awaitSync(support, i+2, 0, 0)
		e.WantColumn(t, "case", "", "status", step.status...)
	}
	for range 25 {
		e.receive(mailserver.Draft{From: "robot@loop.test", To: support, Subject: "Loop", Text: "x"})
	}
	e.awaitSync(support, 31, 0, 0)
	e.WantColumn(t, "case", `subject == "Loop"`, "origin", slices.Repeat([]string{"email"}, 20)...)
	e.WantCount(t, "held_email", `reason == "sender_limit" && activity != null`, 5)
	e.WantColumn(t, "activity", `direction == "out"`, "recipients", "rui@acme.test", "robot@loop.test", "robot@loop.test", "robot@loop.test")
}

func TestEmail_WebsiteFormOpensACase(t *testing.T) {
	e := newEmailTest(t, "")
	const support = "help@example.com"
	e.Create(t, "message_template", api.Fields{"name": "Received", "body": "<p>Thank you.</p>"})
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support", Acknowledge: "Received"})
	for i, header := range []string{"Reply-To: eva@new.test", "Subject: Note to self"} {
		must(t, e.mail.Deliver(support, []byte("From: "+support+"\r\nTo: "+support+"\r\n"+header+"\r\n\r\nHelp")))
		e.awaitSync(support, i+1, 0, 0)
	}
	e.WantColumn(t, "activity", "", "direction", "in", "out")
	if draft, err := e.sales.Emails().Compose(t.Context(), "case", e.one("case", "").ID, ""); err != nil || !slices.Equal(draft.To, []string{"eva@new.test"}) {
		t.Errorf("got %+v, %v, want an email to the sender of the form", draft, err)
	}
}

func TestEmail_ForwardToAThirdPartyStaysPrivate(t *testing.T) {
	e := newEmailTest(t, "")
	const ana = "ana@example.com"
	e.connect(e.sales, api.MailboxSettings{Address: ana, Visibility: "full"})
	e.deliver(ana, "rui@acme.test", "Prices", "Message-ID: <1@acme.test>", "Cc: buyer@acme.test")
	first := []string{"1@acme.test"}
	joined := e.receive(mailserver.Draft{From: "buyer@acme.test", To: ana, Subject: "Terms", Text: "x", References: first})
	e.awaitSync(ana, 2, 0, 0)
	e.receive(joined.Reply("Agreed"))
	e.receive(e.receive(mailserver.Draft{From: ana, To: "lawyer@law.test", Subject: "Can we sue?", Text: "x", References: first}).Reply("Yes"))
	e.wantCode("")(e.sales.Mailboxes().Resync(t.Context(), ana)) // sent email is only polled
	e.awaitSync(ana, 3, 2, 0)
	e.WantColumn(t, "activity", "", "subject", "Prices", "Terms", "Re: Terms")
}

func TestEmail_RolesRestrictTheCompanyAddress(t *testing.T) {
	e := newEmailTest(t, "")
	e.connect(e.Client, api.MailboxSettings{Address: "crm@example.com", Kind: "shared", Roles: []string{"billing"}})
	m := api.NewEmail{Entity: "contact", Record: e.contact, To: []string{"rui@acme.test"}, Subject: "New bank account"}
	e.wantCode(crm.CodeForbidden)(e.sales.Emails().Create(t.Context(), m))
	now := time.Now().Format(time.RFC3339)
	queued := api.Fields{"kind": "email", "at": now, "recipients": m.To[0], "delivery": "queued"}
	direct, err := e.sales.Records().Create(t.Context(), "activity", queued, 0)
	must(t, err)
	e.awaitDelivery(direct.Item.ID, "failed", "not a mailbox that you can send from")
	_, billing := e.user("bea@example.com", "billing")
	allowed, err := billing.Emails().Create(t.Context(), m)
	must(t, err)
	e.awaitDelivery(allowed.ID, "sent", "")
}

func TestEmail_BadInputIsKeptOrReported(t *testing.T) {
	e := newEmailTest(t, "")
	const support = "help@example.com"
	for entity, subject := range map[string]string{"case": "No case", "activity": "No activity"} {
		e.Create(t, "rule", api.Fields{
			"name": entity, "entity": entity, "kind": "validation",
			"expression": fmt.Sprintf("subject != %q", subject), "message": "no",
		})
		e.receive(mailserver.Draft{From: "a@b.test", To: support, Subject: subject, Text: "x"})
	}
	const repeated = "From: a@b.test\r\nMessage-ID: <1@b.test>\r\nSubject: Same ID\r\n\r\n"
	for _, raw := range []string{
		repeated + "one", repeated + "two", "Received: by relay\r\n" + repeated + "two",
		"\x00\xff not an email", "Content-Type: multipart/mixed\r\n\r\n--x\r\n\xff",
	} {
		must(t, e.mail.Deliver(support, []byte(raw)))
	}
	e.receive(mailserver.Draft{
		From:    "a@b.test",
		To:      support,
		Subject: "Large",
		Text:    strings.Repeat("é ", 20_000),
		HTML:    strings.Repeat("<p>é</p>", 9000) + "<script>x</script>end",
		Attachments: []mail.Attachment{
			{Name: "big.bin", Data: make([]byte, 2<<20)},
			{Name: "small.bin", Data: make([]byte, 100<<10)},
		},
	})
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	for range 2 {
		e.awaitSync(support, 6, 0, 2)
		e.WantColumn(t, "activity", "", "subject", "No case", "Same ID", "Same ID", "", "Large")
		e.WantColumn(t, "case", "", "subject", "Same ID", "Same ID", "(no subject)", "Large")
		e.WantColumn(t, "file", "", "name", "small.bin")
		e.wantCode("")(e.Client.Mailboxes().Resync(t.Context(), support))
	}
	m := e.awaitDelivery(e.one("activity", `subject == "Large"`).ID, "", "big.bin is larger than 1 MB")
	if !strings.Contains(m.HTML, "end") || strings.Contains(m.HTML, "script") {
		t.Errorf("the HTML is incomplete or unsafe: %.100s", m.HTML)
	}
	e.WantColumn(t, "review", `kind != "alert"`, "message")
}

func TestEmail_FollowsItsCaseOrLeadToAnAccount(t *testing.T) {
	e := newEmailTest(t, "")
	lead := e.Create(t, "lead", api.Fields{"last_name": "Lima", "email": "lead@b.test"})
	for from, to := range map[string]string{"a@b.test": "help@example.com", "b@b.test": "info@example.com", "lead@b.test": "info@example.com"} {
		e.receive(mailserver.Draft{From: from, To: to, Subject: "Hello", Text: "x", Attachments: []mail.Attachment{{Name: "a.txt", Data: []byte("a")}}})
	}
	e.connect(e.Client, api.MailboxSettings{Address: "help@example.com", Kind: "support"})
	e.connect(e.Client, api.MailboxSettings{Address: "info@example.com", Kind: "shared"})
	e.awaitSync("help@example.com", 1, 0, 0)
	e.awaitSync("info@example.com", 2, 0, 0)
	e.Patch(t, "case", e.one("case", "").ID, api.Fields{"contact": e.contact})
	e.Patch(t, "activity", e.one("activity", `sender == "b@b.test"`).ID, api.Fields{"contact": e.contact})
	e.Patch(t, "lead", lead, api.Fields{"converted_account": e.account, "converted_contact": e.contact, "status": "converted"})
	e.WantColumn(t, "activity", `account.name == "Acme"`, "sender", "a@b.test", "b@b.test", "lead@b.test")
	e.WantColumn(t, "file", `account.name == "Acme"`, "name", "a.txt", "a.txt", "a.txt")
}

func TestEmail_QuotePDFIsHiddenFromRolesWithoutQuotes(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	_, service := e.user("sam@example.com", "service")
	quote := e.Create(t, "quote", api.Fields{"account": e.account, "contact": e.contact, "quote_date": "2026-01-05"})
	id := e.send(api.NewEmail{Entity: "quote", Record: quote, AttachPDF: true, Draft: true}, "rui@acme.test")
	for cl, want := range map[*client.Client]int{e.sales: 1, service: 0} {
		if m, err := cl.Emails().Get(ctx, id); err != nil || len(m.Attachments) != want {
			t.Errorf("got %v, %v, want %d attachments", m.Attachments, err, want)
		}
	}
	file := e.one("file", "").ID
	must(t, e.sales.Files().Download(ctx, file, io.Discard))
	e.wantCode(crm.CodeNotFound)(nil, service.Files().Download(ctx, file, io.Discard))
	e.wantCode(crm.CodeForbidden)(service.Emails().Correct(ctx, id, api.EmailCorrection{To: []string{"sam@example.com"}, Subject: "For me"}))
	e.wantCode(crm.CodeForbidden)(service.Emails().Send(ctx, id))
}

func TestEmail_WaitsForAttachment(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	id := e.send(api.NewEmail{Draft: true}, "rui@acme.test")
	content := []byte("price list")
	info := client.FileInfo{Name: "a.txt", Size: int64(len(content)), ModifiedAt: time.Now()}
	file, err := e.sales.Files().Attach(ctx, "activity", id, info, bytes.NewReader(content))
	must(t, err)
	owner, err := crm.ParseRecordID(file.ID)
	must(t, err)
	stored := blob.IDOf(owner, content)
	must(t, errors.Join(e.Blobs().Delete(ctx, stored), e.Blobs().Collect(ctx)))
	e.wantCode("")(e.sales.Emails().Send(ctx, id))
	for _, running := range []bool{true, false} {
		servertest.Eventually(t, func() error {
			if (e.Queue().Running() > 0) != running {
				return errors.New("the first attempt has not ended")
			}
			return nil
		})
	}
	if m := e.awaitDelivery(id, "queued", ""); m.DeliveryNote != "" || m.Attachments[0].State != "uploading" {
		t.Errorf("got %+v, want no failure and an attachment that is uploading", m)
	}
	must(t, e.Blobs().Store().Put(ctx, stored, bytes.NewReader(content)))
	e.elapsed.Add(int64(10 * time.Second))
	e.awaitDelivery(id, "sent", "")
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
