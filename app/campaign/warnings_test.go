package campaign_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestTemplate_PlacesTheUnsubscribeLink(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		c.subscriber("contact", "ana", nil)
		for body, wantFooter := range map[string]bool{
			`<a href="{{ unsubscribe_link }}">Leave</a>`: false,
			`<p>News</p>`: true,
			`<img src="https://example.net/?https://link.invalid/unsubscribe_link">`: true,
		} {
			must(c, c.patch("message_template", c.template, api.Fields{"body": body}))
			c.send(c.draft(api.Fields{}))
			m := c.sink.Next(c)
			link := strings.Trim(m.Header.Get("List-Unsubscribe"), "<> ")
			if strings.Count(m.HTML, link) != 1 || strings.Contains(m.HTML, "background-color") != wantFooter {
				c.Errorf("%s: got %s", body, m.HTML)
			}
		}
	})
}

func TestAudience_WarnsOfBranchesAndLinks(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		body := `<a href="*|UNSUB|*">a</a><a href="{{ unsubscribe_link }}">b</a><a href="https://example.com">c</a>`
		must(c, c.patch("message_template", c.template, api.Fields{"body": body}))
		lead := c.branch.Create(c.T, "lead", api.Fields{"last_name": "Roy", "email": "roy@example.com"})
		c.branch.Sync(c.T, c.hq)
		c.create("consent", api.Fields{"lead": lead, "purpose": "newsletter", "given": "1999-01-01T00:00:00Z"})
		id := c.draft(api.Fields{"audience": "lead"})
		wantBehind := func(sites string) {
			servertest.PassTime(2 * time.Minute)
			got, err := c.hq.Client.Campaigns().Audience(c.Context(), id)
			must(c, err)
			c.want([]any{got.BrokenLinks, got.SitesBehind}, "[[*|UNSUB|*] ["+sites+"]]")
		}
		wantBehind("")
		c.branch.Disconnect(c.T)
		wantBehind(c.branch.Identity().Site)
	})
}
