package channel_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// addConsentForm creates the form "news", and returns the input that checks its consent box.
func addConsentForm(t *testing.T, n *servertest.Node) string {
	n.Create(t, "web_form", api.Fields{"name": "news", "title": "News", "form_fields": "last_name",
		"consent_purpose": "news", "consent_text": "Send me news."})
	embed, err := n.Client.Channels().FormEmbed(t.Context(), "news")
	must(t, err)
	return "&_consent=" + regexp.MustCompile(`"_consent" value="(\w+)"`).FindStringSubmatch(embed.HTML)[1]
}

var consentLink = regexp.MustCompile(`/forms/confirm/[\w-]+`)

func openConsentLink(t *testing.T, n *servertest.Node, method, link string, want int) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, n.Client.BaseURL+link, nil)
	must(t, err)
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if must(t, err); resp.StatusCode != want {
		t.Errorf("%s %s: got %d, want %d", method, link, resp.StatusCode, want)
	}
	return string(page)
}

func TestWebForm_ConsentFromABranchWaitsForAMailServer(t *testing.T) {
	t.Parallel()
	master, branch := servertest.NewPair(t)
	consent := addConsentForm(t, master)
	foreign := master.Create(t, "activity", api.Fields{"sender": "holm@example.com", "at": time.Now(),
		"lead": master.Create(t, "lead", api.Fields{"email": "holm@example.com"})})
	branch.CatchUp(t)
	forged := queue.Values{crm.ConsentRequestTerms: crm.TextValue(fmt.Sprintf(`{"submission":%q,"form":"news"}`, foreign))}
	op := forged.Op(crm.OpCreate, crm.EntityConsentRequest, branch.App().NewID())
	_, err := branch.App().Commit(t.Context(), app.Caller{Actor: "operator"}, crm.Request{Intent: "forged", Ops: []crm.Op{op}})
	must(t, err)
	submitForm(t, branch, "news?lang=fr", 1, "last_name=BuyPills&email=alves@example.com"+consent, 200)
	master.AwaitRecords(t, "review", 0)

	sink := smtpsink.New(t, nil, false, nil)
	master.SetMailServer(t, sink.Addr, "crm@example.com")
	m := sink.Next(t)
	if m.To != "alves@example.com" || !strings.Contains(m.Subject, "Confirmez") || strings.Contains(m.Subject+m.Text, "BuyPills") {
		t.Fatalf("got %+v, want a French email without the visitor's text", m)
	}
	link := consentLink.FindString(m.Text)
	if page := openConsentLink(t, master, "GET", link, 200); !strings.Contains(page, "Send me news.") {
		t.Errorf("the page lacks the consent's text: %s", page)
	}
	openConsentLink(t, master, "POST", link[:len(link)-8]+"AAAAAAAA", 404)
	master.WantCount(t, "consent", "", 0)
	openConsentLink(t, master, "POST", link, 200)
	branch.CatchUp(t)
	branch.WantColumn(t, "lead", "", "consents", "news:email")
	branch.WantColumn(t, "consent", "", "text", "Send me news.")
}

func TestWebForm_ConsentLinks(t *testing.T) {
	w := servertest.NewStandalone(t)
	consent, submissions := addConsentForm(t, w.Node), 0
	submit := func(name string) {
		submissions++
		submitForm(t, w.Node, "news", submissions, fmt.Sprintf("last_name=N%d&email=%s@example.com%s", submissions, name, consent), 200)
	}
	linkFor := func(name string) string {
		submit(name)
		return consentLink.FindString(w.Mail.Next(t).Text)
	}

	// Only the confirmation ends an opt-out, and only once.
	dias := w.Create(t, "contact", api.Fields{"email": "dias@example.com", "has_opted_out_of_email": true})
	link := linkFor("dias")
	if page := openConsentLink(t, w.Node, "GET", link, 200); !strings.Contains(page, "I unsubscribed earlier") {
		t.Errorf("the page does not say that it ends the opt-out: %s", page)
	}
	w.WantCount(t, "contact", "has_opted_out_of_email && consents == null", 1)
	openConsentLink(t, w.Node, "POST", link, 200)
	w.WantColumn(t, "contact", "has_opted_out_of_email != true", "consents", "news:email")
	w.Patch(t, "contact", dias, api.Fields{"has_opted_out_of_email": true})
	openConsentLink(t, w.Node, "POST", link, 200)
	w.WantCount(t, "contact", "has_opted_out_of_email", 1)

	// A link is for one address.
	moved := w.Create(t, "contact", api.Fields{"email": "old@example.com"})
	link = linkFor("old")
	w.Patch(t, "contact", moved, api.Fields{"email": "new@example.com"})
	openConsentLink(t, w.Node, "POST", link, 404)

	link = linkFor("late")
	w.Create(t, "suppression", api.Fields{"email": "dead@example.com", "reason": "bounced"})
	for _, name := range strings.Fields("dead late late eva eva%2B1 e.va ev.a EVA%2B2") {
		submit(name)
	}
	servertest.Eventually(t, func() error {
		return queue.Read(t.Context(), &app.Call{App: w.App(), Consistency: app.Local}, func(rd *store.Reader) error {
			if n, err := rd.Count(crm.EntityConsentRequest); n > 0 || err != nil {
				return fmt.Errorf("%d requests are left, %v", n, err)
			}
			return nil
		})
	})
	w.AwaitQueuedJobs(t, "consent_email", api.QueuedWaiting, 0)
	if n := w.Mail.UnreadCount(); n != 3 {
		t.Errorf("got %d emails, want only 3 to the variants of eva", n)
	}
	w.Advance(t, 8*24*time.Hour)
	openConsentLink(t, w.Node, "POST", link, 404)
	w.WantCount(t, "consent", "", 1)
}
