package campaign_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/campaign"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A campaignTest is a master with a mail server and the template "News", and a branch, in virtual time.
type campaignTest struct {
	*testing.T
	hq, branch *servertest.Node
	sink       *smtpsink.Sink
	template   string // ID of the English one
}

func runCampaignTest(t *testing.T, test func(*campaignTest)) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := &campaignTest{T: t, sink: sink}
		c.hq, c.branch = servertest.NewPair(t)
		c.useMailServer(sink.Addr)
		c.template = c.create("message_template", api.Fields{"name": "News", "language": "en", "subject": "Hello {{contact.last_name}}", "body": "<p>News</p>"})
		c.create("message_template", api.Fields{"name": "News", "language": "fr", "subject": "Bonjour {{contact.last_name}}", "body": "<p>Nouvelles</p>"})
		test(c)
	})
}

func runSlowCampaignTest(t *testing.T, test func(*campaignTest)) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	runCampaignTest(t, test)
}

func (c *campaignTest) useMailServer(addr string) { c.hq.SetMailServer(c.T, addr, "news@example.com") }

func (c *campaignTest) ok(_ any, err error) { c.Helper(); must(c, err) }

func (c *campaignTest) create(entity string, fields api.Fields) string {
	c.Helper()
	return c.hq.Create(c.T, entity, fields)
}

func (c *campaignTest) patch(entity, id string, fields api.Fields) error {
	_, err := c.hq.Client.Records().Patch(c.Context(), entity, id, "", fields, 0)
	return err
}

// subscriber creates a contact or lead with a consent, by default with the address NAME@example.com.
func (c *campaignTest) subscriber(entity, name string, extra api.Fields) string {
	fields := api.Fields{"last_name": name, "email": name + "@example.com"}
	maps.Copy(fields, extra)
	id := c.create(entity, fields)
	c.create("consent", api.Fields{entity: id, "purpose": "Newsletter", "given": "1999-01-01T00:00:00Z"})
	return id
}

func (c *campaignTest) draft(fields api.Fields) string {
	fields["name"], fields["template"] = "Spring", "News"
	return c.create("campaign", fields)
}

// send starts or resumes a campaign, and lets it run for a few seconds.
func (c *campaignTest) send(id string) {
	c.Helper()
	c.ok(c.hq.Client.Campaigns().Send(c.Context(), id, time.Time{}, 0))
	servertest.PassTime(4 * time.Second)
}

func (c *campaignTest) list(n *servertest.Node, entity, filter string) []api.Record {
	c.Helper()
	page, _, err := n.Client.Records().Page(c.Context(), entity, client.Query{Filter: filter})
	must(c, err)
	return page.Items
}

func (c *campaignTest) want(got any, want string) {
	c.Helper()
	if s := fmt.Sprint(got); s != want {
		c.Fatalf("got %s, want %s", s, want)
	}
}

// wantState checks the status, a part of the last error, and the nonzero counts of statuses and skip reasons.
func (c *campaignTest) wantState(id, status, lastError, counts string) api.CampaignResults {
	c.Helper()
	r, _, err := c.hq.Client.Records().Get(c.Context(), "campaign", id, client.ReadOptions{})
	must(c, err)
	if got := r.Text("last_error"); r.Text("status") != status || !strings.Contains(got, lastError) || (got == "") != (lastError == "") {
		c.Fatalf("got %s with the error %q, want %s with %q", r.Text("status"), got, status, lastError)
	}
	results, err := c.hq.Client.Campaigns().Results(c.Context(), id)
	must(c, err)
	maps.Copy(results.Statuses, results.Skipped)
	maps.DeleteFunc(results.Statuses, func(name string, n int) bool { return n == 0 || name == "skipped" })
	c.want(results.Statuses, "map["+counts+"]")
	return results
}

// received returns the new emails and their subjects, sorted by subject.
func (c *campaignTest) received() (emails []smtpsink.Email, subjects []string) {
	for c.sink.UnreadCount() > 0 {
		emails = append(emails, c.sink.Next(c))
	}
	slices.SortFunc(emails, func(a, b smtpsink.Email) int { return strings.Compare(a.Subject, b.Subject) })
	for _, e := range emails {
		subjects = append(subjects, e.Subject)
	}
	return emails, subjects
}

// visit requests an unsubscribe link as a French webmail client.
func (c *campaignTest) visit(method, link string, status int, text string) {
	c.Helper()
	link = strings.Trim(link, "<>")
	req, err := http.NewRequestWithContext(c.Context(), method, link, strings.NewReader("List-Unsubscribe=One-Click"))
	must(c, err)
	req.Header = http.Header{"Accept-Language": {"fr"}, "Origin": {"https://mail.example.net"}}
	resp, err := http.DefaultTransport.RoundTrip(req)
	must(c, err)
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(body), text) || len(resp.Cookies()) > 0 {
		c.Fatalf("%s: got %d %s, want %d with %q", method, resp.StatusCode, body, status, text)
	}
}

