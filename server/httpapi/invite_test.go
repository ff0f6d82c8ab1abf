package httpapi_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// enableMail configures the node to send email, and returns the sink that receives it.
func (s *signInServer) enableMail(t *testing.T) *smtpsink.Sink {
	sink := smtpsink.New(t, nil, false, nil)
	s.setMailServer(sink.Addr)
	return sink
}

var linkSecret = regexp.MustCompile(`http://127\.0\.0\.1:\d+/\S+#\w+=(\w+)\n`)

// A user invited by email signs in with the link in the message. The link is not returned to the inviter.
func TestInvite_ByEmail(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	invite := func(want int) string {
		return s.do(t, "system", "POST", "/api/v1/user/"+s.ana+"/invitation", `{"send_email":true}`, want)
	}
	if response := invite(503); !strings.Contains(response, `"mail_unavailable"`) {
		t.Errorf("without email settings: got %s, want mail_unavailable", response)
	}
	sink := s.enableMail(t)
	s.do(t, "system", "PATCH", "/api/v1/user/"+s.ana, `{"locale":"sk-SK"}`, 200)
	var invitation api.Invitation
	must(t, json.Unmarshal([]byte(invite(201)), &invitation))
	email := sink.Next(t)
	sentToAna := invitation.SentTo == "ana@example.com" && email.To == "ana@example.com"
	inSlovak := strings.HasPrefix(email.Text, "Dobrý deň, ana")
	if invitation.URL != "" || !sentToAna || !strings.Contains(email.Subject, "Acme") || !inSlovak {
		t.Errorf("got response %+v and email %+v, want a Slovak email to ana and no link in the response", invitation, email)
	}
	secret := linkSecret.FindStringSubmatch(email.Text)
	if secret == nil {
		t.Fatalf("no link in %q", email.Text)
	}
	s.webClient().want(t, "POST", "/api/v1/session", fmt.Sprintf(`{"invitation":%q,"password":"ladder quartz violin"}`, secret[1]), 201, "ana@example.com")

	s.do(t, "system", "PATCH", "/api/v1/user/"+s.ana, `{"email":"nobody@example.com"}`, 200)
	if response := invite(502); !strings.Contains(response, "no such person") {
		t.Errorf("unknown recipient: got %s, want the mail server's error", response)
	}
}

func (s *testServer) setMailServer(addr string) {
	s.tb.Helper()
	server := api.MailServer{Server: addr, From: "Acme <service@example.com>"}
	_, err := s.hq.Client.Company().SetMailServer(s.tb.Context(), api.MailServerInput{MailServer: server})
	must(s.tb, err)
}
