package importer

import (
	"regexp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

var companyPrefix = regexp.MustCompile(`(?i)^(company|account|organi[sz]ation)[ _-]*`)

// detailKinds are the kinds of field that need no date or number format, no lookup and no list of options.
var detailKinds = []crm.Kind{crm.Text, crm.Phone, crm.Email, crm.URL, crm.Address}

// addCompanyDetails maps the columns of a contact list that describe the company, such as VAT No or Company phone, to
// the accounts that the import creates by name. An address that does not say whose it is goes to both records, unless
// the company has its own.
func (m *mapping) addCompanyDetails() {
	if m.entity.Name != "contact" || m.preset != nil || m.isVObject {
		return
	}
	for lm := range m.linkMappingOf(m.entity.Field(field.Account)).lookups() {
		if !lm.isFallback || lm.lookupField.Name != field.Name || !lm.createsTargets() || len(lm.mapping.targets) == 0 {
			continue
		}
		account := lm.mapping
		m.unmapped = slices.DeleteFunc(m.unmapped, func(header string) bool {
			_, isPersonal := m.matchAlias(header)
			t, ok := account.matchAlias(companyPrefix.ReplaceAllString(header, ""))
			if isPersonal || !ok || t.field.Unique || !slices.Contains(detailKinds, t.field.Kind) || account.isTargetMapped(t) {
				return false
			}
			t.column = slices.Index(m.header, header)
			account.targets, m.matchedBy[t.column] = append(account.targets, t), "alias"
			return true
		})
		billing := account.entity.Field(field.BillingAddress)
		if account.hasTarget(billing) {
			continue
		}
		for _, t := range m.targets {
			if shared, ok := account.matchAlias(m.header[t.column]); ok && t.field.Kind == crm.Address && shared.field == billing {
				t.field = billing
				account.targets = append(account.targets, t)
			}
		}
	}
}

// details returns the columns that only fill a new target of the link.
func (lm *linkMapping) details() []target {
	return slices.DeleteFunc(slices.Clone(lm.mapping.targets), func(t target) bool { return t.field == lm.lookupField || t.lastWordField != nil })
}

// detailTexts returns the non-empty cells that the new target gets besides its lookup value.
func (nt *newTarget) detailTexts() (texts []string) {
	for _, t := range nt.details() {
		if text := nt.mapping.textFor(nt.draft.row, t); text != "" && t.field.Kind != crm.Encrypted {
			texts = append(texts, text)
		}
	}
	return texts
}
