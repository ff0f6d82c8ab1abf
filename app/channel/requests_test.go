package channel_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// On every channel, an active user is notified of every kind of customer's request and can answer it at their own branch,
// and the customer's reply joins the same case.
func TestEveryRequestCanBeAnswered(t *testing.T) {
	t.Parallel()
	type step struct {
		name string
		run  func(*inquiry)
	}
	channels := []step{{"email", (*inquiry).byEmail}, {"portal", (*inquiry).byPortal}, {"form", (*inquiry).byForm}, {"phone", (*inquiry).byPhone}}
	customers := []step{
		{"unknown sender", func(*inquiry) {}},
		{"lead", func(q *inquiry) {
			q.lead = q.hq.Create(q.t, "lead", api.Fields{"last_name": q.name, "email": q.address, "phone": q.number, "territory": "iberia"})
		}},
		{"contact", func(q *inquiry) { q.addContact(q.lisbon.salesID) }},
		{"merged contact", func(q *inquiry) {
			account := q.addContact(q.lisbon.salesID)
			q.primary = "main." + q.address
			survivor := q.hq.Create(q.t, "contact", api.Fields{"email": q.primary, "phone": "+4930901820", "account": account})
			_, err := q.hq.Client.Duplicates().Merge(q.t.Context(), "contact", q.contact, survivor, nil, 0)
			must(q.t, err)
			q.contact = survivor
		}},
		{"moved account", func(q *inquiry) {
			account := q.addContact(q.lisbon.salesID)
			q.sync()
			q.hq.Patch(q.t, "account", account, api.Fields{"territory": "gaul"})
			q.office = q.paris
		}},
		{"deactivated owner", func(q *inquiry) {
			q.addContact(q.leaver)
			q.form = "leaver"
		}},
		{"offline branch", func(q *inquiry) {
			q.addContact(q.lisbon.salesID)
			q.entry = q.lisbon.Node
		}},
	}
	company, n := newTwoOffices(t), 0
	for _, channel := range channels {
		for _, customer := range customers {
			n++
			t.Run(channel.name+"/"+customer.name, func(t *testing.T) {
				q := &inquiry{twoOffices: company, t: t, n: n, office: company.lisbon, entry: company.hq, form: "help"}
				q.name, q.address, q.number = fmt.Sprint("Buyer ", n), fmt.Sprintf("buyer%d@acme.test", n), fmt.Sprintf("+3512112345%02d", n)
				customer.run(q)
				q.sync()
				channel.run(q)
			})
		}
	}
	company.hq.WantColumn(t, "review", `kind != "alert"`, "message")
}

// twoOffices is a company whose staff all work at two branches. Its mailbox, forms and main phone line belong to Lisbon.
type twoOffices struct {
	hq            *servertest.Node
	lisbon, paris *staffedOffice
	mail          *mailserver.Server
	leaver        string      // a deactivated user, who is still an agent of the lines and the assignee of a form
	dialed        chan string // IDs of the calls that the phone provider was asked to start
}

type staffedOffice struct {
	*servertest.Node
	sales, service     *client.Client
	salesID, serviceID string
	line               api.PhoneLine
}

const helpAddress = "help@example.com"

func newTwoOffices(t *testing.T) *twoOffices {
	mail, err := mailserver.Start()
	must(t, err)
	t.Cleanup(mail.Close)
	c := &twoOffices{mail: mail, dialed: make(chan string, 1)}
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call api.DialRequest
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		c.dialed <- call.CallID
	}))
	t.Cleanup(provider.Close)
	settings := func(s *config.Settings, _ *config.Env) {
		s.EgressAllow = []string{"127.0.0.1"}
	}
	c.hq = servertest.NewMaster(t, settings)
	c.hq.SetMailServer(t, mail.SMTPAddr, "crm@example.com")
	addUser := func(name, role, site string) string {
		return c.hq.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}, "site": site})
	}
	addOffice := func(site, territory string) *staffedOffice {
		_, err := c.hq.Client.Territories().Add(t.Context(), territory, territory, 0)
		must(t, err)
		o := &staffedOffice{Node: c.hq.AddBranch(t, site, territory, settings)}
		o.salesID, o.serviceID = addUser("sales."+site, "sales", site), addUser("service."+site, "service", site)
		if c.leaver == "" {
			c.leaver = addUser("leaver", "service", site)
		}
		o.line, err = c.hq.Client.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name: site, Site: site, Agents: []string{"sales." + site + "@example.com", "leaver@example.com"},
			PhoneSettings: api.PhoneSettings{Provider: "generic", DialURL: provider.URL},
		})
		must(t, err)
		o.Sync(t, c.hq)
		servertest.Eventually(t, o.Keys().CheckCanEncrypt)
		o.sales, o.service = o.ClientOf(t, o.salesID), o.ClientOf(t, o.serviceID)
		return o
	}
	c.lisbon, c.paris = addOffice("lisbon", "iberia"), addOffice("paris", "gaul")
	c.hq.Create(t, "queue", api.Fields{"name": "Support", "site": "lisbon"})
	box := api.MailboxSettings{Address: helpAddress, Kind: api.MailboxSupport, Queue: "Support"}
	_, err = c.hq.Client.Mailboxes().Create(t.Context(), api.MailboxInput{MailboxSettings: box, Connection: mail.Connection()})
	must(t, err)
	for name, assignee := range map[string]string{"help": c.lisbon.serviceID, "leaver": c.leaver} {
		c.hq.Create(t, "web_form", api.Fields{
			"name": name, "title": name, "creates": "case", "form_fields": "last_name,subject", "assignee": assignee, "portal": name == "help",
		})
	}
	c.hq.Patch(t, "user", c.leaver, api.Fields{"active": false})
	return c
}