func TestCampaign_SendsOnceToEachAddressThatMayGetIt(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		for name, fields := range map[string]api.Fields{"ana": nil, "nobody": nil, "later": nil, "silent": nil, "listed": nil, "twin": nil,
			"luc": {"locale": "fr-CA"}, "copy": {"last_name": "ana", "first_name": "Rui", "email": "ANA@example.com"}, "none": {"email": nil},
			"out": {"has_opted_out_of_email": true}, "rival": {"title": "Rival"}, "other": {"title": "Other"}} {
			c.subscriber("contact", name, fields)
		}
		c.create("lead", api.Fields{"last_name": "Lead", "email": "Twin@example.com", "has_opted_out_of_email": true})
		c.create("suppression", api.Fields{"email": "listed@example.com"})
		contact := c.create("contact", api.Fields{"last_name": "New", "email": "new@example.com"})
		c.create("consent", api.Fields{"purpose": "partner newsletter", "given": "1999-01-01T00:00:00Z", "contact": contact})
		id := c.draft(api.Fields{"filter": `title != "Other"`, "exclude": `title == "Rival"`})
		audience, err := c.hq.Client.Campaigns().Audience(c.Context(), id)
		must(c, err)
		c.want(audience, "{{<nil>} 12 5 map[duplicate:1 excluded:1 no_consent:1 no_email:1 opted_out:2 suppressed:1] [] []}")

		_, err = c.hq.Client.Campaigns().Send(c.Context(), id, time.Now().Add(-time.Hour), 0)
		servertest.WantCode(c.T, err, crm.CodeInvalid)
		c.send(id)
		c.wantState(id, "sending", "", "duplicate:1 excluded:1 failed:1 no_consent:1 no_email:1 opted_out:2 pending:1 sent:2 suppressed:1 unknown:1")
		emails, subjects := c.received()
		c.want(subjects, "[Bonjour luc Hello ana Hello silent]")
		c.want(strings.Contains(emails[0].Text, "Se désabonner"), "true")
		c.want(len(c.list(c.hq, "suppression", `email == "nobody@example.com" && reason == "bounced"`)), "1")

		must(c, c.patch("contact", c.list(c.hq, "contact", `last_name == "later"`)[0].ID, api.Fields{"email": "now@example.com"}))
		servertest.PassTime(time.Minute)
		c.wantState(id, "completed", "", "duplicate:1 excluded:1 failed:1 no_consent:1 no_email:1 opted_out:2 sent:3 suppressed:1 unknown:1")
		c.want(c.sink.Next(c).To, "now@example.com")
	})
}

func TestCampaign_NoEditSendsEmail(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		ctx, cl := c.Context(), c.hq.Client
		ana, id := c.subscriber("contact", "ana", nil), c.draft(api.Fields{})
		c.want(crm.CodeOf(c.patch("campaign", id, api.Fields{"status": "scheduled"})), string(crm.CodeReadOnly))
		job := servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "campaign"}, "name,status,template\nA,sending,News\nB,completed,News\n")
		c.want([]int{job.Counts.Created, job.Counts.Failed}, "[1 1]")

		schedule := func() { c.ok(cl.Campaigns().Send(ctx, id, time.Now().Add(time.Minute), 0)) }
		schedule()
		pause, err := cl.Campaigns().Pause(ctx, id, 0)
		must(c, err)
		_, err = cl.Records().Undo(ctx, api.UndoRequest{Node: pause.Node, Seq: pause.Seq}, 0)
		c.want(crm.CodeOf(err), string(crm.CodeReadOnly))
		for _, change := range []func(){
			func() { must(c, c.patch("campaign", id, api.Fields{"purpose": nil})) },
			func() { must(c, c.patch("message_template", c.template, api.Fields{"body": "Other"})) },
			func() {
				c.ok(cl.Records().Delete(ctx, "campaign", id, "", 0))
				c.ok(cl.Records().Restore(ctx, "campaign", id, 0))
			},
		} {
			schedule()
			servertest.PassTime(4 * time.Second)
			c.wantState(id, "scheduled", "", "")
			change()
			servertest.PassTime(4 * time.Second)
			c.wantState(id, "paused", "was changed", "")
		}
		schedule()
		servertest.PassTime(65 * time.Second)
		c.wantState(id, "completed", "", "sent:1")

		member := c.list(c.hq, "campaign_member", "")[0].ID
		c.want(crm.CodeOf(c.patch("campaign_member", member, api.Fields{"status": "pending"})), string(crm.CodeReadOnly))
		c.ok(cl.Records().Delete(ctx, "campaign_member", member, "", 0))
		c.ok(cl.Duplicates().Merge(ctx, "contact", ana, c.create("contact", api.Fields{"last_name": "Reis"}), nil, 0))
		must(c, c.patch("campaign", id, api.Fields{"status": "draft", "started_at": nil}))
		c.send(id)
		c.wantState(id, "completed", "", "duplicate:1")
		c.want(c.sink.UnreadCount(), "1")
	})
}

