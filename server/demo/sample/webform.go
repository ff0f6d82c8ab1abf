package sample

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// webFormOps creates a form for leads and one for cases. They name no territory, so they work at every node.
func webFormOps() []crm.Op {
	return []crm.Op{
		create(catalog.WebForm, sharedID(catalog.WebForm, "contact"), text("name", "contact"), text("title", "Contact sales"), choice("creates", "lead"),
			text("form_fields", "first_name,last_name,company,email,phone,description"), link("assignee", Salesperson.ID),
			text("consent_purpose", "newsletter"), text("consent_text", "Email me news and offers. I can unsubscribe at any time.")),
		create(catalog.WebForm, sharedID(catalog.WebForm, "support"), text("name", "support"), text("title", "Get support"), choice("creates", "case"),
			text("form_fields", "first_name,last_name,email,subject,description"),
			text("required_fields", "description"), link("queue", queueID(ServiceQueue))),
	}
}
