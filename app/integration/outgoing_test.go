package integration

import (
	"errors"
	"fmt"
	"net"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

const dailyQuotaReply = "5.4.5 Daily user sending quota exceeded"

// awaitOutgoing returns the email that matches a filter, once it has a delivery state and note.
func awaitOutgoing(t *testing.T, n *servertest.Node, filter, state, note string) (found api.Record) {
	t.Helper()
	servertest.Eventually(t, func() error {
		for r, err := range n.Client.Records().List(t.Context(), "activity", client.Query{Filter: filter}) {
			if found = r; err != nil || r.Text("delivery") == state && strings.Contains(r.Text("delivery_note"), note) {
				return err
			}
		}
		return fmt.Errorf("%s: got %s, want %s with %q", filter, found.Fields, state, note)
	})
	return found
}

// awaitPostponed returns the only waiting job of a kind, once a rate limit has postponed it n times.
func awaitPostponed(t *testing.T, w *servertest.Standalone, kind string, n int) (job api.QueuedJob) {
	t.Helper()
	servertest.Eventually(t, func() error {
		page, err := w.Client.Jobs().List(t.Context(), client.JobQuery{State: api.QueuedWaiting, Kind: kind})
		if len(page.Items) != 1 || strings.Count(fmt.Sprint(page.Items[0].Attempts), "sending limit") != n {
			return fmt.Errorf("got %+v, %v, want a job that was postponed %d times", page, err, n)
		}
		job = page.Items[0]
		return nil
	})
	return job
}

func TestWorkflow_EmailIsSentAtMostOnce(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Create(t, "suppression", api.Fields{"email": "dead@example.com", "reason": "bounced"})
	w.ApplyWorkflow(t, `{name: hello, entity: contact, trigger: {type: created}, steps: [{type: email, subject: "{{ description }}", body: Hi,
		to: [email, silent@example.com, later@example.com, nobody@example.com, dead@example.com]}]}`)
	id := w.Create(t, "contact", api.Fields{
		"last_name": "Costa", "email": "costa@example.com", "description": "a\nBcc: x@example.com", "has_opted_out_of_email": true,
	})
	servertest.AwaitRuns(t, w.Client, "contact", id, "hello done email")
	for to, want := range map[string][2]string{
		"costa": {"sent"}, "silent": {"unknown"}, "later": {"queued", "try again"},
		"nobody": {"failed", "no such person"}, "dead": {"failed", "suppression list"},
	} {
		awaitOutgoing(t, w.Node, fmt.Sprintf(`recipients == "%s@example.com"`, to), want[0], want[1])
	}
	w.WantColumn(t, "suppression", "", "email", "dead@example.com", "nobody@example.com")
	w.AwaitQueuedJobs(t, "email", api.QueuedWaiting, 1)
	if m := w.Mail.NextByRecipient(t, 2)["costa@example.com"]; m.Subject != "a Bcc: x@example.com" || w.Mail.UnreadCount() > 0 {
		t.Errorf("got %s and %d more emails", m.Raw, w.Mail.UnreadCount())
	}
}

func TestOutgoing_WorkflowTemplateAndMarketing(t *testing.T) {
	w := servertest.NewStandalone(t)
	owner, _ := w.AddUser(t, "manager", "hq")
	english := w.Create(t, "message_template", api.Fields{"name": "Offer", "language": "en", "subject": "Hello", "body": "<p>Hi</p>"})
	w.Create(t, "message_template", api.Fields{"name": "Offer", "language": "fr", "subject": "Bonjour", "body": "<p>{{ recipient.last_name }}</p>"})
	w.ApplyWorkflow(t, `{name: offer, entity: opportunity, trigger: {type: changed, fields: [next_step]},
		steps: [{type: email, to: [account.email], template: Offer}]}`)
	w.ApplyWorkflow(t, `{name: news, entity: lead, trigger: {type: changed, fields: [title]},
		steps: [{type: email, to: [email], template: Offer, marketing: true}]}`)
	w.Patch(t, "message_template", english, api.Fields{"name": "Renamed"})

	lead := w.Create(t, "lead", api.Fields{"last_name": "<Roy>", "email": "roy@example.com", "locale": "fr-CA", "owner": owner})
	w.Patch(t, "lead", lead, api.Fields{"title": "CEO"})
	m := w.Mail.Next(t)
	if m.Subject != "Bonjour" || !strings.Contains(m.HTML, "&lt;Roy&gt;") || m.Header.Get("Reply-To") != "<manager@example.com>" {
		t.Errorf("got %s, want French, and replies to the owner", m.Raw)
	}
	token := path.Base(strings.Trim(m.Header.Get("List-Unsubscribe"), "<> "))
	if stored := awaitOutgoing(t, w.Node, "", "sent", ""); strings.Contains(stored.Text("html"), token) || !strings.Contains(m.HTML, token) {
		t.Errorf("got %s, want the unsubscribe link only in the email", stored.Fields)
	}
	must(t, campaign.Unsubscribe(t.Context(), w.App(), token))
	w.Patch(t, "lead", lead, api.Fields{"title": "CTO"})
	awaitOutgoing(t, w.Node, "", "failed", "opted out")

	account := w.Create(t, "account", api.Fields{"name": "Borealis", "email": "roy@example.com"})
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account})
	previous := ""
	for _, step := range []string{"Call", "Visit"} {
		w.Patch(t, "opportunity", deal, api.Fields{"next_step": step})
		if m = w.Mail.Next(t); m.Header.Get("In-Reply-To") != previous || m.Header.Get("List-Unsubscribe") != "" {
			t.Errorf("got %s, want a transactional reply to %q", m.Raw, previous)
		}
		previous = m.Header.Get("Message-ID")
	}
}