func TestCampaign_WaitsForTheServerTheLimitAndPauses(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		for i := range 6 {
			c.subscriber("contact", fmt.Sprint("p", i), nil)
		}
		id := c.draft(api.Fields{"hourly_limit": 360})
		c.useMailServer("127.0.0.1:1")
		c.send(id)
		c.wantState(id, "sending", "not sent", "pending:6")
		c.useMailServer(c.sink.Addr)
		c.hq.AwaitQueuedJob(c.T, "campaign", api.QueuedWaiting)
		servertest.PassTime(18 * time.Second)
		c.wantState(id, "sending", "", "pending:4 sent:2")

		c.ok(c.hq.Client.Jobs().PauseQueue(c.Context()))
		servertest.PassTime(30 * time.Second)
		c.ok(c.hq.Client.Campaigns().Pause(c.Context(), id, 0))
		c.ok(c.hq.Client.Jobs().ResumeQueue(c.Context()))
		servertest.PassTime(30 * time.Second)
		c.wantState(id, "paused", "", "pending:4 sent:2")

		next := c.list(c.hq, "campaign_member", `status == "pending"`)
		must(c, c.patch("consent", c.list(c.hq, "consent", fmt.Sprintf("contact == %q", next[0].Text("contact")))[0].ID, api.Fields{"withdrawn": time.Now()}))
		c.ok(c.hq.Client.Records().Delete(c.Context(), "contact", next[1].Text("contact"), "", 0))
		c.send(id)
		c.ok(c.hq.Client.Campaigns().Cancel(c.Context(), id, 0))
		servertest.PassTime(15 * time.Second)
		c.wantState(id, "cancelled", "", "cancelled:1 no_consent:1 sent:3 unavailable:1")
		c.want(c.sink.UnreadCount(), "3")
		c.want(len(c.list(c.hq, "review", "")), "0")
	})
}

func TestCampaign_PausesIfTheServerRefusesEveryone(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		for i := range 12 {
			c.subscriber("contact", fmt.Sprint("p", i), api.Fields{"email": fmt.Sprintf("denied@%d.example.com", i)})
		}
		id := c.draft(api.Fields{})
		c.send(id)
		c.wantState(id, "paused", "[address]", "pending:12")
		c.want(len(c.list(c.hq, "suppression", "")), "0")
	})
}

func TestCampaign_ScheduledAtAnOfflineBranchStaysInItsTerritories(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		ctx := c.Context()
		c.subscriber("lead", "ana", api.Fields{"territory": "iberia"})
		c.ok(c.hq.Client.Territories().Add(ctx, "nordics", "Nordics", 0))
		c.subscriber("lead", "ola", api.Fields{"territory": "nordics"})
		as := func(role string) *client.Client {
			user, _ := c.hq.AddUser(c, role, "lisbon")
			c.branch.Sync(c, c.hq)
			return c.branch.ClientOf(c, user)
		}
		manager, admin, sales := as("manager"), as("admin"), as("sales")
		c.hq.Stop()
		for _, cl := range []*client.Client{manager, admin} {
			created, err := cl.Records().Create(ctx, "campaign", api.Fields{"name": "Spring", "template": "News", "audience": "lead"}, 0)
			must(c, err)
			_, err = sales.Campaigns().Send(ctx, created.Item.ID, time.Time{}, 0)
			c.want(crm.CodeOf(err), string(crm.CodeForbidden))
			if c.ok(cl.Campaigns().Send(ctx, created.Item.ID, time.Time{}, 0)); cl == manager {
				c.ok(cl.Campaigns().Test(ctx, created.Item.ID, "manager@example.com", 0))
			}
		}
		c.hq = servertest.Start(c.T, c.hq.Settings)
		servertest.Eventually(c.T, c.hq.App().Ready)
		c.branch.Sync(c, c.hq)
		servertest.PassTime(5 * time.Second)
		_, subjects := c.received()
		c.want(subjects, "[Hello ana Hello ana [Test] Bonjour ana [Test] Hello ana]")
		c.want(len(c.list(c.branch, "campaign_member", `status == "sent"`)), "2")
		c.want(len(c.list(c.branch, "campaign", `status == "completed" && test_to == null`)), "2")
	})
}

