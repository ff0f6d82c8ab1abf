package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// copies lists the fields that a node fills with the value of another field.
var copies = []struct{ entity, field, sourceEntity, sourceField string }{
	{"stage_change", field.Amount, "opportunity", field.Amount},
	{"stage_change", field.FromStage, "opportunity", field.Stage},
	{"stage_change", field.ToStage, "opportunity", field.Stage},
	{"invoice", field.ImportedTotal, "invoice", field.Total},
	{"invoice", field.OtherTaxable, "invoice", field.Total},
	{"invoice", field.OpeningPaid, "invoice", field.Paid},
	{"invoice", field.OpeningCredited, "invoice", field.Credited},
	{"invoice_line", field.TaxableAmount, "invoice_line", field.Amount},
	{"invoice_line", field.TaxShare, "invoice_line", field.Amount},
	{"credit_note", field.ImportedTotal, "credit_note", field.Total},
	{"credit_note", field.OtherTaxable, "credit_note", field.Total},
	{"credit_note_line", field.TaxableAmount, "credit_note_line", field.Amount},
	{"credit_note_line", field.TaxShare, "credit_note_line", field.Amount},
}

// hidingCopies returns p, a role's permission on e, with the copies of the fields that the role cannot read also hidden.
// byEntity holds all of the role's permissions.
func (p permission) hidingCopies(s *crm.Schema, e *crm.Entity, byEntity map[string]permission) permission {
	for _, c := range copies {
		source := s.Entity(c.sourceEntity)
		if c.entity != e.Name || source == nil || source.Field(c.sourceField) == nil {
			continue
		}
		onSource, explicit := byEntity[source.Name]
		if !explicit {
			onSource = byEntity[crm.EveryEntity]
		}
		if onSource.levels[Read] == None || onSource.denies(Read, source, source.Field(c.sourceField)) {
			p.hidden = append(slices.Clip(p.hidden), c.field)
		}
		if c.sourceEntity == e.Name && slices.Contains(p.readOnly, c.sourceField) { // an opening amount changes its source
			p.readOnly = append(slices.Clip(p.readOnly), c.field)
		}
	}
	return p
}