// An inquiry is one customer's request.
type inquiry struct {
	*twoOffices
	t                     *testing.T
	n                     int
	name, address, number string // the name is also the subject
	primary               string // the contact's primary address, if it is another
	contact, lead         string // the records that must be recognized
	form                  string
	entry                 *servertest.Node // receives forms and calls; a branch does so offline
	office                *staffedOffice   // must answer
}

func (q *inquiry) addContact(owner string) (account string) {
	account = q.hq.Create(q.t, "account", api.Fields{"name": q.name, "territory": "iberia", "owner": owner})
	q.contact = q.hq.Create(q.t, "contact", api.Fields{
		"last_name": q.name, "email": q.address, "phone": q.number, "account": account, "owner": owner, "portal": true,
	})
	return account
}

func (q *inquiry) sync() {
	q.office.Reconnect(q.t)
	q.office.Sync(q.t, q.hq)
}

// startOutage disconnects the office until the next sync, if this inquiry has an outage.
func (q *inquiry) startOutage() {
	if q.entry != q.hq {
		q.office.Disconnect(q.t)
	}
}

// await returns the only record that matches a filter, once the user sees it.
func (q *inquiry) await(user *client.Client, entity, filter string, args ...any) (found api.Record) {
	q.t.Helper()
	filter = fmt.Sprintf(filter, args...)
	servertest.Eventually(q.t, func() error {
		page, _, err := user.Records().Page(q.t.Context(), entity, client.Query{Filter: filter})
		if must(q.t, err); len(page.Items) != 1 {
			return fmt.Errorf("%s where %s: got %d records, want 1", entity, filter, len(page.Items))
		}
		found = page.Items[0]
		return nil
	})
	return found
}

// wantNotice checks that a record is among the user's notifications, and belongs to the customer.
func (q *inquiry) wantNotice(user *client.Client, r api.Record) {
	q.t.Helper()
	if q.contact+q.lead != "" {
		q.office.WantColumn(q.t, r.Entity, fmt.Sprintf("id == %q", r.ID), "contact", q.contact)
		q.office.WantColumn(q.t, r.Entity, fmt.Sprintf("id == %q", r.ID), "lead", q.lead)
	}
	var list api.Items[api.Notification]
	must(q.t, user.Do(q.t.Context(), "GET", "/api/v1/notifications", nil, &list))
	for _, n := range list.Items {
		if n.Record.ID == r.ID && n.Unread {
			return
		}
	}
	q.t.Errorf("the %s is not among the notifications %+v", r.Entity, list.Items)
}

func (q *inquiry) awaitCase() api.Record {
	return q.await(q.office.service, "case", "subject == %q", q.name)
}

// takeCase lets the office's agent find the case in their notifications and take it.
func (q *inquiry) takeCase() string {
	c := q.awaitCase()
	q.wantNotice(q.office.service, c)
	_, err := q.office.service.Records().Patch(q.t.Context(), "case", c.ID, c.ETag, api.Fields{"owner": q.office.serviceID, "status": "pending"}, 0)
	must(q.t, err)
	return c.ID
}

func (q *inquiry) awaitMail(to, text string) (found mailserver.Message) {
	q.t.Helper()
	servertest.Eventually(q.t, func() error {
		for _, found = range q.mail.CaughtFor(to) {
			if strings.Contains(found.Parse().Text, text) {
				return nil
			}
		}
		return fmt.Errorf("%s has no email with %q", to, text)
	})
	return found
}

func (q *inquiry) byEmail() {
	_, err := q.mail.Send(mailserver.Draft{From: q.address, To: helpAddress, Subject: q.name, Text: "It leaks."})
	must(q.t, err)
	q.awaitCase() // only the masters receive email
	q.startOutage()
	q.answerByEmail()
}

