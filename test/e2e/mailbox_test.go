package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/test/oauthserver"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A mailboxTest is a cluster with one customer, and a Dovecot server.
type mailboxTest struct {
	*Cluster
	t        *testing.T
	dovecot  *dovecot
	api      *client.Client // of the first master
	contact  string
	kind     string // of the mailbox; empty: shared
	settings string // path of the masters' settings file
}

const customerAddress = "eva@wren.example"

func startMailboxTest(t *testing.T, masters int) (context.Context, *mailboxTest) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	m := &mailboxTest{t: t, dovecot: startDovecot(ctx, t), settings: filepath.Join(t.TempDir(), "tradepost.yaml")}
	m.Cluster = startSitesAt(ctx, t, masters, map[string][]string{"lisbon": {"iberia"}}, func(string) (Location, error) { return Location{}, nil })
	for _, p := range m.Masters {
		p.args = append(p.args, "--config", m.settings)
	}
	m.configure(ctx, "")
	var err error
	m.api, err = m.Masters[0].Client()
	must(t, err)
	_, err = m.api.Records().Create(ctx, "account", api.Fields{"name": "Wren Books", "territory": "iberia"}, 0)
	must(t, err)
	_, err = m.api.Records().Create(ctx, "contact", api.Fields{"last_name": "Wren", "email": customerAddress, "account": m.list(ctx, "account")[0].ID}, 0)
	must(t, err)
	m.contact = m.list(ctx, "contact")[0].ID
	return ctx, m
}

// configure restarts the masters with further settings.
func (m *mailboxTest) configure(ctx context.Context, yaml string) {
	must(m.t, os.WriteFile(m.settings, []byte("egress_allow: [127.0.0.0/8]\n"+yaml), 0o600))
	for _, p := range m.Masters {
		must(m.t, p.Stop())
		must(m.t, p.Start())
		must(m.t, p.AwaitReady(ctx))
	}
}

func (m *mailboxTest) connect(ctx context.Context, login api.MailConnection) (err error) {
	login.IMAP, login.Plain, login.Folders = m.dovecot.addr, true, []string{dovecotFolder}
	must(m.t, Await(ctx, "the keys of the new cluster", func() (bool, error) {
		settings := api.MailboxSettings{Address: dovecotUser, Kind: cmp.Or(m.kind, api.MailboxShared)}
		_, err = m.api.Mailboxes().Create(ctx, api.MailboxInput{MailboxSettings: settings, Connection: login})
		return crm.CodeOf(err) != fieldcrypt.CodeNoKeys, nil
	}))
	return err
}

// await returns the first status of the mailbox that ok accepts.
func (m *mailboxTest) await(ctx context.Context, ok func(api.MailboxStatus) bool) (status api.MailboxStatus) {
	m.t.Helper()
	must(m.t, awaitEvery(ctx, 2*time.Millisecond, "the mailbox", func() (bool, error) {
		boxes, err := m.api.Mailboxes().List(ctx)
		if len(boxes) == 0 {
			return false, err
		}
		if status = *boxes[0].Status; !ok(status) {
			return false, fmt.Errorf("%+v", status)
		}
		return true, nil
	}))
	return status
}

func syncedWith(messages int) func(api.MailboxStatus) bool {
	return func(s api.MailboxStatus) bool { return s.State == "synced" && s.Stored+s.Skipped+s.Held >= messages }
}

func (m *mailboxTest) list(ctx context.Context, entity string) (records []api.Record) {
	for r, err := range m.api.Records().List(ctx, entity, client.Query{Limit: 1000}) {
		must(m.t, err)
		records = append(records, r)
	}
	return records
}

// checkFile checks that an activity has one file with the given content, or none if that is nil.
func (m *mailboxTest) checkFile(ctx context.Context, activity string, want []byte) {
	m.t.Helper()
	files, err := m.api.Files().List(ctx, "activity", activity)
	must(m.t, err)
	var got bytes.Buffer
	for _, f := range files {
		must(m.t, m.api.Files().Download(ctx, f.ID, &got))
	}
	if len(files) > 1 || !bytes.Equal(got.Bytes(), want) {
		m.t.Fatalf("activity %s has the files %+v, want %d bytes with the hash %x", activity, files, len(want), sha256.Sum256(want))
	}
}

