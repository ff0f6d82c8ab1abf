package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

// A pairTest is a master and a branch in virtual time.
type pairTest struct {
	*testing.T
	hq, branch *servertest.Node
	sink       *smtpsink.Sink
}

func runPairTest(t *testing.T, test func(*pairTest)) {
	sink := smtpsink.New(t, nil, false, nil)
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		branch.Create(t, "account", api.Fields{"name": "Acme"}) // without an address or orders
		branch.Sync(t, hq)
		test(&pairTest{t, hq, branch, sink})
	})
}

func runSlowPairTest(t *testing.T, test func(*pairTest)) {
	if testing.Short() {
		t.Skip("starts two nodes")
	}
	runPairTest(t, test)
}

func (c *pairTest) ok(_ any, err error) { c.Helper(); must(c, err) }

func (c *pairTest) create(entity string, fields api.Fields) string {
	c.Helper()
	return c.hq.Create(c.T, entity, fields)
}

func (c *pairTest) list(n *servertest.Node, entity, filter string) []api.Record {
	c.Helper()
	page, _, err := n.Client.Records().Page(c.Context(), entity, client.Query{Filter: filter})
	must(c, err)
	return page.Items
}

func (c *pairTest) want(got any, want string) {
	c.Helper()
	if s := fmt.Sprint(got); s != want {
		c.Fatalf("got %s, want %s", s, want)
	}
}

// subscriber creates a contact who has consented to newsletters.
func (c *pairTest) subscriber(name, account string) string {
	id := c.create("contact", api.Fields{"last_name": name, "email": name + "@example.com", "account": account})
	c.create("consent", api.Fields{"contact": id, "purpose": "Newsletter", "given": "1999-01-01T00:00:00Z"})
	return id
}

// sendCampaign greets the contacts that match a filter, and returns the subjects of the emails.
func (c *pairTest) sendCampaign(filter string) (subjects []string) {
	c.hq.SetMailServer(c, c.sink.Addr, "news@example.com")
	c.create("message_template", api.Fields{"name": "News", "subject": "Hello {{contact.last_name}}", "body": "<p>News</p>"})
	id := c.create("campaign", api.Fields{"name": "Spring", "template": "News", "filter": filter})
	c.ok(c.hq.Client.Campaigns().Send(c.Context(), id, time.Time{}, 0))
	servertest.PassTime(4 * time.Second)
	for range c.sink.UnreadCount() {
		subjects = append(subjects, c.sink.Next(c.T).Subject)
	}
	return subjects
}
