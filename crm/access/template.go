package access

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// checkTranslations keeps the templates of one name under one owner. A translation replaces the others for some
// recipients, so adding one, by any means, needs permission to edit them all. s is nil for an unrestricted actor.
func checkTranslations(d *decide.Draft, s *Scope) error {
	schema := d.Schema()
	e, name := schema.LookupTarget(crm.LookupTemplate)
	for was, now := range d.Changes() {
		if e == nil || now.Entity != e.ID || now.Deleted {
			continue
		}
		if was != nil && !was.Deleted && !differ(schema, was, now, "name", "language", "owner") {
			continue
		}
		for other, err := range d.HavingNow(e, name, now.Value(name.ID)) {
			if err != nil {
				return err
			}
			stored, err := d.Before().Record(e.ID, other.ID)
			allowed := !differ(schema, now, other, "owner")
			if allowed && s != nil && stored != nil && other.ID != now.ID {
				allowed, err = s.May(Edit, stored)
			}
			if err != nil {
				return err
			}
			if !allowed {
				const format = "the template %q has another owner; ask them to add the translation, or choose another name"
				return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "name", Message: fmt.Sprintf(format, now.Value(name.ID).Str())})
			}
		}
	}
	return nil
}
