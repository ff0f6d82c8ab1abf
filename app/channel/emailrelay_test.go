package channel_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestEmail_RelayedEmailIsAnsweredToItsAuthor(t *testing.T) {
	e := newEmailTest(t, "")
	const (
		support, rui = "crm@example.com", "rui@acme.test"
		list         = "List-Id: <crm.example.com>\r\nPrecedence: list"
		replyTo      = "Reply-To: " + rui
		author       = "X-Original-From: Rui <" + rui + ">"
		listPassed   = "Authentication-Results: mx.example.com; dkim=pass header.d=example.com"
		authorPassed = "X-Original-Authentication-Results: mx.example.com; dmarc=pass header.from=acme.test"
		mailman      = "X-Mailman-Version: 3.3.8"
	)
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	for _, test := range []struct {
		name, from string
		headers    []string
		attributed bool
	}{
		{"Google group", support, []string{list, replyTo, author, listPassed, authorPassed}, true},
		{"server without checks", support, []string{list, "X-Original-Sender: " + rui}, true},
		{"group that keeps From", rui, []string{list, "Reply-To: " + support}, true},
		{"Microsoft 365 group", rui, []string{"X-Auto-Response-Suppress: DR, OOF, AutoReply", "To: team@example.com"}, true},
		{"only Reply-To", support, []string{list, replyTo}, false},
		{"forged author", support, []string{list, author, listPassed, "X-Original-" + failedDMARC}, false},
		{"two authors", support, []string{list, author, "X-Original-Sender: kit@evil.test"}, false},
		{"forged group", support, []string{list, author, failedDMARC, authorPassed}, false},
		{"unconfirmed group", support, []string{list, author, "Authentication-Results: mx; spf=none", listPassed, authorPassed}, false},
		{"foreign group", "all@other.test", []string{list, author, "List-Post: <mailto:all@other.test>"}, false},
		{"Mailman", support, []string{list, mailman, replyTo, author, listPassed, authorPassed}, false},
		{"Mailman with replies to the list", support, []string{list, mailman, "Reply-To: " + support, "Cc: " + rui}, false},
		{"form", support, []string{replyTo, author, "Auto-Submitted: auto-generated"}, false},
		{"form service", "no-reply@forms.test", []string{replyTo}, false},
		{"web server", "wordpress@example.com", []string{replyTo}, false},
		{"nested group", "info@example.com", []string{"List-Id: <info.example.com>", author}, false},
		{"form to an alias", support, []string{replyTo, "To: contact@example.com"}, false},
		{"form to a group", support, []string{list, replyTo, "X-Original-Sender: " + support}, false},
	} {
		e.deliver(support, test.from, test.name, test.headers...)
		c := e.one("case", fmt.Sprintf("subject == %q", test.name))
		draft, err := e.sales.Emails().Compose(t.Context(), "case", c.ID, "")
		if (c.Text("contact") == e.contact) != test.attributed || err != nil || len(draft.To) != 1 || !strings.EqualFold(draft.To[0], rui) {
			t.Fatalf("%s: got the case %s and a reply to %v, %v", test.name, c.Fields, draft.To, err)
		}
		sent := e.send(draft.NewEmail, rui)
		e.awaitDelivery(sent, "sent", "")
		answer := e.one("activity", fmt.Sprintf("id == %q", sent))
		cites := "In-Reply-To: <" + answer.Text("message_id") + ">"
		e.deliver(support, test.from, "Again: "+test.name, append(test.headers, cites)...)
		e.one("activity", fmt.Sprintf(`subject == %q && case == %q && direction == "in"`, "Again: "+test.name, c.ID))
	}
	e.WantCount(t, "held_email", "", 0)
}

func TestEmail_EchoOfOurEmailOpensNoCase(t *testing.T) {
	e := newEmailTest(t, "")
	const support, list = "help@example.com", "all@other.test"
	e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
	e.awaitDelivery(e.send(api.NewEmail{From: support}, list), "sent", "")
	rewrites := [][2]string{
		{"Message-ID", "Message-ID: <1@other.test>"}, {"From", "From: " + list + "\r\nReply-To: " + support}, {"X-Tradepost-ID", "X-Other: 1"},
	}
	for combination := range 1 << len(rewrites) {
		raw := slices.Concat([]byte("List-Id: <all.other.test>\r\n"), e.mail.CaughtFor(list)[0].Raw)
		for i, r := range rewrites {
			if combination&(1<<i) != 0 {
				raw = regexp.MustCompile(`(?im)^`+r[0]+`:.*\n([ \t].*\n)*`).ReplaceAll(raw, []byte(r[1]+"\r\n"))
			}
		}
		must(t, e.mail.Deliver(support, raw))
	}
	e.deliver(support, "rui@acme.test", "Last")
	e.one("case", `subject == "Last"`)
	e.WantCount(t, "case", "", 1)
	e.WantColumn(t, "activity", "", "subject", "Hello", "Last")
	e.WantColumn(t, "held_email", "", "reason", "echo", "echo", "own_address") // the other five are duplicates
}

// The customer's program answers each email that it gets.
func TestEmail_LoopWithAWorkflowEnds(t *testing.T) {
	const support, rui = "help@example.com", "rui@acme.test"
	const onCase, onEmail = `entity: case, trigger: {type: created}`, `entity: activity, trigger: {type: created, condition: 'direction == "in"'}`
	for name, test := range map[string]struct {
		trigger, submitted string
		answers            int
	}{
		"each case":       {onCase, "no", 10},
		"each email":      {onEmail, "no", 10},
		"automatic reply": {onEmail, "auto-replied", 1},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEmailTest(t, "")
			e.ApplyWorkflow(t, "{name: thanks, "+test.trigger+", steps: [{type: email, to: [contact], subject: Thanks, body: Thanks}]}")
			e.connect(e.Client, api.MailboxSettings{Address: support, Kind: "support"})
			e.deliver(support, rui, "Leak")
			for i := range test.answers {
				servertest.Eventually(t, func() error {
					if n := len(e.mail.CaughtFor(rui)); n != i+1 {
						return fmt.Errorf("got %d emails, want %d", n, i+1)
					}
					return nil
				})
				e.deliver(support, rui, fmt.Sprint("Ticket ", i), "Auto-Submitted: "+test.submitted)
			}
			e.awaitDelivery(e.one("activity", `delivery == "failed"`).ID, "failed", "mail loop")
			e.WantCount(t, "activity", `direction == "in"`, test.answers+1)
			e.WantCount(t, "activity", `direction == "out"`, test.answers+1)
		})
	}
}
