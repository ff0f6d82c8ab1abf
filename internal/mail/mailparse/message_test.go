package mailparse

import (
	"bytes"
	"encoding/base64"
	"fmt"
	netmail "net/mail"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

const reply = `From: =?iso-8859-2?q?=A9tefan?= <stefan@a.example>
To: Ann <ann@b.example>, bob@b.example
Subject: =?utf-8?q?Re:_caf=C3=A9=0D=0ABcc:_x?=
Date: Mon, 4 May 2026 10:00:00 EDT
Message-ID: <3@a.example>
References: <2@b.example> <1@a.example>
In-Reply-To: <2@b.example>
Content-Type: multipart/mixed; boundary=b

--b
Content-Type: text/html; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

<p>Caf=E9 =805</p>
--b
Content-Type: text/csv; charset=iso-8859-1; name="../../prices.csv"
Content-Transfer-Encoding: base64

Y2Fm6Q==
--b
Content-Type: image/png

PNG
--b

Bye
--b--
`

const report = `From: MAILER-DAEMON@a.example
Content-Type: multipart/report; report-type=delivery-status; boundary=b

--b

Sorry.
--b
Content-Type: message/delivery-status

Reporting-MTA: dns; a.example

Final-Recipient: rfc822; bob@a.example
Action: %s
Status: %s
Diagnostic-Code: smtp; %s
--b
Content-Type: text/rfc822-headers

Message-ID: <1@b.example>
--b--
`

func TestParse(t *testing.T) {
	want := &Message{
		ID: "3@a.example", References: []string{"1@a.example", "2@b.example"},
		From:    netmail.Address{Name: "Štefan", Address: "stefan@a.example"},
		To:      []netmail.Address{{Name: "Ann", Address: "ann@b.example"}, {Address: "bob@b.example"}},
		Date:    time.Date(2026, 5, 4, 14, 0, 0, 0, time.UTC),
		Subject: "Re: café Bcc: x", Text: "Café €5\n\nBye", HTML: "<p>Café €5</p><p>Bye</p>",
		Attachments: []mail.Attachment{
			{Name: "prices.csv", Type: "text/csv", Data: []byte("caf\xe9")},
			{Name: "attachment-2.png", Type: "image/png", Data: []byte("PNG")},
		},
	}
	if diff := cmp.Diff(want, Parse([]byte(reply))); diff != "" {
		t.Error(diff)
	}
}

func TestParse_FileNameInAnyCharset(t *testing.T) {
	for params, want := range map[string]string{
		"filename*=iso-8859-1''m%FCde.txt":                       "müde.txt",
		"filename*0*=ISO-8859-2'sk'%E8aj; filename*1*=n%EDk.txt": "čajník.txt",
		"filename*=utf-8''m%C3%BCde.txt":                         "müde.txt",
		"filename*=''plain.txt":                                  "plain.txt",
	} {
		m := Parse([]byte("Content-Type: text/plain\nContent-Disposition: attachment; " + params + "\n\nHello"))
		if len(m.Attachments) != 1 || m.Attachments[0].Name != want || m.Problem != "" {
			t.Errorf("%s: got %+v and the problem %q, want %q", params, m.Attachments, m.Problem, want)
		}
	}
}

var damaged = []struct {
	raw, text string
	problem   bool
}{
	{"Content-Type: text/plain; charset=iso-8859-1\n\ncafé", "café", false},
	{"Content-Type: text/plain; charset=utf-8\n\ncaf\xe9", "café", true},
	{"Content-Type: text/plain; charset=unknown\n\ncaf\xe9", "café", true},
	{"Content-Type: text/html\n\n<meta charset=windows-1250>\xe8aj", "čaj", false},
	{"Content-Type: multipart/mixed; boundary=b\n\nHello", "Hello", true},
	{"Content-Type: multipart/mixed\n\nHello", "Hello", true},
	{"Content-Type: multipart/mixed; boundary=b\n\n--b\n\nHello\n--b--\nMore", "Hello", true},
	{"Content-Transfer-Encoding: base64\n\nSGVsbG8h!!!", "Hello!", true},
	{"Subject: x\r\n\r\na\x00\x1b\r\nb", "a\nb", false},
	{"Not an email", "Not an email", true},
}

func TestDamagedMessagesStayReadable(t *testing.T) {
	for _, c := range damaged {
		if m := Parse([]byte(c.raw)); m.Text != c.text || (m.Problem != "") != c.problem {
			t.Errorf("%q: text %q, problem %q", c.raw, m.Text, m.Problem)
		}
	}
}

func TestBounceStatus(t *testing.T) {
	for _, c := range []struct {
		action, status, diagnostic string
		failed, invalid            bool
	}{
		{"failed", "5.1.1", "550 No", true, true},
		{"failed", "5.0.0", "550 User unknown", true, true},
		{"failed", "5.1.1", "550 Sender address rejected: User unknown", true, false},
		{"failed", "5.1.1", "550 IP address blocklisted", true, false},
		{"failed", "5.2.2", "552 Mailbox full", true, false},
		{"failed", "5.7.1", "550 PTR record does not exist", true, false},
		{"failed", "4.4.7", "Timeout", true, false},
		{"delayed", "4.1.1", "450 User unknown", false, false},
		{"delivered", "2.0.0", "250 OK", false, false},
	} {
		m := Parse(fmt.Appendf(nil, report, c.action, c.status, c.diagnostic))
		if diff := cmp.Diff(&Bounce{MessageID: "1@b.example",
			Recipients: []BouncedRecipient{{"bob@a.example", c.action, c.status, c.diagnostic}}}, m.Bounce); diff != "" {
			t.Fatal(diff)
		}
		if failed, invalid := m.Bounce.Failed(), m.Bounce.Recipients[0].Invalid(); failed != c.failed || invalid != c.invalid || !m.Automated {
			t.Errorf("%v: failed %t, invalid %t, automated %t", c, failed, invalid, m.Automated)
		}
	}
}

func TestBounceInProse(t *testing.T) {
	m := Parse([]byte("From: MAILER-DAEMON\nTo: ann@b.example\nSubject: failure notice\n\nMail of ann@b.example\n" +
		"<bob@a.example>:\nOver quota\n<eve@a.example>:\n550 5.1.1 No\n\nMessage-ID: <1@b.example>\nCc: joe@a.example\n"))
	want := &Bounce{MessageID: "1@b.example",
		Recipients: []BouncedRecipient{{"bob@a.example", "failed", "", "Over quota"}, {"eve@a.example", "failed", "5.1.1", "550 5.1.1 No"}}}
	if diff := cmp.Diff(want, m.Bounce); diff != "" {
		t.Error(diff)
	}
}

func TestAutomated(t *testing.T) {
	for header, want := range map[string][2]bool{
		"Auto-Submitted: no":                                       {false, false},
		"Subject: Out of office next week":                         {false, false},
		"Subject: Re: Automatic reply: Offer":                      {false, false},
		"Subject: Undeliverable parcel":                            {false, false},
		"Subject: Automatic reply: Offer":                          {true, true},
		"Return-Path: <>\nAuto-Submitted: Auto-Replied (vacation)": {true, true},
		"Auto-Submitted: auto-generated":                           {false, true},
		"Precedence: bulk":                                         {false, true},
		"List-Id: <news.a.example>":                                {false, true},
		"From: shop-no-reply@a.example":                            {false, true},
	} {
		m := Parse([]byte(header + "\nFrom: bob@a.example\n\nWe cannot deliver this week."))
		if got := [2]bool{m.AutoReply, m.Automated}; got != want || m.Bounce != nil {
			t.Errorf("%s: auto-reply and automated are %v, want %v; bounce %v", header, got, want, m.Bounce)
		}
	}
}

func TestSplitQuote(t *testing.T) {
	for _, c := range [][2]string{
		{"Yes", "On 4 May 2026 at 10:00, Ann <\nann@b.example> wrote:\n\n> OK?"},
		{"Áno", "Dňa 4. 5. 2026 Ann napísala:\n> OK?\n\n-- \nBob"},
		{"Oui", "________\nDe : Ann\nEnvoyé : lundi\nObjet : Devis\n\nOK ?"},
		{"See:", "> OK?"},
		{"Ann wrote:\n> One?\nYes\n> Two?\nNo", ""},
		{"> Only a quote", ""},
		{"Please ship\nFrom: Lyon\nTo: Madrid\nDate: Monday", ""},
		{"FYI\n---- Forwarded message ----\nFrom: Ann\nDate: Monday\nSubject: Offer", ""},
	} {
		if reply, quoted := SplitQuote(c[0] + "\n" + c[1]); reply != c[0] || quoted != c[1] {
			t.Errorf("%q: got %q and %q", c, reply, quoted)
		}
	}
}

func TestHostileInputIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("parses large messages")
	}
	const size = 4 << 20
	fill := func(s string) string { return strings.Repeat(s, size/len(s)) }
	const multipart = "Content-Type: multipart/mixed; boundary=%[1]v\n\n--%[1]v\n"
	var nested strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&nested, multipart, i)
	}
	for name, raw := range map[string]string{
		"nesting":    nested.String() + "\n" + fill("x"),
		"parts":      fmt.Sprintf(multipart, "b") + fill("\nx\n--b\n"),
		"boundary":   fmt.Sprintf(multipart, strings.Repeat("b", 5000)) + fill("\nx"),
		"parameters": fmt.Sprintf(multipart, "b") + fill("Content-Type: a/b"+strings.Repeat(`;a="=?`, 800)+"\n\n--b\n"),
		"charsets":   fmt.Sprintf(multipart, "b") + fill("\n"+strings.Repeat("\xe9", 16000)+"\n--b\n"),
		"base64":     "Content-Transfer-Encoding: base64\n\n" + fill("!"),
		"headers":    fill("To: a@b.example\n"),
		"comments":   "From: " + fill("("),
		"words":      "Subject: " + fill("=?a?q?"),
		"HTML":       "Content-Type: text/html\n\n" + fill("<blockquote><b><p>x"),
		"bounce":     "From: postmaster@a.example\n\n" + fill("Final-Recipient: a\n\n"),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		start := time.Now()
		m := Parse([]byte(raw))
		runtime.ReadMemStats(&after)
		factor := (after.TotalAlloc - before.TotalAlloc) / size
		t.Logf("%s: %v, allocated %d times its size", name, time.Since(start), factor)
		if checkInvariants(t, m); factor > 100 || m.Problem == "" {
			t.Errorf("%s: allocated %d times its size, problem %q", name, factor, m.Problem)
		}
	}
}

