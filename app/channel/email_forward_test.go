package channel_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-imap/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

const inlineGIF = "GIF89a with some pixels"

// illustratedEmail returns a customer's email with an inline image and two attachments.
func illustratedEmail(t *testing.T, to string) []byte {
	raw, err := mail.Message{
		From: "rui@acme.test", To: []string{to}, Subject: "Leak", Origin: mail.Person, Text: "It leaks",
		HTML: `<p>It leaks <img src="cid:a%25b+1@acme"> <img alt="lost" src="cid:none"></p>`,
		Attachments: []mail.Attachment{
			{Name: "leak.gif", Data: []byte(inlineGIF), ContentID: "a%b+1@acme"},
			{Name: "report.txt", Data: []byte("report")},
			{Name: "private.txt", Data: []byte("private")},
		},
	}.SentCopy(time.Now())
	must(t, err)
	return raw
}

// wantInlineImage checks that an email shows inlineGIF, and has only the named attachments.
func wantInlineImage(t *testing.T, raw []byte, attachments ...string) {
	t.Helper()
	m, shown := mailparse.Parse(raw), 0
	var names []string
	for _, f := range m.Attachments {
		if f.ContentID == "" {
			names = append(names, f.Name)
		} else if string(f.Data) == inlineGIF && strings.Contains(m.HTML, `src="cid:`+f.ContentID+`"`) {
			shown++
		}
	}
	if shown != 1 || !slices.Equal(names, attachments) || !bytes.Contains(raw, []byte("multipart/related")) {
		t.Errorf("want one related image and the attachments %q in\n%s", attachments, raw)
	}
}

func wantSentCopies(t *testing.T, server *mailserver.Server, address string, want uint32) {
	t.Helper()
	status, err := server.Account(address).Status("Sent", &imap.StatusOptions{NumMessages: true, NumUnseen: true})
	must(t, err)
	if *status.NumMessages != want || *status.NumUnseen != 0 {
		t.Errorf("got %d messages in Sent, %d of them unread; want %d read ones", *status.NumMessages, *status.NumUnseen, want)
	}
}

func TestForward_OfflineToAThirdParty(t *testing.T) {
	c := newConnectionTest(t)
	const support, supplier = "support@example.com", "eva@supplier.test"
	ctx, e, emails := t.Context(), &emailTest{Node: c.hq, t: t, mail: c.mail}, c.branch.Client.Emails()
	c.hq.SetMailServer(t, c.mail.SMTPAddr, "crm@example.com")
	account := c.branch.Create(t, "account", api.Fields{"name": "Acme"})
	c.branch.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "rui@acme.test", "account": account})
	c.branch.Sync(t, c.hq)
	e.connect(c.hq.Client, api.MailboxSettings{Address: support, Kind: api.MailboxSupport})
	must(t, c.mail.Deliver(support, illustratedEmail(t, support)))
	private := e.one("file", `name == "private.txt"`)
	c.branch.Sync(t, c.hq)
	c.branch.Disconnect(t)
	received, err := emails.Get(ctx, private.Text("record"))
	must(t, err)
	if len(received.Images) != 1 || len(received.Attachments) != 2 || !strings.Contains(received.HTML, received.Images[0].ID+`@tradepost"> lost`) {
		t.Fatalf("got %+v, want one image in the text", received)
	}
	draft, err := emails.ComposeForward(ctx, received.ID, "")
	if err != nil || len(draft.To) > 0 || !strings.Contains(draft.Subject, "Fwd: Leak") {
		t.Fatalf("got %+v, %v", draft, err)
	}
	draft.To, draft.Text, draft.OmitFiles = []string{supplier}, "Yours?", []string{private.ID}
	forward, err := emails.Create(ctx, draft.NewEmail)
	must(t, err)
	c.branch.Reconnect(t)
	e.awaitDelivery(forward.ID, "sent", "")
	c.hq.WantCount(t, "file", "", 3)
	caught := c.mail.CaughtFor(supplier)[0]
	wantInlineImage(t, caught.Raw, "report.txt")
	sent := caught.Parse()
	if !regexp.MustCompile(`(?s)Yours.*Forwarded message.*From: rui@.*Date: .*Subject: Leak.*To: support@.*It leaks`).MatchString(sent.Text) ||
		len(sent.References) > 0 {
		t.Errorf("got the text %q and the references %q", sent.Text, sent.References)
	}

	must(t, c.mail.Deliver(support, fmt.Appendf(nil, "From: %s\r\nSubject: Ours\r\nIn-Reply-To: <%s>\r\n\r\nYes", supplier, sent.ID)))
	answer := e.one("activity", `subject == "Ours" && third_party == true && case != null`)
	e.sales = c.hq.Client
	e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: answer.ID}, supplier), "sent", "")
	c.hq.WantCount(t, "case", "responded_at == null", 1)
	e.send(api.NewEmail{Entity: "activity", Record: answer.ID, Forward: true}, "rui@acme.test")
	c.hq.WantCount(t, "case", "responded_at != null", 1)

	// A branch cannot have a file of another territory sent.
	must(t, c.mail.Deliver(support, bytes.ReplaceAll(illustratedEmail(t, support), []byte("rui@acme"), []byte("max@other"))))
	foreign := e.one("file", `name == "private.txt" && account == null`)
	stolen := c.branch.Create(t, "activity", api.Fields{"kind": "email", "account": account, "at": time.Now().Format(time.RFC3339),
		"recipients": supplier, "delivery": "queued", "included_files": foreign.ID})
	e.awaitDelivery(stolen, "failed", "access")
	c.branch.WantAuditEvent(t, app.ActionSendElsewhere, foreign.ID)
}

