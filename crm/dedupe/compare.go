package dedupe

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Entities lists the entities that are checked for duplicates.
var Entities = []string{"account", "contact", "lead"}

// MinLikelyScore is the minimum score at which two records are suggested as duplicates.
const MinLikelyScore = 60

// A Similarity is the result of comparing two records.
type Similarity struct {
	Score   int      // 0 is no match; 100 or more is rarely a coincidence
	Certain bool     // the masters merge the records automatically
	Reasons []string // evidence such as "same email", strongest first
}

// Rank returns a sort key that puts certain matches above all others.
func (sim Similarity) Rank() int {
	if sim.Certain {
		return sim.Score + 1000
	}
	return sim.Score
}

// features holds the normalized values that records are compared by. A missing value is "".
type features struct {
	name                                           string
	emails, phones, registrationNumbers, addresses []string
	domain, company, birthdate                     string

	isPerson  bool
	qualifier string // a person's full name, or a company's legal form; a match is not certain if these differ
}

var registrationNumberFields = []string{"tax_id", "vat_id", "vat_number", "registration_number"}

func featuresOf(e *crm.Entity, r *crm.Record) features {
	var x features
	add := func(list *[]string, s string) {
		if s != "" && !slices.Contains(*list, s) {
			*list = append(*list, s)
		}
	}
	for _, f := range e.Fields {
		v := r.Value(f.ID)
		switch {
		case v.IsNull():
		case f.ElementKind() == crm.Email:
			for address := range f.Elements(v) {
				add(&x.emails, NormalizeEmail(address.Str()))
			}
		case f.ElementKind() == crm.Phone && f.Name != field.Fax:
			for number := range f.Elements(v) {
				if PhoneSuffix(number.Str()) != "" {
					add(&x.phones, number.Str())
				}
			}
		case v.Kind() == crm.Address:
			add(&x.addresses, NormalizeAddress(v.Address()))
		case v.Kind() == crm.URL:
			x.domain = Domain(v.Str())
		case slices.Contains(registrationNumberFields, f.Name):
			add(&x.registrationNumbers, NormalizeIdentifier(v.Str()))
		case f.Name == field.Birthdate:
			x.birthdate = v.String()
		case f.Name == e.Parent, f.Name == field.Company:
			x.company = NormalizeName(v.String())
		}
	}
	x.name, x.isPerson = NameOf(e, r), e.Field(field.LastName) != nil
	if x.isPerson {
		x.qualifier = personName(e, r, field.FirstName, field.MiddleName, field.LastName, field.Suffix)
	} else {
		x.qualifier = LegalForm(e.TitleOf(r))
	}
	return x
}

// NameOf returns the normalized name of a company, or the normalized first and last name of a person. Its
// words can be used to search for records with the same name.
func NameOf(e *crm.Entity, r *crm.Record) string {
	if e.Field(field.LastName) == nil {
		return NormalizeName(e.TitleOf(r))
	}
	return personName(e, r, field.FirstName, field.LastName)
}

func personName(e *crm.Entity, r *crm.Record, fields ...string) string {
	var parts []string
	for _, name := range fields {
		if f := e.Field(name); f != nil {
			parts = append(parts, r.Value(f.ID).Str())
		}
	}
	return NormalizePersonName(strings.Join(parts, " "))
}

// Compare returns the similarity of two records of e.
func Compare(e *crm.Entity, a, b *crm.Record) Similarity {
	return compare(e, featuresOf(e, a), featuresOf(e, b))
}

func compare(e *crm.Entity, a, b features) Similarity {
	var sim Similarity
	addScore := func(score int, reason string) { sim.Score, sim.Reasons = sim.Score+score, append(sim.Reasons, reason) }
	for _, c := range []struct {
		a, b   []string
		score  int
		reason string
	}{{a.registrationNumbers, b.registrationNumbers, 60, "same registration number"}, {a.emails, b.emails, 50, "same email"}} {
		if intersects(c.a, c.b) {
			addScore(c.score, c.reason)
		}
	}
	if sharePhone(a, b) {
		addScore(40, "same phone")
	}
	sharesIdentifier, sameName := sim.Score > 0, a.name != "" && a.name == b.name
	switch {
	case sameName && e.Parent == "" && e.Name == "account": // company names are more distinctive than personal names
		addScore(60, "same name")
	case sameName:
		addScore(40, "same name")
	case similarNames(a.name, b.name):
		addScore(25, "similar name")
	}
	if intersects(a.addresses, b.addresses) {
		addScore(20, "same address")
	}
	if a.domain != "" && a.domain == b.domain {
		addScore(20, "same website")
	}
	if a.company != "" && a.company == b.company {
		addScore(20, "same company")
	}
	if nonEmptyAndDisjoint(a.registrationNumbers, b.registrationNumbers) || a.birthdate != "" && b.birthdate != "" && a.birthdate != b.birthdate {
		return Similarity{}
	}
	sim.Certain = sameName && sharesIdentifier && isCertain(a, b)
	return sim
}

// isCertain reports whether two records with the same name and a shared email, phone or registration
// number are definitely duplicates. That alone is not proof: sister companies share a phone number, chain
// stores share an info@ email address, and families share both. So the records must agree on every value
// that both have, and two people must also share an email address that contains their name.
func isCertain(a, b features) bool {
	if nonEmptyAndDisjoint(a.emails, b.emails) || nonEmptyAndDisjoint(a.addresses, b.addresses) || len(a.phones) > 0 && len(b.phones) > 0 && !sharePhone(a, b) {
		return false
	}
	for _, pair := range [][2]string{{a.domain, b.domain}, {a.company, b.company}, {a.qualifier, b.qualifier}} {
		if pair[0] != "" && pair[1] != "" && pair[0] != pair[1] {
			return false
		}
	}
	isCommonPersonalEmail := func(s string) bool { return slices.Contains(b.emails, s) && EmailContainsName(s, a.name) }
	return !a.isPerson || strings.Contains(a.name, " ") && slices.ContainsFunc(a.emails, isCommonPersonalEmail)
}

// EmailContainsName reports whether an email address contains a word of the person's name.
func EmailContainsName(email, personName string) bool {
	local, _, _ := strings.Cut(email, "@")
	return slices.ContainsFunc(strings.Fields(personName), func(w string) bool { return len(w) > 2 && strings.Contains(local, w) })
}

func sharePhone(a, b features) bool {
	return slices.ContainsFunc(a.phones, func(p string) bool {
		return slices.ContainsFunc(b.phones, func(q string) bool { return SamePhone(p, q) })
	})
}

func intersects(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func nonEmptyAndDisjoint(a, b []string) bool { return len(a) > 0 && len(b) > 0 && !intersects(a, b) }

// similarNames reports whether two names differ only by a typo or by additional words.
func similarNames(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	x, y := strings.Fields(a), strings.Fields(b)
	if len(x) > len(y) {
		x, y = y, x
	}
	isSubset := len(x[0]) > 1 && !slices.ContainsFunc(x, func(w string) bool { return !slices.Contains(y, w) })
	return isSubset || withinOneEdit(a, b)
}
