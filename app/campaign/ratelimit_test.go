package campaign_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestCampaign_RateLimitPostponesAndOtherEmailGoesFirst(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		const reply = "5.4.5 Daily user sending quota exceeded"
		for i := range 12 {
			c.subscriber("contact", fmt.Sprint("reader", i), api.Fields{})
		}
		c.sink.Limit(0, 550, reply)
		id, account := c.draft(api.Fields{}), c.create("account", api.Fields{"name": "Acme"})
		email, err := c.hq.Client.Emails().Create(c.Context(), api.NewEmail{
			Entity: "account", Record: account, To: []string{"rui@example.com"}, Subject: "Invoice",
		})
		must(c, err)
		await := func(want string) {
			servertest.Eventually(c.T, func() error {
				if m, err := c.hq.Client.Emails().Get(c.Context(), email.ID); !strings.HasPrefix(m.Delivery+" "+m.DeliveryNote, want) {
					return fmt.Errorf("got %+v, %v, want %s", m, err, want)
				}
				return nil
			})
		}
		await("queued postponed")
		c.send(id)
		c.wantState(id, "sending", "sending limit", "pending:12")
		c.sink.Limit(1, 550, reply)
		await("sent")
		c.sink.RemoveLimit()
		c.hq.AwaitQueuedJobs(c.T, "campaign", api.QueuedDone, 1)
		c.wantState(id, "completed", "", "sent:12")
		c.sink.NextByRecipient(c.T, 13)
	})
}