func TestForward_LongOriginalIsAttached(t *testing.T) {
	e := newEmailTest(t, "")
	long := e.send(api.NewEmail{Text: strings.Repeat("word ", 30_000) + "end"}, "rui@acme.test")
	e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: long, Forward: true}, "eva@supplier.test"), "sent", "")
	if files := e.mail.CaughtFor("eva@supplier.test")[0].Parse().Attachments; len(files) != 1 || !bytes.Contains(files[0].Data, []byte("word end")) {
		t.Errorf("got %d attachments, want one with the whole text", len(files))
	}
}

func TestInlineImages_AreSentAndQuoted(t *testing.T) {
	e := newEmailTest(t, "")
	ctx, emails := t.Context(), e.sales.Emails()
	id := e.send(api.NewEmail{HTML: `<img src="cid:kept.gif"><img src="cid:removed.gif">`, Draft: true}, "rui@acme.test")
	for _, name := range []string{"kept.gif", "removed.gif"} {
		info := client.FileInfo{Name: name, Size: int64(len(inlineGIF)), ModifiedAt: time.Now()}
		e.wantCode("")(e.sales.Files().Attach(ctx, "activity", id, info, strings.NewReader(inlineGIF)))
	}
	e.wantCode("")(emails.Correct(ctx, id, api.EmailCorrection{To: []string{"rui@acme.test"}, Subject: "Plan", HTML: `<img src="cid:kept.gif">`}))
	e.wantCode("")(emails.Send(ctx, id))
	embedded := `<img src="data:image/gif;base64,` + base64.StdEncoding.EncodeToString([]byte(inlineGIF)) + `">`
	for to, id := range map[string]string{
		"rui@acme.test":      id,
		"quoted@acme.test":   e.send(api.NewEmail{Entity: "activity", Record: id, Text: "Again", Quote: true}, "quoted@acme.test"),
		"embedded@acme.test": e.send(api.NewEmail{HTML: embedded}, "embedded@acme.test"),
	} {
		e.awaitDelivery(id, "sent", "")
		wantInlineImage(t, e.mail.CaughtFor(to)[0].Raw)
	}
}

func TestSentCopy_OnceAndWithoutSecrets(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	e := newEmailTest(t, sink.Addr)
	const info = "info@example.com"
	e.connect(e.Client, api.MailboxSettings{Address: info, Kind: api.MailboxShared})
	for _, text := range []string{"https://crm.example.com/signin#invitation=" + strings.Repeat("A", 26), "Hello"} {
		e.awaitDelivery(e.send(api.NewEmail{From: info, Text: text}, "rui@acme.test"), "sent", "")
	}
	e.AwaitQueuedJobs(t, "sent_copy", api.QueuedWaiting, 0)
	wantSentCopies(t, e.mail, info, 1)
	e.wantCode("")(e.Client.Mailboxes().Resync(t.Context(), info))
	e.awaitSync(info, 0, 0, 0)
	e.WantCount(t, "activity", "", 2)

	e.mail.Close()
	id := e.send(api.NewEmail{From: info}, "rui@acme.test")
	servertest.Eventually(t, func() error {
		if job := e.AwaitQueuedJob(t, "sent_copy", api.QueuedWaiting); len(job.Attempts) == 0 {
			return errors.New("the copy has not failed yet")
		}
		return nil
	})
	e.awaitDelivery(id, "sent", "")
	e.AwaitQueuedJobs(t, "email", api.QueuedDone, 3)
}
