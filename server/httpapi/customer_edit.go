package httpapi

import "github.com/tradepost-crm/tradepost/crm"

// givenByUs refuses a customer's new record that has its number or its id. No right can say it: the node numbers
// records before they are judged, and one with the id of a contact would be that person's, whomever it names.
func givenByUs(e *crm.Entity, in []member) error {
	for _, m := range in {
		if f := e.Field(m.name); m.name == "id" || f != nil && f.Series != "" {
			return &crm.Error{Code: crm.CodeForbidden, Item: m.name, Message: "this is given by us: leave it out"}
		}
	}
	return nil
}