func (q *inquiry) byForm() {
	q.startOutage()
	values := url.Values{"last_name": {q.name}, "email": {q.address}, "subject": {q.name}}
	submitForm(q.t, q.entry, q.form, q.n, values.Encode(), http.StatusOK)
	q.answerByEmail()
}

func (q *inquiry) answerByEmail() {
	agent, id := q.office.service, q.takeCase()
	request := q.await(agent, "activity", `case == %q && direction == "in"`, id)
	draft, err := agent.Emails().Compose(q.t.Context(), "activity", request.ID, "")
	must(q.t, err)
	draft.HTML = "<p>Which model?</p>"
	_, err = agent.Emails().Create(q.t.Context(), draft.NewEmail)
	must(q.t, err)
	q.sync()
	_, err = q.mail.Send(q.awaitMail(q.address, "Which model?").Reply("The blue one."))
	must(q.t, err)
	q.await(agent, "activity", `case == %q && thread == %q && body.startsWith("The blue one")`, id, request.Text("thread"))
	q.await(agent, "case", `id == %q && status == "assigned"`, id)
}

var portalLinkSecret = regexp.MustCompile(`#link=(\w+)`)

func (q *inquiry) byPortal() {
	jar, err := cookiejar.New(nil)
	must(q.t, err)
	ctx, agent := q.t.Context(), q.office.service
	browser := &client.Client{BaseURL: q.office.Client.BaseURL + "/portal", HTTP: &http.Client{Jar: jar}}
	if q.contact == "" { // the visitor cannot sign in, and follows the link on the sign-in page
		var about api.PortalInfo
		if must(q.t, browser.Do(ctx, "GET", "/api/v1/about", nil, &about)); len(about.Help) != 1 {
			q.t.Fatalf("the portal offers %+v, want one form", about.Help)
		}
		values := url.Values{"last_name": {q.name}, "email": {q.address}, "subject": {q.name}}
		submitForm(q.t, q.office.Node, strings.TrimPrefix(about.Help[0].URL, "/forms/"), q.n, values.Encode(), http.StatusOK)
		q.answerByEmail()
		return
	}
	q.startOutage()
	must(q.t, browser.Do(ctx, "POST", "/api/v1/link", api.SignInLinkRequest{Email: q.address}, nil))
	link := portalLinkSecret.FindStringSubmatch(q.awaitMail(cmp.Or(q.primary, q.address), "#link=").Parse().Text)[1]
	must(q.t, browser.Do(ctx, "POST", "/api/v1/session", api.PortalSignInRequest{Link: link}, nil))
	q.create(browser, "case", api.Fields{"subject": q.name, "contact": q.contact})
	id := q.takeCase()
	q.create(agent, "message", api.Fields{"case": id, "body": "Which model?"})
	q.await(browser, "message", `case == %q && body == "Which model?"`, id)
	q.create(browser, "message", api.Fields{"case": id, "body": "The blue one."})
	q.sync()
	q.await(agent, "message", `case == %q && body == "The blue one."`, id)
	q.await(agent, "case", `id == %q && status == "assigned"`, id)
}

func (q *inquiry) create(user *client.Client, entity string, fields api.Fields) string {
	q.t.Helper()
	created, err := user.Records().Create(q.t.Context(), entity, fields, 0)
	must(q.t, err)
	return created.Item.ID
}

func (q *inquiry) byPhone() {
	ctx, agent := q.t.Context(), q.office.sales
	missCall := func(id string) api.Record {
		q.startOutage()
		ev := api.CallEvent{CallID: q.name + id, Status: api.CallNoAnswer, Number: q.number}
		postCallEvent(q.t, q.entry, q.lisbon.line, time.Time{}, ev, http.StatusOK)
		task := q.await(agent, "activity", `kind == "task" && done == false && number == %q`, q.number)
		q.wantNotice(agent, task)
		return task
	}
	task := missCall("first")
	call, err := agent.Phone().Dial(ctx, task.Text("number"))
	must(q.t, err)
	postCallEvent(q.t, q.office.Node, q.office.line, time.Time{}, api.CallEvent{CallID: <-q.dialed, Status: api.CallCompleted}, http.StatusOK)
	q.await(agent, "activity", "id == %q && done == true", task.ID)
	id := q.create(agent, "case", api.Fields{"subject": q.name, "contact": q.contact, "lead": q.lead})
	_, err = agent.Records().Patch(ctx, "activity", call.Activity, "", api.Fields{"case": id}, 0)
	must(q.t, err)
	q.sync()
	missCall("second")
	q.sync()
	q.await(agent, "activity", `kind == "call" && direction == "in" && case == %q`, id)
}
