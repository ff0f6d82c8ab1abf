package httpapi

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// enableMail configures the node to send email, and returns the sink that receives it.
func (d *door) posted(t *testing.T) *smtpsink.Sink {
	sink := smtpsink.New(t, nil, false, nil)
	sender := &mail.Sender{Settings: mail.Settings{Server: sink.Addr, From: "Acme <service@example.com>", Plain: true}, Allowed: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	d.restart(func(c *setup) {
		c.Core.Mail = app.Mailer{Sender: sender, Address: "https://lisbon.example.com", Company: "Acme"}
	})
	return sink
}

var secretIn = regexp.MustCompile(`https://lisbon\.example\.com/\S+#\w+=(\w+)\n`)

// A user invited by email signs in with the link in the message. The link is not returned to the inviter.
func TestInvite_ByMail(t *testing.T) {
	d := newDoor(t)
	invite := func(want int) string {
		return d.do(t, "system", "POST", "/api/v1/user/"+d.ana+"/invitation", `{"mail":true}`, want)
	}
	if answer := invite(503); !strings.Contains(answer, `"mail_unavailable"`) {
		t.Errorf("without settings: %s", answer)
	}
	sink := d.posted(t)
	d.do(t, "system", "PATCH", "/api/v1/user/"+d.ana, `{"locale":"sk-SK"}`, 200)
	var in api.Invitation
	must(t, json.Unmarshal([]byte(invite(201)), &in))
	l := sink.Next(t)
	if in.Path != "" || in.SentTo != "ana@example.com" || l.To != "ana@example.com" || !strings.Contains(l.Subject, "Acme") || !strings.HasPrefix(l.Text, "Dobrý deň, ana") {
		t.Errorf("response %+v, email %+v", in, l)
	}
	secret := secretIn.FindStringSubmatch(l.Text)
	if secret == nil {
		t.Fatalf("no link in %q", l.Text)
	}
	d.guest().want(t, "POST", "/api/v1/session", fmt.Sprintf(`{"invitation":%q,"password":"ladder quartz violin"}`, secret[1]), 201, "ana@example.com")

	d.do(t, "system", "PATCH", "/api/v1/user/"+d.ana, `{"email":"nobody@example.com"}`, 200)
	if answer := invite(502); !strings.Contains(answer, "no such person") {
		t.Errorf("unknown recipient: %s", answer)
	}
}
