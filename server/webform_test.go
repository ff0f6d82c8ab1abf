package server

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// submitForm posts from a page of another site, for a visitor at 203.0.113.host, and returns the resulting page.
func (n *testNode) submitForm(t *testing.T, form string, host int, body string, want int) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "POST", n.api.BaseURL+"/forms/"+form, strings.NewReader(body))
	must(t, err)
	r.Header = http.Header{
		"Content-Type":    {"application/x-www-form-urlencoded"},
		"Sec-Fetch-Site":  {"cross-site"},
		"X-Forwarded-For": {fmt.Sprint("203.0.113.", host)},
	}
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != want {
		t.Errorf("%.80s: got %d, want %d; refusals: %+v", body, resp.StatusCode, want, n.app.Refusals())
	}
	return string(page)
}

func TestWebForm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		master = testFormsOffline(t, master, branch)
		testFormBadInput(t, master)
		testFormAuthor(t, master, branch)
		testFormReachesAssignee(t, master, branch)
	})
}

func testFormsOffline(t *testing.T, master, branch *testNode) *testNode {
	owner, queue := addSalesUser(t, master, branch, "ana@example.com"), master.mustCreate(t, "queue", api.Fields{"name": "Support"})
	fair := master.mustCreate(t, "campaign", api.Fields{"name": "Fair"})
	master.mustCreate(t, "web_form", api.Fields{
		"name": "sales", "title": "Sales", "form_fields": "first_name, last_name, phone, description",
		"assignee": owner, "lead_territory": "iberia", "campaign": fair,
		"consent_purpose": "news", "consent_text": "Send me news.",
	})
	master.mustCreate(t, "web_form", api.Fields{"name": "help", "title": "Help", "creates": "case", "form_fields": "last_name,subject", "queue": queue})
	master.applyWorkflow(t, `{name: rate, entity: lead, trigger: {type: created}, steps: [{type: update, set: {title: Seen}}]}`)
	catchUp(t, branch)
	master.stop()
	embed, err := branch.api.Channels().FormEmbed(t.Context(), "sales")
	must(t, err)
	consent := "&_consent=" + regexp.MustCompile(`"_consent" value="(\w+)"`).FindStringSubmatch(embed.HTML)[1]
	withdrew := branch.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com"})
	given, withdrawn := time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)
	branch.mustCreate(t, "consent", api.Fields{"contact": withdrew, "purpose": "news", "given": given, "withdrawn": withdrawn})
	branch.mustCreate(t, "contact", api.Fields{"last_name": "Dias", "email": "dias@example.com", "has_opted_out_of_email": true})

	var wg sync.WaitGroup
	var confirm [3]string
	for i := range confirm {
		wg.Go(func() {
			confirm[i] = branch.submitForm(t, "sales", 1, "last_name=Alves&email=alves@example.com&rating=hot"+consent, 200)
		})
	}
	wg.Wait()
	thanks := branch.submitForm(t, "sales", 1, "last_name=Braga&email=braga@example.com", 200)
	if confirm[0] == thanks {
		t.Error("a visitor who consents is not asked to confirm")
	}
	for _, known := range []string{"ALVES@example.com", "costa@example.com" + consent, "dias@example.com" + consent} {
		want := thanks
		if strings.HasSuffix(known, consent) {
			want = confirm[0]
		}
		if page := branch.submitForm(t, "sales", 2, "last_name=Other&email="+known, 200); page != want {
			t.Errorf("%s gets another page than an unknown visitor: %s", known, page)
		}
	}
	branch.submitForm(t, "help", 3, "last_name=Other&email=costa@example.com&subject=Late", 200)
	branch.submitForm(t, "help", 3, "last_name=Faria&email=faria@example.com&subject=Broken", 200)
	branch.wantRefusalCount(t, "sales", crm.CodeUnknownField, 3) // rating

	master = startNode(t, master.settings)
	eventually(t, master.app.Ready)
	master.awaitRecords(t, "case", 1)
	passTime(5 * time.Second)
	master.wantColumn(t, "lead", fmt.Sprintf(`owner == %q && rating == null && campaign != null && title == "Seen"`, owner), "last_name", "Alves", "Braga")
	master.wantColumn(t, "lead", "", "consents", "", "")
	master.wantColumn(t, "contact", "consents == null", "last_name", "Costa", "Dias", "Faria")
	master.wantColumn(t, "consent", "withdrawn == null", "text")
	master.wantColumn(t, "case", fmt.Sprintf(`queue == %q && contact == %q`, queue, withdrew), "subject", "Late")
	master.wantColumn(t, "activity", fmt.Sprintf(`contact == %q`, withdrew), "form", "sales", "help")
	wantCount(t, master, "activity", `kind == "web_form"`, 7)
	master.wantColumn(t, "review", "", "code", string(mail.CodeUnavailable)) // for the confirmation emails
	return master
}

