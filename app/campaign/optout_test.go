package campaign_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const optOut = "has_opted_out_of_email"

func (c *campaignTest) wantRecipients(id, want string) {
	c.Helper()
	audience, err := c.hq.Client.Campaigns().Audience(c.Context(), id)
	must(c, err)
	c.want([]any{audience.Recipients, audience.Skipped}, want)
}

func TestOptOut_OutlivesItsRecord(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		_, sales := c.hq.AddUser(c.T, "sales", "")
		optedOut := func(name string) api.Fields {
			return api.Fields{"last_name": name, "email": name + "@example.com", optOut: true}
		}
		erased := c.create("lead", optedOut("erased"))
		c.ok(c.hq.Client.Privacy().Erase(c.Context(), api.ErasureRequest{Records: []string{"lead:" + erased}, Reason: "request"}))
		twin := c.subscriber("contact", "deleted", nil)
		deleted, err := sales.Records().Create(c.Context(), "lead", optedOut("deleted"), 0)
		must(c, err)
		c.ok(sales.Records().Delete(c.Context(), "lead", deleted.Item.ID, "", 0))

		c.branch.Disconnect(c.T)
		moved, err := c.branch.Client.Records().Create(c.Context(), "lead", optedOut("moved"), 0)
		must(c, err)
		c.ok(c.branch.Client.Records().Patch(c.Context(), "lead", moved.Item.ID, "", api.Fields{"email": "new@example.com"}, 0))
		c.branch.Reconnect(c.T)
		c.branch.Sync(c.T, c.hq)

		for range 2 {
			servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "contact"},
				"external_id,last_name,email,"+optOut+"\n1,A,Erased@example.com,false\n2,B,moved@example.com,false\n")
			c.hq.WantCount(c.T, "contact", optOut, 2)
		}
		id := c.draft(api.Fields{})
		c.wantRecipients(id, "[0 map[opted_out:3]]")

		servertest.PassTime(time.Second)
		for _, contact := range []string{twin, c.list(c.hq, "contact", optOut)[0].ID} {
			c.create("consent", api.Fields{"contact": contact, "purpose": "newsletter", "given": time.Now().Format(time.RFC3339Nano)})
		}
		c.wantRecipients(id, "[2 map[opted_out:1]]")
	})
}

func TestOptOut_EndsForAConvertedLeadWithItsContact(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		lead := c.subscriber("lead", "ana", api.Fields{"company": "Acme"})
		c.send(c.draft(api.Fields{"audience": "lead"}))
		c.ok(c.hq.Client.Leads().Convert(c.Context(), lead, api.ConvertLeadRequest{}, 0))
		c.visit("POST", c.sink.Next(c).Header.Get("List-Unsubscribe"), 200, "Désabonnement")
		c.hq.WantCount(c.T, "consent", "withdrawn == null", 0)
		id := c.draft(api.Fields{})
		c.wantRecipients(id, "[0 map[opted_out:1]]")
		must(c, c.patch("contact", c.list(c.hq, "contact", optOut)[0].ID, api.Fields{optOut: false}))
		c.wantRecipients(id, "[0 map[no_consent:1]]")
	})
}

func TestCampaign_PausesIfItsSenderChanges(t *testing.T) {
	runSlowCampaignTest(t, func(c *campaignTest) {
		c.subscriber("contact", "ana", nil)
		for name, value := range map[string]string{"sender": "news@example.com", "sender_name": "The Bank"} {
			id := c.draft(api.Fields{})
			c.ok(c.hq.Client.Campaigns().Send(c.Context(), id, time.Now().Add(10*time.Second), 0))
			must(c, c.patch("campaign", id, api.Fields{name: value}))
			servertest.PassTime(20 * time.Second)
			c.wantState(id, "paused", "changed", "")
		}
	})
}
