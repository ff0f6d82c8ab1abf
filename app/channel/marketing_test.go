package channel_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// reportAsSpam delivers a feedback report with a redacted recipient to news@example.com.
func (e *emailTest) reportAsSpam(messageID string) {
	const report = "From: fbl@provider.test\nTo: news@example.com\nMessage-ID: <report.%s>\n" +
		"Content-Type: multipart/report; report-type=feedback-report; boundary=b\n\n" +
		"--b\nContent-Type: message/feedback-report\n\nFeedback-Type: abuse\nOriginal-Rcpt-To: redacted@acme.test\n" +
		"--b\nContent-Type: text/rfc822-headers\n\nMessage-ID: <%[1]s>\n--b--\n"
	must(e.t, e.mail.Deliver("news@example.com", fmt.Appendf(nil, strings.ReplaceAll(report, "\n", "\r\n"), messageID)))
}

func TestMarketing_SenderDesignAndComplaints(t *testing.T) {
	e := newEmailTest(t, "")
	ctx := t.Context()
	_, manager := e.user("mia@example.com", "manager")
	e.connect(manager, api.MailboxSettings{Address: "mia@example.com"})
	e.connect(e.Client, api.MailboxSettings{Address: "news@example.com", Kind: api.MailboxSupport})
	e.connect(e.Client, api.MailboxSettings{Address: "board@example.com", Kind: api.MailboxShared, Roles: []string{"admin"}})
	const design = `<!doctype html><style>p > a{background:#0a58ca}</style><body bgcolor="#eeeeee">` +
		`<!--[if mso]><v:rect href="https://shop.example/%s"/><![endif]--><p>News</p>`
	body := fmt.Sprintf(design, "{{ last_name }}") + strings.Repeat("<p>More news</p>", 6000)
	e.Create(t, "message_template", api.Fields{"name": "News", "entity": "contact", "subject": "News", "body": body})
	e.Create(t, "consent", api.Fields{"contact": e.contact, "purpose": "newsletter", "given": "2020-01-01T00:00:00Z"})
	id := e.createAs(manager, "campaign", api.Fields{"name": "Spring", "template": "News", "sender_name": "Seeds, Inc."})
	for _, sender := range []string{"mia@example.com", "board@example.com", "ceo@bank.test"} {
		e.Patch(t, "campaign", id, api.Fields{"sender": sender})
		e.wantCode(crm.CodeForbidden)(manager.Campaigns().Send(ctx, id, time.Time{}, 0))
	}
	e.Patch(t, "campaign", id, api.Fields{"sender": "news@example.com"})
	e.wantCode("")(manager.Campaigns().Test(ctx, id, "proof@acme.test", 0))
	e.one("campaign", "test_to == null && last_error == null")
	e.wantCode("")(manager.Campaigns().Send(ctx, id, time.Time{}, 0))
	e.one("campaign_member", `status == "sent"`)
	draft, err := e.sales.Emails().Compose(ctx, "contact", e.contact, "News")
	must(t, err)
	e.awaitDelivery(e.send(draft.NewEmail, "eva@acme.test"), "sent", "")
	caught := e.mail.Caught()
	for i := range 3 {
		m := caught[i].Parse()
		if !strings.HasPrefix(m.HTML, fmt.Sprintf(design, "Costa")) {
			t.Errorf("email %d lost its design: %.300s", i, m.HTML)
		}
		if i < 2 && (m.From.String() != `"Seeds, Inc." <news@example.com>` || m.ReplyTo.Address != "") {
			t.Errorf("email %d is from %v, with replies to %v", i, m.From, m.ReplyTo)
		}
	}

	claim, _, _ := strings.Cut(caught[1].Parse().ID, ".")
	e.reportAsSpam(claim + "." + strings.Repeat("0", 32) + "@example.com")
	e.reportAsSpam(caught[2].Parse().ID)
	e.one("suppression", `email == "eva@acme.test"`)
	e.WantCount(t, "suppression", "", 1)
	e.reportAsSpam(caught[1].Parse().ID)
	e.one("contact", "has_opted_out_of_email && consents == null")
	e.WantCount(t, "suppression", `reason == "complained"`, 2)
	e.WantCount(t, "case", "", 0)
	if r, err := manager.Campaigns().Results(ctx, id); err != nil || r.Complained != 1 || r.Bounced+r.Replied != 0 {
		t.Errorf("got %+v, %v, want only a complaint", r, err)
	}
}