func testFormBadInput(t *testing.T, n *testNode) {
	const valid = "last_name=Gomes&email=gomes@example.com"
	page := n.submitForm(t, "sales?lang=fr", 4, "first_name=%22><script>&email=gomes", 400)
	for _, want := range []string{`value="&#34;&gt;&lt;script&gt;"`, `id="sales-email-error"`, "Prénom"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s: %s", want, page)
		}
	}
	tooLong := "description=" + strings.Repeat("a", 20_000)
	for _, bad := range []string{"_consent=outdated", "first_name=a%0D%0ABcc:b", "first_name=%FF", "first_name=%", tooLong} {
		n.submitForm(t, "sales", 4, valid+"&"+bad, 400)
	}
	n.submitForm(t, "sales", 4, valid+"&description="+strings.Repeat("a", 140_000), 413)
	n.submitForm(t, "sales", 4, valid+"&_note=buy", 200)
	n.submitForm(t, "missing", 4, valid, 404)
	n.wantRefusalCount(t, "sales", crm.CodeInvalid, 6)
	n.wantRefusalCount(t, "sales", api.CodeSpam, 1)
	wantCount(t, n, "lead", `last_name == "Gomes"`, 0)
	n.submitForm(t, "sales", 4, valid+"&description="+strings.Repeat("a", 14_000), 200)

	n.mustCreate(t, "web_form", api.Fields{"name": "flood", "title": "Flood", "form_fields": "first_name,last_name,phone", "hourly_limit": 12})
	n.submitForm(t, "flood", 9, "phone=12345678", 400) // no name
	for host, accepted := range []int{10, 2} {
		for i := range 20 {
			n.submitForm(t, "flood", 10+host, fmt.Sprintf("last_name=Flood&first_name=%d-%d", host, i), map[bool]int{true: 200, false: 429}[i < accepted])
		}
	}
	n.wantRefusalCount(t, "flood", api.CodeRateLimited, 28)
	wantCount(t, n, "lead", `last_name == "Flood"`, 12)
	n.awaitRecords(t, "review", 1)
	n.wantColumn(t, "review", "", "code", string(mail.CodeUnavailable), "rate_limited")

	n.mustCreate(t, "web_form", api.Fields{"name": "callback", "title": "Call me", "form_fields": "phone"})
	for _, number := range []string{"%2B4930901820", "030+901820", "%2B14155550142"} {
		n.submitForm(t, "callback", 5, "last_name=Holm&phone="+number, 200)
	}
	wantCount(t, n, "lead", `last_name == "Holm"`, 2)
}

func testFormAuthor(t *testing.T, master, branch *testNode) {
	ctx := t.Context()
	for _, fields := range []string{"owner", "status", "external_id", "has_opted_out_of_email", "consents", "nothing"} {
		_, err := master.api.Records().Create(ctx, "web_form", api.Fields{"name": "bad", "title": "Bad", "form_fields": fields}, 0)
		wantCode(t, err, crm.CodeInvalid)
	}
	_, err := master.api.Territories().Add(ctx, "nordics", "Nordics", 0)
	must(t, err)
	for _, role := range []string{"sales", "service"} {
		id := catalog.PermissionID(role, "web_form").String()
		permission := api.Fields{"id": id, "role": role, "entity": "web_form", "read": "all", "create": "all"}
		master.mustCreate(t, "permission", permission)
	}
	_, service := master.userWithRole(t, "service")
	_, sales := master.userWithRole(t, "sales")
	form := api.Fields{"name": "north", "title": "North", "form_fields": "last_name,email", "lead_territory": "nordics"}
	_, err = service.Records().Create(ctx, "web_form", form, 0)
	wantCode(t, err, crm.CodeForbidden)
	saved, err := sales.Records().Create(ctx, "web_form", form, 0)
	must(t, err)
	master.submitForm(t, "north", 6, "last_name=Berg", 403)
	master.mustPatch(t, "web_form", saved.Item.ID, api.Fields{"title": "Approved"})
	master.submitForm(t, "north", 6, "last_name=Berg", 200)
	catchUp(t, branch)
	branch.submitForm(t, "north", 6, "last_name=Lund", 403) // the branch does not hold the territory

	// A contact that the author cannot see gets nothing.
	hidden := master.mustCreate(t, "lead", api.Fields{"last_name": "Ek", "email": "ek@example.com", "territory": "nordics"})
	form["name"], form["lead_territory"] = "south", nil
	_, err = sales.Records().Create(ctx, "web_form", form, 0)
	must(t, err)
	master.submitForm(t, "south", 6, "last_name=Ek&email=ek@example.com", 200)
	wantCount(t, master, "activity", fmt.Sprintf("lead == %q", hidden), 0)
	master.wantColumn(t, "lead", `last_name == "Ek"`, "territory", "iberia", "nordics")
}

func testFormReachesAssignee(t *testing.T, master, branch *testNode) {
	owner := addSalesUser(t, master, branch, "rui@example.com")
	master.mustCreate(t, "web_form", api.Fields{"name": "quote", "title": "Quote", "form_fields": "last_name,email", "assignee": owner})
	master.mustCreate(t, "web_form", api.Fields{"name": "repair", "title": "Repair", "creates": "case", "form_fields": "last_name,subject", "assignee": owner})
	master.submitForm(t, "quote", 7, "last_name=Melo", 200)
	master.submitForm(t, "repair", 7, "last_name=Neves&email=neves@example.com&subject=Leak", 200)
	catchUp(t, branch)
	for entity, want := range map[string]int{"lead": 1, "contact": 1, "case": 1, "activity": 2} {
		wantCount(t, branch, entity, fmt.Sprintf("owner == %q", owner), want)
	}
}