// Beyond a fixed amount for the text, a message needs memory only for its decoded attachments.
func TestLargeMessageIsNotCopied(t *testing.T) {
	const size, multipart = 24 << 20, "Content-Type: multipart/mixed; boundary=b\n\n"
	for name, c := range map[string][2]string{
		"header":      {"", "a:\n"},
		"part header": {multipart + "--b\n", "a:\n"},
		"preamble":    {multipart, "x"},
		"base64":      {multipart + "--b\nContent-Type: a/b\nContent-Transfer-Encoding: base64\n\n", "AAAA"},
		"messages":    {"", "Content-Type: message/rfc822\n\n"},
		"texts":       {multipart, "--b\n\n" + strings.Repeat("x", 1<<20) + "\n"},
	} {
		raw := []byte(c[0] + strings.Repeat(c[1], size/len(c[1])))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Parse(raw)
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > size {
			t.Errorf("%s: allocated %d MiB", name, (after.TotalAlloc-before.TotalAlloc)>>20)
		}
	}
}

func TestLongAttachmentsAreIntact(t *testing.T) {
	const n = chunkBytes + 1
	want := bytes.Repeat([]byte("a\xff "), n)
	for _, encoded := range []string{
		"base64\n\n" + strings.Repeat(base64.StdEncoding.EncodeToString(want[:3])+"\r\n", n),
		"quoted-printable\n\n" + strings.Repeat("a=FF=20", n),
		"quoted-printable\n\n" + strings.Repeat("a=FF =\r\n", n),
	} {
		m := Parse([]byte("Content-Type: a/b\nContent-Transfer-Encoding: " + encoded))
		if m.Problem != "" || !bytes.Equal(m.Attachments[0].Data, want) {
			t.Errorf("%.30q: got %d bytes, want %d; problem %q", encoded, len(m.Attachments[0].Data), len(want), m.Problem)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(bytes.Repeat([]byte("Content-Type: multipart/digest; boundary=b\n\n--b\n"), maxDepth+1))
	f.Add([]byte("To: " + strings.Repeat("a:(", 100) + "\nContent-Transfer-Encoding: quoted-printable\n\n=\r=="))
	f.Add([]byte(reply))
	f.Add(fmt.Appendf(nil, report, "failed", "5.1.1", "550 No"))
	for _, c := range damaged {
		f.Add([]byte(c.raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) { checkInvariants(t, Parse(raw)) })
}

func checkInvariants(t *testing.T, m *Message) {
	t.Helper()
	if strings.HasPrefix(m.Problem, panicProblem) {
		t.Error(m.Problem)
	}
	values := append([]string{m.ID, m.Subject, m.Problem, strings.NewReplacer("\n", "", "\t", "").Replace(m.Text + m.HTML)}, m.References...)
	for _, a := range append(append(m.To, m.Cc...), m.From, m.ReplyTo) {
		values = append(values, a.Name, a.Address)
	}
	for _, a := range m.Attachments {
		values = append(values, a.Name, a.Type)
		if strings.Trim(a.Name, ".") == "" || len(a.Name) > maxNameBytes || strings.ContainsAny(a.Name, `/\`) {
			t.Errorf("unsafe file name %q", a.Name)
		}
	}
	if m.Bounce != nil {
		values = append(values, m.Bounce.MessageID)
		for _, r := range m.Bounce.Recipients {
			values = append(values, r.Address, r.Action, r.Status, r.Diagnostic)
		}
	}
	for _, v := range values {
		if !utf8.ValidString(v) || strings.ContainsFunc(v, unicode.IsControl) {
			t.Errorf("invalid text %.200q", v)
		}
	}
	if reply, quoted := SplitQuote(m.Text); len(strings.Fields(reply+" "+quoted)) != len(strings.Fields(m.Text)) {
		t.Errorf("SplitQuote loses words of %.200q", m.Text)
	}
}
