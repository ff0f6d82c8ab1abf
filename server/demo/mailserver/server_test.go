package mailserver_test

import (
	"io"
	"net/http"
	"net/smtp"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2/imapclient"

	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T) *mailserver.Server {
	s, err := mailserver.Start()
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestSpecialAddressesAnswerToTheSendersInbox(t *testing.T) {
	s := start(t)
	const sender = "away@a.example" // would answer the answers, if they had a sender
	send := func(to ...string) error {
		return smtp.SendMail(s.SMTPAddr, nil, sender, to, []byte("Message-ID: <1@a.example>\r\n\r\nHello"))
	}
	if err := send("reject@b.example"); err == nil {
		t.Error("reject@ accepted a message")
	}
	must(t, send("bounce+1@b.example", "away@b.example", "bob@b.example"))
	answers := s.CaughtFor(sender)
	if len(answers) != 2 || !answers[1].Parse().AutoReply {
		t.Fatalf("got answers %s", answers)
	}
	if b := answers[0].Parse().Bounce; b == nil || b.MessageID != "1@a.example" || !b.Recipients[0].Invalid() {
		t.Errorf("got bounce %+v", b)
	}
	c, err := imapclient.DialInsecure(s.IMAPAddr, nil)
	must(t, err)
	defer c.Close()
	if c.Login(sender, "wrong").Wait() == nil {
		t.Error("a wrong password was accepted")
	}
	must(t, c.Login(sender, s.Password).Wait())
	if inbox, err := c.Select("INBOX", nil).Wait(); err != nil || inbox.NumMessages != 2 {
		t.Errorf("got inbox %+v, %v", inbox, err)
	}
}

func TestCatcherShowsAndAnswersMail(t *testing.T) {
	s := start(t)
	sent, err := s.Send(mailserver.Draft{From: "ann@a.example", To: "Žofia <zofia@b.example>",
		Subject: "Offer", Text: "Hello", HTML: "<b>Hello</b><script>x</script>",
		Attachments: []mail.Attachment{{Name: "offer.pdf", Type: "application/pdf", Data: []byte("%PDF")}}})
	must(t, err)
	read := func(r *http.Response, err error) string {
		must(t, err)
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		must(t, err)
		return string(body)
	}
	for path, want := range map[string]string{
		"?message=1":                  "<b>Hello</b></div>",
		"?message=2":                  "no such message",
		"file?message=1&attachment=0": "%PDF",
		"messages?to=zofia@b.example": `"subject":"Offer"`,
		"../wrong/messages":           "not valid",
	} {
		if got := read(http.Get(s.URL + path)); !strings.Contains(got, want) {
			t.Errorf("%s: no %q in %s", path, want, got)
		}
	}
	read(http.PostForm(s.URL+"send", url.Values{"message": {"1"}, "text": {"Yes"}}))
	reply := s.CaughtFor("ann@a.example")[0].Parse()
	if reply.From.Name != "Žofia" || !slices.Equal(reply.References, []string{sent.Parse().ID}) || !strings.HasSuffix(reply.Text, "> Hello") {
		t.Errorf("got reply %+v", reply)
	}
}
