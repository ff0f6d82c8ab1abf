package channel_test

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
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// submitForm posts from a page of another site, for a visitor at 203.0.113.host, and returns the resulting page.
func submitForm(t *testing.T, n *servertest.Node, form string, host int, body string, want int) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), "POST", n.Client.BaseURL+"/forms/"+form, strings.NewReader(body))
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
		t.Errorf("%.80s: got %d, want %d; refusals: %+v", body, resp.StatusCode, want, n.App().Refusals())
	}
	return string(page)
}

func TestWebForm(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		master = testFormsOffline(t, master, branch)
		testFormBadInput(t, master)
		testFormAuthor(t, master, branch)
		testFormReachesAssignee(t, master, branch)
	})
}

func testFormsOffline(t *testing.T, master, branch *servertest.Node) *servertest.Node {
	owner, queue := branch.AddSalesUser(t, master, "ana@example.com"), master.Create(t, "queue", api.Fields{"name": "Support"})
	fair := master.Create(t, "campaign", api.Fields{"name": "Fair"})
	master.Create(t, "web_form", api.Fields{
		"name": "sales", "title": "Sales", "form_fields": "first_name, last_name, phone, description",
		"assignee": owner, "lead_territory": "iberia", "campaign": fair,
		"consent_purpose": "news", "consent_text": "Send me news.",
	})
	master.Create(t, "web_form", api.Fields{"name": "help", "title": "Help", "creates": "case", "form_fields": "last_name,subject", "queue": queue})
	master.ApplyWorkflow(t, `{name: rate, entity: lead, trigger: {type: created}, steps: [{type: update, set: {title: Seen}}]}`)
	branch.CatchUp(t)
	master.Stop()
	embed, err := branch.Client.Channels().FormEmbed(t.Context(), "sales")
	must(t, err)
	consent := "&_consent=" + regexp.MustCompile(`"_consent" value="(\w+)"`).FindStringSubmatch(embed.HTML)[1]
	withdrew := branch.Create(t, "contact", api.Fields{"last_name": "Costa", "email": "costa@example.com"})
	given, withdrawn := time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)
	branch.Create(t, "consent", api.Fields{"contact": withdrew, "purpose": "news", "given": given, "withdrawn": withdrawn})
	branch.Create(t, "contact", api.Fields{"last_name": "Dias", "email": "dias@example.com", "has_opted_out_of_email": true})

	var wg sync.WaitGroup
	var confirm [3]string
	for i := range confirm {
		wg.Go(func() {
			confirm[i] = submitForm(t, branch, "sales", 1, "last_name=Alves&email=alves@example.com&rating=hot"+consent, 200)
		})
	}
	wg.Wait()
	thanks := submitForm(t, branch, "sales", 1, "last_name=Braga&email=braga@example.com", 200)
	if confirm[0] == thanks {
		t.Error("a visitor who consents is not asked to confirm")
	}
	for _, known := range []string{"ALVES@example.com", "costa@example.com" + consent, "dias@example.com" + consent} {
		want := thanks
		if strings.HasSuffix(known, consent) {
			want = confirm[0]
		}
		if page := submitForm(t, branch, "sales", 2, "last_name=Other&email="+known, 200); page != want {
			t.Errorf("%s gets another page than an unknown visitor: %s", known, page)
		}
	}
	submitForm(t, branch, "help", 3, "last_name=Other&email=costa@example.com&subject=Late", 200)
	submitForm(t, branch, "help", 3, "last_name=Faria&email=faria@example.com&subject=Broken", 200)
	wantRefusalCount(t, branch, "sales", crm.CodeUnknownField, 3) // rating

	master = servertest.Start(t, master.Settings)
	servertest.Eventually(t, master.App().Ready)
	master.AwaitRecords(t, "case", 1)
	servertest.PassTime(5 * time.Second)
	master.WantColumn(t, "lead", fmt.Sprintf(`owner == %q && rating == null && campaign != null && title == "Seen"`, owner), "last_name", "Alves", "Braga")
	master.WantColumn(t, "lead", "", "consents", "", "")
	master.WantColumn(t, "contact", "consents == null", "last_name", "Costa", "Dias", "Faria")
	master.WantColumn(t, "consent", "withdrawn == null", "text")
	master.WantColumn(t, "case", fmt.Sprintf(`queue == %q && contact == %q`, queue, withdrew), "subject", "Late")
	master.WantColumn(t, "activity", fmt.Sprintf(`contact == %q`, withdrew), "form", "sales", "help")
	master.WantCount(t, "activity", `kind == "web_form"`, 7)
	master.WantColumn(t, "review", "", "code", string(mail.CodeUnavailable)) // for the confirmation emails
	return master
}

