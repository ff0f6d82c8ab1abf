package server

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
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// addConsentForm creates the form "news", and returns the input that checks its consent box.
func (n *testNode) addConsentForm(t *testing.T) string {
	n.mustCreate(t, "web_form", api.Fields{"name": "news", "title": "News", "form_fields": "last_name",
		"consent_purpose": "news", "consent_text": "Send me news."})
	embed, err := n.api.Channels().FormEmbed(t.Context(), "news")
	must(t, err)
	return "&_consent=" + regexp.MustCompile(`"_consent" value="(\w+)"`).FindStringSubmatch(embed.HTML)[1]
}

var consentLink = regexp.MustCompile(`/forms/confirm/[\w-]+`)

func (n *testNode) openConsentLink(t *testing.T, method, link string, want int, inputs ...string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, n.api.BaseURL+link, strings.NewReader(strings.Join(inputs, "&")))
	must(t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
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
	master, branch := newPair(t)
	consent := master.addConsentForm(t)
	foreign := master.mustCreate(t, "activity", api.Fields{"sender": "holm@example.com", "at": time.Now(),
		"lead": master.mustCreate(t, "lead", api.Fields{"email": "holm@example.com"})})
	catchUp(t, branch)
	forged := queue.Values{crm.ConsentRequestTerms: crm.TextValue(fmt.Sprintf(`{"submission":%q,"form":"news"}`, foreign))}
	op := forged.Op(crm.OpCreate, crm.EntityConsentRequest, branch.app.NewID())
	_, err := branch.app.Commit(t.Context(), app.Caller{Actor: "operator"}, crm.Request{Intent: "forged", Ops: []crm.Op{op}})
	must(t, err)
	branch.submitForm(t, "news?lang=fr", 1, "last_name=BuyPills&email=alves@example.com"+consent, 200)
	master.awaitRecords(t, "review", 0)

	sink := smtpsink.New(t, nil, false, nil)
	master.setMailServer(t, sink.Addr, "crm@example.com")
	m := sink.Next(t)
	if m.To != "alves@example.com" || !strings.Contains(m.Subject, "Confirmez") || strings.Contains(m.Subject+m.Text, "BuyPills") {
		t.Fatalf("got %+v, want a French email without the visitor's text", m)
	}
	link := consentLink.FindString(m.Text)
	if page := master.openConsentLink(t, "GET", link, 200); !strings.Contains(page, "Send me news.") {
		t.Errorf("the page lacks the consent's text: %s", page)
	}
	master.openConsentLink(t, "POST", link[:len(link)-8]+"AAAAAAAA", 404)
	wantCount(t, master, "consent", "", 0)
	master.openConsentLink(t, "POST", link, 200)
	catchUp(t, branch)
	branch.wantColumn(t, "lead", "", "consents", "news:email")
	branch.wantColumn(t, "consent", "", "text", "Send me news.")
}

func TestWebForm_ConsentLinks(t *testing.T) {
	w := newWebhookTest(t)
	consent, submissions := w.addConsentForm(t), 0
	submit := func(name string) {
		submissions++
		w.submitForm(t, "news", submissions, fmt.Sprintf("last_name=N%d&email=%s@example.com%s", submissions, name, consent), 200)
	}
	linkFor := func(name string) string {
		submit(name)
		return consentLink.FindString(w.mail.Next(t).Text)
	}

	// Only the checkbox of the confirmation ends an opt-out, and only once.
	dias := w.mustCreate(t, "contact", api.Fields{"email": "dias@example.com", "has_opted_out_of_email": true})
	w.mustCreate(t, "suppression", api.Fields{"email": "dias@example.com", "reason": "unsubscribed"})
	link := linkFor("dias")
	wantCount(t, w.testNode, "contact", "has_opted_out_of_email && consents == null", 1)
	if page := w.openConsentLink(t, "GET", link, 200); !strings.Contains(page, `name="resubscribe">`) {
		t.Errorf("the page lacks an unchecked box to resubscribe: %s", page)
	}
	w.openConsentLink(t, "POST", link, 200)
	wantCount(t, w.testNode, "contact", "has_opted_out_of_email", 1)
	wantCount(t, w.testNode, "suppression", "", 1)
	link = linkFor("dias")
	w.openConsentLink(t, "POST", link, 200, "resubscribe=on")
	w.wantColumn(t, "contact", "has_opted_out_of_email != true", "consents", "news:email")
	wantCount(t, w.testNode, "suppression", "", 0)
	w.mustPatch(t, "contact", dias, api.Fields{"has_opted_out_of_email": true})
	w.openConsentLink(t, "POST", link, 200, "resubscribe=on")
	wantCount(t, w.testNode, "contact", "has_opted_out_of_email", 1)

	// A link is for one address.
	moved := w.mustCreate(t, "contact", api.Fields{"email": "old@example.com"})
	link = linkFor("old")
	w.mustPatch(t, "contact", moved, api.Fields{"email": "new@example.com"})
	w.openConsentLink(t, "POST", link, 404)

	link = linkFor("late")
	w.mustCreate(t, "suppression", api.Fields{"email": "dead@example.com", "reason": "bounced"})
	for _, name := range strings.Fields("dead late late eva eva%2B1 e.va ev.a EVA%2B2") {
		submit(name)
	}
	eventually(t, func() error {
		return queue.Read(t.Context(), &app.Call{App: w.app, Consistency: app.Local}, func(rd *store.Reader) error {
			if n, err := rd.Count(crm.EntityConsentRequest); n > 0 || err != nil {
				return fmt.Errorf("%d requests are left, %v", n, err)
			}
			return nil
		})
	})
	w.awaitJobs("consent_email", api.QueuedWaiting, 0)
	if n := w.mail.UnreadCount(); n != 3 {
		t.Errorf("got %d emails, want only 3 to the variants of eva", n)
	}
	w.advance(8 * 24 * time.Hour)
	w.openConsentLink(t, "POST", link, 404)
	wantCount(t, w.testNode, "consent", "", 2)
}