func TestCampaign_ReportsResponsesAndRevenue(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		ctx, cl, id := c.Context(), c.hq.Client, c.draft(api.Fields{"audience": "lead"})
		ana, bo := c.subscriber("lead", "ana", api.Fields{"campaign": id}), c.subscriber("lead", "bo", nil)
		cy := c.subscriber("lead", "cy", nil)
		c.send(id)
		emails, _ := c.received()
		respond := func(messageID string, bounce *mailparse.Bounce) (lead string) {
			call := &app.Call{App: c.hq.App(), Caller: app.Caller{Actor: app.ClusterActor}, Consistency: app.Local}
			must(c, queue.Edit(ctx, call, "test", func(rd *store.Reader, req *crm.Request) error {
				links, err := campaign.Responses{App: c.hq.App()}.Record(rd, req, strings.Trim(messageID, "<>"), bounce)
				lead = links["lead"].String()
				return err
			}))
			return lead
		}
		c.want(respond(strings.Replace(emails[2].Header.Get("Message-ID"), "@", "0@", 1), nil), "")
		c.want(respond(emails[0].Header.Get("Message-ID"), nil), ana)
		c.want(respond(emails[1].Header.Get("Message-ID"), &mailparse.Bounce{Recipients: []mailparse.BouncedRecipient{
			{Address: "cy@example.com", Action: "failed", Status: "5.1.1"}, {Address: "bo@example.com", Action: "failed", Status: "5.1.1"}}}), bo)

		c.ok(cl.Leads().Convert(ctx, ana, api.ConvertLeadRequest{Opportunity: api.Fields{"amount": "100.20 EUR", "stage": "Closed Won"}}, 0))
		for amount, stage := range map[string]string{"50 EUR": "Closed Won", "900 JPY": "Closed Won", "7 EUR": "Closed Lost", "3 EUR": "Prospecting"} {
			c.create("opportunity", api.Fields{"name": amount, "amount": amount, "stage": stage, "campaign": id})
		}
		survivor := c.create("contact", api.Fields{"last_name": "Reis", "email": "reis@example.com"})
		c.ok(cl.Duplicates().Merge(ctx, "contact", c.list(c.hq, "contact", `last_name == "ana"`)[0].ID, survivor, nil, 0))

		link := emails[0].Header.Get("List-Unsubscribe")
		c.visit("GET", link, 200, "Se désabonner</button>")
		c.visit("POST", link[:len(link)-5], 404, `role="alert"`)
		c.hq.WantCount(c.T, "contact", optOut, 0)
		for range 2 {
			c.visit("POST", link, 200, "Désabonnement")
		}
		c.want(len(c.list(c.hq, "suppression", "")), "0")
		c.want(c.list(c.hq, "contact", "has_opted_out_of_email == true")[0].ID, survivor)
		r := c.wantState(id, "completed", "", "sent:3")
		c.want([]any{r.Replied, r.Bounced, r.Unsubscribed, r.Leads, r.Opportunities, r.Won, r.Revenue}, "[1 1 1 1 5 3 [{150.20 EUR} {900 JPY}]]")
		c.want(len(c.list(c.hq, "opportunity", r.WonFilter)), "3")

		c.create("suppression", api.Fields{"email": "bo@example.com"})
		c.create("suppression", api.Fields{"email": "jimbo@example.com"})
		for _, lead := range []string{bo, cy} {
			c.ok(cl.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"lead:" + lead}, Reason: "request"}))
		}
		c.want(len(c.list(c.hq, "campaign_member", "email != null")), "1")
		c.want(len(c.list(c.hq, "suppression", "")), "1") // jimbo
		c.ok(cl.Records().Delete(ctx, "campaign", id, "", 0))
		c.visit("POST", emails[2].Header.Get("List-Unsubscribe"), 200, "Désabonnement")
		c.subscriber("lead", "cy", nil)
		c.hq.WantCount(c.T, "lead", `email == "cy@example.com" && has_opted_out_of_email`, 1)
	})
}

func TestCampaign_ImportKeepsTheAttribution(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		const deals = "Id,Name,StageName,CampaignId\n006A,Deal,Closed Won,701A\n"
		c.want(servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "opportunity", IgnoreUnmapped: true}, deals).Counts.Created, "1")
		servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "campaign"}, "Id,Name,Status\n701A,Fair,Completed\n")
		servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "opportunity", Map: []string{"CampaignId=campaign"}}, deals)
		c.want(c.wantState(c.list(c.hq, "campaign", "")[0].ID, "completed", "", "").Won, "1")
	})
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
