package server

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// wantAudited checks that the audit log lists each record under an action.
func (n *testNode) wantAudited(t *testing.T, action string, records ...string) {
	t.Helper()
	for i, id := range records {
		var events api.AuditEventList
		must(t, n.api.Do(t.Context(), "GET", "/api/v1/audit?action="+action+"&record="+id, nil, &events))
		if len(events.Items) == 0 {
			t.Errorf("record %d has no event %s", i, action)
		}
	}
}

func TestAudit_CampaignAndWorkflowEmail(t *testing.T) {
	runCampaignTest(t, func(c *campaignTest) {
		c.hq.applyWorkflow(c.T, `{name: hello, entity: contact, trigger: {type: created}, steps: [{type: email, to: [email], subject: Hi, body: "{{ account.name }}"}]}`)
		must(c, c.patch("message_template", c.template, api.Fields{"entity": "contact", "body": "{{ account.name }}"}))
		account := c.create("account", api.Fields{"name": "Acme"})
		c.subscriber("contact", "ana", api.Fields{"account": account})
		contact := c.list(c.hq, "contact", `last_name == "ana"`)[0].ID
		awaitRuns(c.T, c.hq.api, "contact", contact, "hello done email")
		c.hq.wantAudited(c.T, "send.workflow", contact, account)

		campaign := c.draft(api.Fields{})
		c.send(campaign)
		c.wantState(campaign, "completed", "", "sent:1")
		c.hq.wantAudited(c.T, "send.campaign", campaign, contact, account)

		c.hq.applyWorkflow(c.T, `{name: draft, entity: case, trigger: {type: created}, steps: [{type: create, entity: activity,
  set: {kind: email, delivery: draft, subject: "{{ account.parent.name }}"}}]}`)
		parent := c.create("account", api.Fields{"name": "Holding"})
		must(c, c.patch("account", account, api.Fields{"parent": parent}))
		awaitRuns(c.T, c.hq.api, "case", c.create("case", api.Fields{"subject": "Help", "account": account}), "draft done create")
		c.hq.wantAudited(c.T, "send.workflow", parent)
	})
}
