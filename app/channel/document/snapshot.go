package document

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A snapshot is what a document prints from other records, without the parts that are hidden from the caller or erased.
type snapshot struct {
	*derive.Snapshot
	isStored   bool              // it was taken at issue; otherwise it has the current values
	letterhead crm.Row           // the source of current values; only its entity if isStored
	address    crm.PostalAddress // the customer's
}

func readSnapshot(rd *app.Reader, unrestricted *store.Reader, doc crm.Row) (s snapshot, err error) {
	var full crm.Row
	if full.Entity, full.Record, err = app.LiveRecord(unrestricted, doc.Entity.Name, doc.Record.ID); err != nil {
		return s, err
	}
	if s.Snapshot, err = derive.StoredSnapshot(full.Entity, full.Record); err != nil {
		return s, err
	}
	if s.isStored = s.Snapshot != nil && full.Text(field.Status) != "draft"; !s.isStored {
		var letterhead *crm.Record
		if s.Snapshot, letterhead, err = derive.CurrentSnapshot(unrestricted, full.Record, derive.Seller{Actor: rd.Actor, Site: rd.Reader.Site()}); err != nil {
			return s, err
		}
		if letterhead != nil {
			if letterhead, err = rd.FilterRecord(letterhead); err != nil {
				return s, err
			}
			s.letterhead.Record = letterhead
			disclose(rd, s.letterhead)
		}
	}
	if s.Texts["letterhead.name"] != "" {
		s.letterhead.Entity = rd.Schema().Entity("letterhead")
	}
	withheld := map[string]bool{}
	for _, link := range []string{field.Account, field.Contact, field.Order} {
		if withheld[link], err = isWithheld(rd, unrestricted, doc, link, s.isStored); err != nil {
			return s, err
		}
	}
	_, accountHasAddress := s.Addresses["account.billing_address"]
	s.Omit(func(entity, name string) bool {
		e := rd.Schema().Entity(entity)
		if e == nil { // whoever may read a document may see its seller and its taxes
			return entity != "letterhead" && entity != "tax_rate"
		}
		return withheld[entity] || e.Field(name) == nil
	})
	switch { // a hidden address is left out, and not replaced with the next one
	case full.Has(field.BillingAddress) || doc.Entity.Field(field.BillingAddress) == nil:
		s.address = doc.Value(field.BillingAddress).Address()
	case accountHasAddress:
		s.address = s.Addresses["account.billing_address"]
	default:
		s.address = doc.Value(field.ShippingAddress).Address()
	}
	return s, nil
}

// isWithheld reports whether the record in a link field, which is named after its entity, is hidden from the caller or was
// erased together with its name. A record that was only deleted stays on the document. So does one of an issued document
// that is now in another territory, because a branch no longer has it and must print the same.
func isWithheld(rd *app.Reader, unrestricted *store.Reader, doc crm.Row, link string, isIssued bool) (bool, error) {
	e, id := rd.FullSchema().Entity(link), doc.Value(link).Link()
	if id.IsZero() {
		return link != doc.Entity.Name, nil
	}
	r, err := unrestricted.Record(e.ID, id)
	if r == nil || err != nil {
		rd.Disclose(e.Name, id) // the snapshot still has its values
		return false, err
	}
	if r.Erased() && cmp.Or(e.TitleOf(r), crm.ErasedText) == crm.ErasedText {
		return true, nil
	}
	visible, err := rd.FilterRecord(r)
	withheld := visible == nil && (!isIssued || r.Territory == doc.Record.Territory)
	if !withheld {
		rd.Disclose(e.Name, id)
	}
	return withheld, err
}
