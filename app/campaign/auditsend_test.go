package campaign_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// wantAudited checks that the audit log lists each record under an action.
func wantAudited(t *testing.T, n *servertest.Node, action string, records ...string) {
	t.Helper()
	for i, id := range records {
		var events api.AuditEventList
		must(t, n.Client.Do(t.Context(), "GET", "/api/v1/audit?action="+action+"&record="+id, nil, &events))
		if len(events.Items) == 0 {
			t.Errorf("record %d has no event %s", i, action)
		}
	}
}

func TestAudit_CampaignAndWorkflowEmail(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		c.hq.ApplyWorkflow(c.T, `{name: hello, entity: contact, trigger: {type: created}, steps: [{type: email, to: [email], subject: Hi, body: "{{ account.name }}"}]}`)
		must(c, c.patch("message_template", c.template, api.Fields{"entity": "contact", "body": "{{ account.name }}"}))
		account := c.create("account", api.Fields{"name": "Acme"})
		c.subscriber("contact", "ana", api.Fields{"account": account})
		contact := c.list(c.hq, "contact", `last_name == "ana"`)[0].ID
		servertest.AwaitRuns(c.T, c.hq.Client, "contact", contact, "hello done email")
		wantAudited(c.T, c.hq, "send.workflow", contact, account)

		campaign := c.draft(api.Fields{})
		c.send(campaign)
		c.wantState(campaign, "completed", "", "sent:1")
		wantAudited(c.T, c.hq, "send.campaign", campaign, contact, account)

		c.hq.ApplyWorkflow(c.T, `{name: draft, entity: case, trigger: {type: created}, steps: [{type: create, entity: activity,
  set: {kind: email, delivery: draft, subject: "{{ account.parent.name }}"}}]}`)
		parent := c.create("account", api.Fields{"name": "Holding"})
		must(c, c.patch("account", account, api.Fields{"parent": parent}))
		servertest.AwaitRuns(c.T, c.hq.Client, "case", c.create("case", api.Fields{"subject": "Help", "account": account}), "draft done create")
		wantAudited(c.T, c.hq, "send.workflow", parent)
	})
}
