package catalog

import "github.com/tradepost-crm/tradepost/crm"

// OpenTasks is the filter for the activities that are open.
const OpenTasks = `kind == "task" && done != true`

const draftDocuments = `status == "draft"` // reports attribute any other document to its owner

var workProperties = map[crm.EntityID]crm.WorkProperties{
	Account:     {NotifiesOwner: true},
	Contact:     {},
	Lead:        {ClosedStatuses: []string{"converted", "dead"}, Pooled: true, NotifiesOwner: true},
	Case:        {ClosedStatuses: []string{"closed", "rejected", "duplicate"}, Pooled: true, NotifiesOwner: true},
	Activity:    {Open: OpenTasks, Pooled: true, NotifiesOwner: true},
	Opportunity: {Open: OpenOpportunities, NotifiesOwner: true},
	Quote:       {ClosedStatuses: []string{"closed_accepted", "closed_lost", "closed_dead"}},
	Order:       {Open: draftDocuments},
	Shipment:    {Open: draftDocuments},
	Invoice:     {Open: draftDocuments},
	CreditNote:  {Open: draftDocuments},
	ReturnOrder: {ClosedStatuses: []string{"received", "cancelled"}},
}

// declareWork gives the definitions their crm.WorkProperties, and returns them.
func declareWork(definitions []*crm.Entity) []*crm.Entity {
	for _, e := range definitions {
		if p, ok := workProperties[e.ID]; ok {
			e.DeclareWork(p)
		}
	}
	return definitions
}
