package importer

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/store"
)

// The warnings that compare an archive with what the company already has.
const (
	territoryWarning = "new records go to the territory of their account, or else to that of their owner's site"
	noSiteWarning    = "these owners have no site, so their new records stay at head office (%s); add the users with their sites first"
	noRateWarning    = "there is no exchange rate from %s to %s, so totals leave out those amounts"
	currencyWarning  = "no amount is in the company's currency, %s; check the company settings"
	absentWarning    = "%d %s records of an earlier import are not in this export, and are not deleted (%s)"
)

// maxExamples is the number of names or IDs in a warning.
const maxExamples = 10

func listExamples(names []string) string {
	if len(names) > maxExamples {
		return strings.Join(names[:maxExamples], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// warnOfTerritories says where new records go, if another site has a territory.
func (m *migration) warnOfTerritories(rd *store.Reader) error {
	hasBranches := false
	for site, err := range rd.Scan(m.schema.EntityByID(crm.EntitySite)) {
		if err != nil {
			return err
		}
		isOther := !strings.EqualFold(site.Value(crm.SiteName).Str(), m.env.Site)
		hasBranches = hasBranches || isOther && !site.Value(crm.SiteTerritories).IsNull()
	}
	if !hasBranches || !m.env.App.Env().Master {
		return nil
	}
	m.warn(territoryWarning)
	site, names := m.schema.EntityByID(catalog.User).Field(field.Site), map[string]bool{}
	for _, u := range m.users.owners {
		rec, err := rd.Record(catalog.User, u.id)
		if err != nil {
			return err
		}
		if rec == nil || rec.Value(site.ID).IsNull() {
			names[u.name] = true
		}
	}
	if len(names) > 0 {
		m.warn(noSiteWarning, listExamples(slices.Sorted(maps.Keys(names))))
	}
	return nil
}

func addCurrency(set map[string]bool, code string) {
	if !set[code] && len(set) < maxCurrencies && isCurrencyCode(code) {
		set[strings.Clone(code)] = true
	}
}

// warnOfRates names the currencies whose amounts cannot be converted to the company's after the import.
func (m *migration) warnOfRates(rd *store.Reader) error {
	if m.formats.lacksCurrency {
		addCurrency(m.amountCurrencies, m.env.Spec.Currency)
	}
	company, e := money.CompanyCurrency(m.schema), m.schema.Entity(money.RateEntity)
	if company == "" || len(m.amountCurrencies) == 0 {
		return nil
	}
	if !m.amountCurrencies[company] {
		m.warn(currencyWarning, company)
	}
	pairs := map[[2]string]money.Rate{}
	addPair := func(base, currency string) { // only its existence matters
		if base != "" && base != currency {
			pairs[[2]string{base, currency}] = money.Rate{Base: base, Currency: currency, Rate: crm.DecimalValue(1, 0, "")}
		}
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		x := money.ReadRate(e, rec)
		addPair(x.Base, x.Currency)
	}
	for currency := range m.rateCurrencies {
		addPair(m.lookups[baseCurrencyKey], currency)
	}
	rates := money.NewRates(maps.Values(pairs))
	for _, currency := range slices.Sorted(maps.Keys(m.amountCurrencies)) {
		if _, _, ok := rates.Between(currency, company).On(0); !ok && currency != company {
			m.warn(noRateWarning, currency, company)
		}
	}
	return nil
}

// baseCurrencyKey is the ID under which a preset's lookup table has the base of its exchange rates.
const baseCurrencyKey = "corporate"

// warnOfAbsentRecords counts, for each entity of the archive, the migrated records that have an ID like those of its files,
// but no row.
func (m *migration) warnOfAbsentRecords(rd *store.Reader) error {
	if len(m.ids) == maxIndexedIDs {
		m.warn("records that were deleted in the other system are not deleted here")
		return nil
	}
	for _, e := range m.schema.Entities {
		sources := slices.DeleteFunc(slices.Clone(m.sources), func(s *source) bool { return s.entity != e || s.idBytes == 0 })
		if len(sources) == 0 || e.Field(field.ExternalID) == nil || e.Name == "opportunity_line" { // see deleteStaleLines
			continue
		}
		count, examples := 0, []string(nil)
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			id := e.Row(rec).Text(field.ExternalID)
			couldHave := func(s *source) bool {
				return strings.HasPrefix(id, s.IDPrefix+s.Table.IDs) && (s.IDPrefix != "" || len(id) == s.idBytes)
			}
			if rec.Cell(crm.FieldSourceTime) == nil || m.ids[m.idKey(e, id)] != nil || !slices.ContainsFunc(sources, couldHave) {
				continue
			}
			if count++; len(examples) <= maxExamples {
				examples = append(examples, retain(id))
			}
		}
		if count > 0 {
			m.warn(absentWarning, count, e.Name, listExamples(examples))
		}
	}
	return nil
}

const (
	unallocatedWarning = "these payments name no invoice, so each reduces its account's balance; if they paid invoices " +
		"that you do not import, add a column named historical with the value true"
	openingWarning = "if an invoice was imported as partly paid, payments dated up to that day count as part of its paid amount; " +
		"if these payments are new, add a column named historical with the value false"
)

// paymentWarnings says how payments change balances, unless the rows state whether they are historical.
func (m *mapping) paymentWarnings() []string {
	sets := func(name string) bool {
		return slices.ContainsFunc(m.targets, func(t target) bool { return t.field.Name == name }) ||
			slices.ContainsFunc(m.constants, func(c constant) bool { return c.field.Name == name })
	}
	switch {
	case m.entity.Name != "payment" || sets(field.Historical):
		return nil
	case sets(field.Invoice):
		return []string{openingWarning}
	}
	return []string{unallocatedWarning}
}