// customerEmail returns a message, with an attachment of random bytes if size is not 0. Messages differ only in their
// text and Message-ID.
func customerEmail(t *testing.T, text string, size int) (raw, file []byte) {
	d := mailserver.Draft{From: customerAddress, To: dovecotUser, Subject: "Order", Text: text, Date: time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)}
	if size > 0 {
		file = make([]byte, size)
		rand.NewChaCha8(sha256.Sum256([]byte(text))).Read(file)
		d.Attachments = []mail.Attachment{{Name: "drawing.bin", Type: "application/octet-stream", Data: file}}
	}
	m, err := d.Encode()
	must(t, err)
	return m.Raw, file
}

// mixedEmails returns n messages, and for the text of each the file that must be stored with it. Of every 20, one has an
// attachment, one has no Message-ID, one repeats a Message-ID, and one has broken MIME.
func mixedEmails(t *testing.T, n int) (messages [][]byte, files map[string][]byte) {
	files = map[string][]byte{}
	id := regexp.MustCompile(`(?i)Message-ID:.*\n`)
	for i := range n {
		text := fmt.Sprint("Message ", i)
		raw, file := customerEmail(t, text, 0)
		switch i % 20 {
		case 0:
			raw, file = customerEmail(t, text, 150<<10) // takes several edits
		case 5:
			raw = id.ReplaceAll(raw, nil)
		case 10:
			raw = id.ReplaceAll(raw, []byte("Message-ID: <same@wren.example>\r\n"))
		case 15:
			raw = bytes.Replace(raw, []byte("text/plain"), []byte("multipart/mixed; boundary=missing"), 1)
		}
		messages, files[text] = append(messages, raw), file
	}
	return messages, files
}

// The master is killed five times during the first sync. Then the folder gets a new UIDVALIDITY and a new order, so that
// stored and missing messages alternate, and the master is killed five more times.
func TestMailbox_SyncSurvivesKillsAndUIDValidityChange(t *testing.T) {
	const total, kills, step = 5000, 10, 370
	ctx, m := startMailboxTest(t, 1)
	messages, files := mixedEmails(t, total)
	validity := m.dovecot.add(t, messages...)
	must(t, m.connect(ctx, api.MailConnection{Password: dovecotPassword}))
	countBlobs := func() (n int) {
		for _, err := range datadir.Blobs(m.Masters[0].Dir).List(ctx) {
			must(t, err)
			n++
		}
		return n
	}
	var positions []int
	for kill, position := 1, 0; kill <= kills; kill++ {
		position = m.await(ctx, func(s api.MailboxStatus) bool { return s.Stored >= min(position+step, total) }).Stored
		if kill%2 == 1 { // as soon as new content is stored, which precedes its record
			before := countBlobs()
			position = m.await(ctx, func(s api.MailboxStatus) bool { return countBlobs() > before || s.Stored == total }).Stored
		}
		must(t, m.Masters[0].Kill())
		if positions = append(positions, position); position > total-step {
			t.Fatalf("the kills at %v came too late to interrupt the sync", positions)
		}
		if kill == kills/2 {
			m.dovecot.recreate(t)
			rand.New(rand.NewPCG(1, 1)).Shuffle(total, func(i, j int) { messages[i], messages[j] = messages[j], messages[i] })
			if m.dovecot.add(t, messages...) == validity {
				t.Fatal("UIDVALIDITY has not changed")
			}
		}
		must(t, m.Masters[0].Start())
		if kill == kills/2 {
			must(t, m.Masters[0].AwaitReady(ctx))
			position = m.await(ctx, func(s api.MailboxStatus) bool { return s.Stored < position }).Stored
		}
	}
	status := m.await(ctx, syncedWith(total))
	activities, wantFiles := m.list(ctx, "activity"), 0
	for _, r := range activities {
		file, ok := files[r.Text("body")]
		if !ok || r.Text("contact") != m.contact {
			t.Fatalf("%q is stored twice, damaged, or not linked to its sender", r.Text("body"))
		}
		if delete(files, r.Text("body")); file != nil {
			m.checkFile(ctx, r.ID, file)
			wantFiles++
		}
	}
	if gotFiles := len(m.list(ctx, "file")); len(files) > 0 || status.Stored != total || gotFiles != wantFiles {
		t.Fatalf("%d messages are missing; %d files, want %d; status %+v", len(files), gotFiles, wantFiles, status)
	}
	if held, reviews := m.list(ctx, "held_email"), m.list(ctx, "review"); len(held) != total/20 || len(reviews) > 0 {
		t.Errorf("got %d held emails and the review items %v, want each broken message listed once", len(held), reviews)
	}
	t.Logf("killed after messages %v: %d stored, each once, with %d intact files", positions, len(activities), wantFiles)
}

