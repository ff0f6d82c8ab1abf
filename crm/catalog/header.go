package catalog

import (
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

// MatchHeader returns the field of e whose name, label or alias equals a column header, ignoring case,
// accents, spaces and punctuation. It skips retired fields, and system fields other than created_at: an "Id"
// column exported by another system maps to the external ID.
func MatchHeader(e *crm.Entity, header string) (*crm.Field, bool) {
	want := normalizeHeader(header)
	for _, f := range append(e.ActiveFields(), e.FieldByID(crm.FieldCreatedAt)) {
		if want != "" && matchesField(f, want) {
			return f, true
		}
	}
	return nil, false
}

func matchesField(f *crm.Field, normalized string) bool {
	if normalizeHeader(f.Name) == normalized || normalizeHeader(f.Label) == normalized {
		return true
	}
	for _, a := range f.Aliases {
		if normalizeHeader(a) == normalized {
			return true
		}
	}
	return false
}

// normalizeHeader removes case and accent differences from s and keeps only letters and digits.
func normalizeHeader(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, crm.FoldText(s))
}

// An AddressPart is a component of a postal address, named by its JSON key.
type AddressPart string

// The parts of an address.
const (
	Street     AddressPart = "street"
	City       AddressPart = "city"
	State      AddressPart = "state"
	PostalCode AddressPart = "postal_code"
	Country    AddressPart = "country"
)

// Put sets this part of a to s. A second street line is appended to the first.
func (p AddressPart) Put(a *crm.PostalAddress, s string) {
	switch p {
	case Street:
		a.Street = strings.Trim(a.Street+"\n"+s, "\n")
	case City:
		a.City = s
	case State:
		a.State = s
	case PostalCode:
		a.PostalCode = s
	case Country:
		a.Country = s
	}
}

// Of returns this part of a.
func (p AddressPart) Of(a crm.PostalAddress) string {
	switch p {
	case Street:
		return a.Street
	case City:
		return a.City
	case State:
		return a.State
	case PostalCode:
		return a.PostalCode
	case Country:
		return a.Country
	}
	return ""
}

// partSuffixes maps normalized header suffixes to address parts. If one suffix ends with another, the
// longer one comes first.
var partSuffixes = []struct {
	suffix string
	part   AddressPart
}{
	{"streetaddress", Street}, {"addressline1", Street}, {"addressline2", Street}, {"addressline", Street},
	{"street", Street}, {"line1", Street}, {"line2", Street},
	{"city", City}, {"town", City}, {"locality", City}, {"ville", City}, {"ort", City},
	{"stateregion", State}, {"stateprovince", State}, {"state", State}, {"province", State}, {"region", State}, {"county", State},
	{"postalcode", PostalCode}, {"zipcode", PostalCode}, {"postcode", PostalCode}, {"zip", PostalCode}, {"plz", PostalCode},
	{"eircode", PostalCode}, {"pincode", PostalCode}, {"postleitzahl", PostalCode},
	{"countryregion", Country}, {"countrycode", Country}, {"country", Country}, {"pays", Country},
}

// MatchAddressPart returns the address field of e and the address part for a column header such as
// BillingCity, ship_postal_code or Mailing State/Region. A header without a prefix, such as City, maps to
// the entity's first address. A header that names a whole address maps to its street.
func MatchAddressPart(e *crm.Entity, header string) (*crm.Field, AddressPart, bool) {
	want := normalizeHeader(header)
	if f, ok := MatchHeader(e, header); ok {
		return f, Street, f.Kind == crm.Address
	}
	for _, s := range partSuffixes {
		rest, ok := strings.CutSuffix(want, s.suffix)
		if !ok {
			continue
		}
		if f := addressFieldFor(e, rest); f != nil {
			return f, s.part, true
		}
	}
	return nil, "", false
}

func addressFieldFor(e *crm.Entity, prefix string) *crm.Field {
	for _, f := range e.Fields {
		if f.Kind == crm.Address && (prefix == "" || matchesField(f, prefix)) {
			return f
		}
	}
	return nil
}
