package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// followTemplateRenames updates the campaigns, mailboxes and other records that name a template, once its last
// translation is renamed.
func followTemplateRenames(d *decide.Draft) error {
	e, name := d.Schema().LookupTarget(crm.LookupTemplate)
	if e == nil {
		return nil
	}
	for was, now := range d.Changes() {
		if now.Entity != e.ID || was == nil || was.Deleted || now.Deleted || was.Value(name.ID).Equal(now.Value(name.ID)) {
			continue
		}
		from, to := was.Value(name.ID), now.Value(name.ID)
		inUse := false
		for t, err := range d.Having(e, name, from) {
			if err == nil {
				t, err = d.Record(e.ID, t.ID) // as the mutation leaves it
			}
			if err != nil {
				return err
			}
			inUse = inUse || !t.Deleted && !t.Value(name.ID).Equal(to)
		}
		if !inUse {
			if err := replaceTemplateName(d, from, to); err != nil {
				return err
			}
		}
	}
	return nil
}

func replaceTemplateName(d *decide.Draft, from, to crm.Value) error {
	for _, e := range d.Schema().Entities {
		for _, f := range e.Fields {
			if f.Lookup != crm.LookupTemplate || !f.Indexed {
				continue
			}
			for r, err := range d.Having(e, f, from) {
				if err != nil {
					return err
				}
				if !d.SetByOp(r, f) {
					d.Set(r, f.ID, to)
				}
			}
		}
	}
	return nil
}