// awkwardEmails returns 100 messages of each kind that is easily lost, and those of the corpus if it is present. Each has
// its own Message-ID, so that none is a duplicate.
func awkwardEmails(t *testing.T) (messages [][]byte) {
	const customer, ours, list = "From: " + customerAddress + "\r\n", "From: " + dovecotUser + "\r\n", "List-Id: <sales>\r\n"
	for _, header := range []string{
		customer, customer + list, customer + "Subject: Rejected\r\n", customer + "Auto-Submitted: auto-replied\r\n",
		customer + "Content-Type: multipart/mixed; boundary=missing\r\n", "Subject: \xff\xfe no sender\r\n",
		ours, ours + list, ours + list + "X-Original-" + customer,
		ours + "Auto-Submitted: auto-generated\r\nReply-To: visitor@new.example\r\n",
		ours + "Auto-Submitted: auto-generated\r\nX-Tradepost-ID: <none>\r\n",
	} {
		messages = append(messages, slices.Repeat([][]byte{[]byte(header + "To: " + dovecotUser + "\r\n\r\nText")}, 100)...)
	}
	paths, err := filepath.Glob("../../../shared/data/email/*/*.eml")
	must(t, err)
	for _, path := range paths {
		raw, err := os.ReadFile(path)
		must(t, err)
		messages = append(messages, raw)
	}
	for i, raw := range messages {
		messages[i] = fmt.Appendf(nil, "Message-ID: <%d@wren.example>\r\n%s", i, raw)
	}
	return messages
}

// A support mailbox gets the messages twice, in different orders and under different UIDVALIDITYs. The master is killed
// three times in each round.
func TestMailbox_EachMessageIsStoredOrListed(t *testing.T) {
	ctx, m := startMailboxTest(t, 1)
	rule := api.Fields{"name": "r", "entity": "activity", "kind": "validation", "expression": `subject != "Rejected"`, "message": "no"}
	_, err := m.api.Records().Create(ctx, "rule", rule, 0)
	must(t, err)
	m.kind = api.MailboxSupport
	must(t, m.connect(ctx, api.MailConnection{Password: dovecotPassword}))
	messages := awkwardEmails(t)
	total := len(messages)
	for round := range uint64(2) {
		rand.New(rand.NewPCG(1, round)).Shuffle(total, func(i, j int) { messages[i], messages[j] = messages[j], messages[i] })
		must(t, m.Masters[0].Kill())
		m.dovecot.recreate(t)
		m.dovecot.add(t, messages...)
		must(t, m.Masters[0].Start())
		must(t, m.Masters[0].AwaitReady(ctx))
		for kill := 1; kill <= 3; kill++ {
			m.await(ctx, func(s api.MailboxStatus) bool { return s.Remaining > 0 && s.Stored+s.Held > kill*total/6 })
			must(t, m.Masters[0].Kill())
			must(t, m.Masters[0].Start())
			must(t, m.Masters[0].AwaitReady(ctx))
		}
		status := m.await(ctx, syncedWith(total))
		reasons, entries := map[string]int{}, map[string]int{}
		for _, r := range m.list(ctx, "held_email") {
			reasons[r.Text("reason")]++
			entries[r.Text("activity")]++
		}
		stored, listed := m.list(ctx, "activity"), entries[""]
		t.Logf("%d stored + %d only listed, %d delivered; reasons: %v", len(stored), listed, total, reasons)
		if len(stored)+listed != total || status.Stored != len(stored) || status.Held != listed || listed != 300 {
			t.Errorf("want all accounted for, with only the rejected, echoed and system email not stored; status %+v", status)
		}
		for _, r := range stored {
			if n := entries[r.ID]; n > 1 || n == 0 && r.Text("case") == "" {
				t.Fatalf("%s is listed %d times, want a case or one entry", r.Fields, n)
			}
		}
	}
}