func testFormBadInput(t *testing.T, n *servertest.Node) {
	const valid = "last_name=Gomes&email=gomes@example.com"
	page := submitForm(t, n, "sales?lang=fr", 4, "first_name=%22><script>&email=gomes", 400)
	for _, want := range []string{`value="&#34;&gt;&lt;script&gt;"`, `id="sales-email-error"`, "Prénom"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s: %s", want, page)
		}
	}
	tooLong := "description=" + strings.Repeat("a", 20_000)
	for _, bad := range []string{"_consent=outdated", "first_name=a%0D%0ABcc:b", "first_name=%FF", "first_name=%", tooLong} {
		submitForm(t, n, "sales", 4, valid+"&"+bad, 400)
	}
	submitForm(t, n, "sales", 4, valid+"&description="+strings.Repeat("a", 140_000), 413)
	submitForm(t, n, "sales", 4, valid+"&_note=buy", 200)
	submitForm(t, n, "missing", 4, valid, 404)
	wantRefusalCount(t, n, "sales", crm.CodeInvalid, 6)
	wantRefusalCount(t, n, "sales", api.CodeSpam, 1)
	n.WantCount(t, "lead", `last_name == "Gomes"`, 0)
	submitForm(t, n, "sales", 4, valid+"&description="+strings.Repeat("a", 14_000), 200)

	n.Create(t, "web_form", api.Fields{"name": "flood", "title": "Flood", "form_fields": "first_name,last_name,phone", "hourly_limit": 12})
	submitForm(t, n, "flood", 9, "phone=12345678", 400) // no name
	for host, accepted := range []int{10, 2} {
		for i := range 20 {
			submitForm(t, n, "flood", 10+host, fmt.Sprintf("last_name=Flood&first_name=%d-%d", host, i), map[bool]int{true: 200, false: 429}[i < accepted])
		}
	}
	wantRefusalCount(t, n, "flood", api.CodeRateLimited, 28)
	n.WantCount(t, "lead", `last_name == "Flood"`, 12)
	n.AwaitRecords(t, "review", 1)
	n.WantColumn(t, "review", "", "code", string(mail.CodeUnavailable), "rate_limited")

	n.Create(t, "web_form", api.Fields{"name": "callback", "title": "Call me", "form_fields": "phone"})
	for _, number := range []string{"%2B4930901820", "030+901820", "%2B14155550142"} {
		submitForm(t, n, "callback", 5, "last_name=Holm&phone="+number, 200)
	}
	n.WantCount(t, "lead", `last_name == "Holm"`, 2)
}

func testFormAuthor(t *testing.T, master, branch *servertest.Node) {
	ctx := t.Context()
	for _, fields := range []string{"owner", "status", "external_id", "has_opted_out_of_email", "consents", "nothing"} {
		_, err := master.Client.Records().Create(ctx, "web_form", api.Fields{"name": "bad", "title": "Bad", "form_fields": fields}, 0)
		servertest.WantCode(t, err, crm.CodeInvalid)
	}
	_, err := master.Client.Territories().Add(ctx, "nordics", "Nordics", 0)
	must(t, err)
	for _, role := range []string{"sales", "service"} {
		id := catalog.PermissionID(role, "web_form").String()
		permission := api.Fields{"id": id, "role": role, "entity": "web_form", "read": "all", "create": "all"}
		master.Create(t, "permission", permission)
	}
	_, service := master.AddUser(t, "service", "lisbon")
	_, sales := master.AddUser(t, "sales", "lisbon")
	form := api.Fields{"name": "north", "title": "North", "form_fields": "last_name,email", "lead_territory": "nordics"}
	_, err = service.Records().Create(ctx, "web_form", form, 0)
	servertest.WantCode(t, err, crm.CodeForbidden)
	saved, err := sales.Records().Create(ctx, "web_form", form, 0)
	must(t, err)
	submitForm(t, master, "north", 6, "last_name=Berg", 403)
	master.Patch(t, "web_form", saved.Item.ID, api.Fields{"title": "Approved"})
	submitForm(t, master, "north", 6, "last_name=Berg", 200)
	branch.CatchUp(t)
	submitForm(t, branch, "north", 6, "last_name=Lund", 403) // the branch does not hold the territory

	// A contact that the author cannot see gets nothing.
	hidden := master.Create(t, "lead", api.Fields{"last_name": "Ek", "email": "ek@example.com", "territory": "nordics"})
	form["name"], form["lead_territory"] = "south", nil
	_, err = sales.Records().Create(ctx, "web_form", form, 0)
	must(t, err)
	submitForm(t, master, "south", 6, "last_name=Ek&email=ek@example.com", 200)
	master.WantCount(t, "activity", fmt.Sprintf("lead == %q", hidden), 0)
	master.WantColumn(t, "lead", `last_name == "Ek"`, "territory", "iberia", "nordics")
}

func testFormReachesAssignee(t *testing.T, master, branch *servertest.Node) {
	owner := branch.AddSalesUser(t, master, "rui@example.com")
	master.Create(t, "web_form", api.Fields{"name": "quote", "title": "Quote", "form_fields": "last_name,email", "assignee": owner})
	master.Create(t, "web_form", api.Fields{"name": "repair", "title": "Repair", "creates": "case", "form_fields": "last_name,subject", "assignee": owner})
	submitForm(t, master, "quote", 7, "last_name=Melo", 200)
	submitForm(t, master, "repair", 7, "last_name=Neves&email=neves@example.com&subject=Leak", 200)
	branch.CatchUp(t)
	for entity, want := range map[string]int{"lead": 1, "contact": 1, "case": 1, "activity": 2} {
		branch.WantCount(t, entity, fmt.Sprintf("owner == %q", owner), want)
	}
}
