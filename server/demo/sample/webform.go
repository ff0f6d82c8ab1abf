package sample

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// webFormOps creates a form for leads and one for cases. They name no territory, so they work at every node.
func webFormOps() []crm.Op {
	return []crm.Op{
		create(catalog.WebForm, sharedID(catalog.WebForm, "contact"), text(field.Name, "contact"),
			text(field.Title, "Contact sales"), choice(field.Creates, "lead"),
			text(field.FormFields, "first_name,last_name,company,email,phone,description"), link(field.Assignee, Salesperson.ID),
			text(field.ConsentPurpose, "newsletter"), text(field.ConsentText, "Email me news and offers. I can unsubscribe at any time.")),
		create(catalog.WebForm, sharedID(catalog.WebForm, "support"), text(field.Name, "support"),
			text(field.Title, "Get support"), choice(field.Creates, "case"),
			text(field.FormFields, "first_name,last_name,email,subject,description"),
			text(field.RequiredFields, "description"), link(field.Queue, queueID(ServiceQueue))),
	}
}