func TestMailbox_LargeAttachmentDoesNotStallEdits(t *testing.T) {
	ctx, m := startMailboxTest(t, 3)
	m.configure(ctx, "file_mb: 10")
	must(t, m.connect(ctx, api.MailConnection{Password: dovecotPassword}))
	m.await(ctx, syncedWith(0))
	// editUntil measures one edit for each poll of the status.
	editUntil := func(phase string, done func(api.MailboxStatus) bool) {
		var times []time.Duration
		began := time.Now()
		m.await(ctx, func(s api.MailboxStatus) bool {
			start := time.Now()
			_, err := m.api.Records().Create(ctx, "lead", api.Fields{"last_name": fmt.Sprint(phase, len(times))}, 0)
			must(t, err)
			times = append(times, time.Since(start))
			return done(s)
		})
		slices.Sort(times)
		n := len(times)
		t.Logf("%s: %d edits in %v: p50 %v, p99 %v, max %v", phase, n, time.Since(began), times[n/2], times[n*99/100], times[n-1])
		if times[n-1] > time.Second {
			t.Errorf("%s: an edit took %v", phase, times[n-1])
		}
	}
	edits := 0
	editUntil("idle", func(api.MailboxStatus) bool { edits++; return edits == 200 })

	raw, file := customerEmail(t, "See the drawing.", 50<<20)
	m.dovecot.add(t, raw)
	editUntil("file_mb 10", syncedWith(1))
	email := m.list(ctx, "activity")[0]
	if m.checkFile(ctx, email.ID, nil); email.Text("body") != "See the drawing." || !strings.Contains(email.Text("delivery_note"), "drawing.bin") {
		t.Errorf("got %s, want the text and a note about the attachment", email.Fields)
	}

	m.configure(ctx, "file_mb: 100")
	_, err := m.api.Mailboxes().Resync(ctx, dovecotUser)
	must(t, err)
	editUntil("file_mb 100", syncedWith(1))
	m.checkFile(ctx, email.ID, file)
	if emails := m.list(ctx, "activity"); len(emails) != 1 || emails[0].Text("delivery_note") != "" {
		t.Errorf("got %s, want one email without a note", emails)
	}
}

func connectWithProvider(t *testing.T, cl *client.Client, provider *oauthserver.Server, in api.MailProviderInput, accessToken string) error {
	must(t, Await(t.Context(), "the keys of the new cluster", func() (bool, error) {
		_, err := cl.Mailboxes().SetProvider(t.Context(), "google", in)
		return crm.CodeOf(err) != fieldcrypt.CodeNoKeys, err
	}))
	var box api.MailboxAuthorization
	box.Kind, box.Connection = api.MailboxShared, api.MailConnection{Provider: "google", Folders: []string{dovecotFolder}}
	page, err := cl.Mailboxes().Authorize(t.Context(), box)
	must(t, err)
	_, err = cl.Mailboxes().Connect(t.Context(), provider.Allow(t, page, dovecotUser, accessToken))
	return err
}

func TestMailbox_CopiesToSentOnce(t *testing.T) {
	ctx, m := startMailboxTest(t, 1)
	sink := smtpsink.New(t, nil, false, func(_, _ string) bool { return true })
	must(t, m.connect(ctx, api.MailConnection{Password: dovecotPassword, SMTP: sink.Addr}))
	count := func(folder string) uint32 {
		data, err := m.dovecot.imap.Select(folder, nil).Wait()
		if err != nil {
			return 0
		}
		return data.NumMessages
	}
	_, err := m.api.Emails().Create(ctx, api.NewEmail{
		Entity: "contact", Record: m.contact, From: dovecotUser, To: []string{customerAddress}, Subject: "Offer", Text: "Hello",
	})
	must(t, err)
	must(t, Await(ctx, "the copy in a new folder", func() (bool, error) { return count("Sent") == 1, nil }))

	// A job that was killed before it saved its result does this again.
	raw := sink.Next(t).Raw
	server := mailfetch.Server{Address: m.dovecot.addr, Plain: true, AllowedNetworks: config.AllNetworks}
	session, err := mailfetch.Dial(ctx, server, mail.Login{User: dovecotUser, Password: dovecotPassword})
	must(t, err)
	defer session.Close()
	must(t, session.AddSent(mailparse.Parse(raw).ID, time.Now(), raw))
	must(t, m.dovecot.imap.Create("Filed", nil).Wait())
	must(t, session.AddSent("another@example.com", time.Now(), raw))
	if named, marked := count("Sent"), count("Filed"); named != 1 || marked != 1 {
		t.Errorf("got %d messages in Sent and %d in the special-use folder, want 1 in each", named, marked)
	}
}

func TestMailbox_SignsInWithXOAUTH2(t *testing.T) {
	ctx, m := startMailboxTest(t, 1)
	provider, sink := oauthserver.New(t), smtpsink.New(t, nil, false, func(_, _ string) bool { return true })
	connect := func(accessToken string) error {
		return connectWithProvider(t, m.api, provider, provider.Register(m.dovecot.addr, sink.Addr), accessToken)
	}
	if err := connect("revoked"); err == nil || !strings.Contains(err.Error(), "Authentication failed") {
		t.Fatalf("got %v, want Dovecot's refusal of the token", err)
	}
	must(t, connect(dovecotToken))
	raw, _ := customerEmail(t, "Hello", 0)
	m.dovecot.add(t, raw)
	if status := m.await(ctx, syncedWith(1)); status.Stored != 1 {
		t.Errorf("got %+v", status)
	}
}