func TestOutgoing_RateLimitPostponesAnEmailWithHiddenValues(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Mail.Limit(0, 550, dailyQuotaReply)
	w.ApplyWorkflow(t, `{name: tell, entity: contact, trigger: {type: created},
		steps: [{type: email, to: [email], subject: Hi, body: "{{ account.annual_revenue }}"}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	w.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com", "account": account})
	const attempts = 8 // more than a failing job gets
	for n := 1; n < attempts; n++ {
		awaitPostponed(t, w, "email", n)
		w.Advance(t, 6*time.Minute)
	}
	job, stored := awaitPostponed(t, w, "email", attempts), awaitOutgoing(t, w.Node, `body == "[hidden]"`, "queued", "sending limit")
	var status api.Status
	must(t, w.Client.Diagnostics().Status(t.Context(), &status))
	jobs, err := w.Client.Jobs().QueueStatus(t.Context())
	if job.Activity != stored.ID || jobs.Retrying != 1 || !strings.Contains(status.MailError, dailyQuotaReply) {
		t.Errorf("got the job %+v, the queue %+v, %v and the status %q", job, jobs, err, status.MailError)
	}
	w.Patch(t, "account", account, api.Fields{"annual_revenue": "1.00 EUR"})
	w.Mail.RemoveLimit()
	w.Advance(t, 6*time.Minute)
	if m := w.Mail.Next(t); !strings.Contains(m.Text, "777") {
		t.Errorf("got %q, want the value from when the step ran", m.Text)
	}
	id, err := crm.ParseRecordID(stored.ID)
	must(t, err)
	servertest.Eventually(t, func() error {
		return queue.Read(t.Context(), mailboxes.SystemCall(w.App()), func(rd *store.Reader) error {
			r, err := rd.Record(crm.EntityEmailOriginal, id.Derive("original"))
			if r == nil || !r.Deleted || !r.Value(crm.OriginalContent).IsNull() {
				return fmt.Errorf("got %+v, %v, want the full text removed", r, err)
			}
			return nil
		})
	})
}

func TestOutgoing_ReportContinuesAfterARateLimit(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Mail.Limit(1, 550, dailyQuotaReply)
	report := w.Create(t, "saved_report", api.Fields{"name": "Accounts", "entity": "account", "group": "name", "measure": "count"})
	w.Create(t, "report_schedule", api.Fields{"report": report, "every": "day", "format": "csv", "to": "a@example.com b@example.com c@example.com"})
	w.Advance(t, 24*time.Hour)
	job := awaitPostponed(t, w, "report", 1)
	w.Mail.RemoveLimit()
	must(t, w.Client.Jobs().Retry(t.Context(), job.ID))
	w.AwaitQueuedJobs(t, "report", api.QueuedDone, 1)
	if w.Mail.NextByRecipient(t, 3); w.Mail.UnreadCount() > 0 {
		t.Error("a recipient got the report twice")
	}
}

func TestOutgoing_PortalInvitationAtAnOfflineBranch(t *testing.T) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		master.SetMailServer(t, sink.Addr, "crm@example.com")
		servertest.Eventually(t, func() error {
			if branch.App().Env().Keys.Ring().Empty() {
				return errors.New("the new branch has no keys yet")
			}
			return company.CheckLink(t.Context(), branch.App(), mail.Welcome)
		})
		master.Stop()
		account := branch.Create(t, "account", api.Fields{"name": "Borealis"})
		contact := branch.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com", "account": account})
		sink.Limit(0, 550, dailyQuotaReply)
		invitation, err := branch.Client.Customers().Invite(t.Context(), contact)
		if invitation.URL != "" || !strings.Contains(invitation.Postponed, "sending limit") {
			t.Fatalf("got %+v, %v, want the reason without the link", invitation, err)
		}
		sink.RemoveLimit()
		servertest.Eventually(t, func() error {
			if sink.UnreadCount() == 0 {
				return errors.New("no email")
			}
			return nil
		})
		m := sink.Next(t)
		if !strings.Contains(m.Text, "#link=") || !strings.Contains(m.HTML, "#link=") {
			t.Errorf("got %s, want the link", m.Raw)
		}
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		must(t, queue.Read(t.Context(), mailboxes.SystemCall(master.App()), func(rd *store.Reader) error {
			sent, err := outgoing.Recognize(rd, master.App().Env(), strings.Trim(m.Header.Get("Message-ID"), "<>"))
			if !sent.Notice || !sent.WentTo("Costa@example.com") || sent.WentTo("other@example.com") {
				t.Errorf("got %+v, want the notice to Costa", sent)
			}
			return err
		}))
	})
}

func TestOutgoing_PortalLinkIsReturnedOnlyIfTheServerIsUnreachable(t *testing.T) {
	w := servertest.NewStandalone(t)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	contact := w.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com", "account": account})
	invite := func(wantLink bool) {
		t.Helper()
		got, err := w.Client.Customers().Invite(t.Context(), contact)
		if got.Postponed == "" || (got.URL != "") != wantLink {
			t.Errorf("got %+v, %v, want it postponed, with a link: %t", got, err, wantLink)
		}
	}
	w.Mail.Limit(0, 421, "4.3.2 Service not available")
	invite(false)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, closed.Close())
	w.SetMailServer(t, closed.Addr().String(), "crm@example.com")
	invite(true)
}

func TestOutgoing_PostponedEmailsSpareTheServer(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Mail.Limit(0, 550, dailyQuotaReply)
	const emails = 16
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	for i := range emails {
		to := []string{fmt.Sprintf("n%d@example.com", i)}
		_, err := w.Client.Emails().Create(t.Context(), api.NewEmail{Entity: "account", Record: account, To: to, Subject: "Hi"})
		must(t, err)
	}
	for i := range emails {
		awaitOutgoing(t, w.Node, fmt.Sprintf(`recipients == "n%d@example.com"`, i), "queued", dailyQuotaReply)
	}
	w.Mail.RemoveLimit()
	w.Advance(t, 10*time.Second)
	awaitOutgoing(t, w.Node, fmt.Sprintf("delivery_note == %q", mail.RateLimitNote), "queued", "")
	servertest.Eventually(t, func() error {
		if w.Advance(t, time.Minute); w.Mail.UnreadCount() < emails {
			return errors.New("some emails are still postponed")
		}
		return nil
	})
	w.Mail.NextByRecipient(t, emails)
}

func TestOutgoing_ErasureRemovesAHiddenMention(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Mail.Limit(0, 550, dailyQuotaReply)
	w.ApplyWorkflow(t, `{name: tell, entity: contact, trigger: {type: created},
		steps: [{type: email, to: [email], subject: Hi, body: "{{ account.annual_revenue }}"}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	w.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com", "account": account})
	id, err := crm.ParseRecordID(awaitOutgoing(t, w.Node, `body == "[hidden]"`, "queued", "sending limit").ID)
	must(t, err)
	system := mailboxes.SystemCall(w.App())
	original := func() (r *crm.Record, version crm.Version) {
		must(t, queue.Read(t.Context(), system, func(rd *store.Reader) (err error) {
			r, err = rd.Record(crm.EntityEmailOriginal, id.Derive("original"))
			version = rd.Version(r)
			return err
		}))
		return r, version
	}
	content := crm.TextValue(string(queue.JSON(outgoing.Original{To: "costa@example.com", Text: "Ask\neva@b.test"})))
	op := queue.Values{crm.OriginalContent: content}.Op(crm.OpPatch, crm.EntityEmailOriginal, id.Derive("original"))
	_, op.BaseVersion = original()
	_, err = system.Commit(t.Context(), crm.Request{Intent: "email.deliver", Ops: []crm.Op{op}})
	must(t, err)
	for _, name := range []string{"rui", "eva"} {
		lead := w.Create(t, "lead", api.Fields{"last_name": name, "email": name + "@b.test"})
		_, err = w.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"lead:" + lead}, Reason: "request"})
		must(t, err)
		if r, _ := original(); r.Value(crm.OriginalContent).IsNull() != (name == "eva") {
			t.Errorf("after erasing %s: got %+v", name, r)
		}
	}
}
