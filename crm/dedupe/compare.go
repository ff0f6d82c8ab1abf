package dedupe

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Entities are those whose records stand for somebody who may be entered twice.
var Entities = []string{"account", "contact", "lead"}

// Likely is the score from which on two records are worth the look of a person.
const Likely = 60

// A Likeness says how alike two records are.
type Likeness struct {
	Score   int      // 0 is not at all; 100 and more is hardly by chance
	Sure    bool     // beyond doubt, so that masters merge the two unasked
	Reasons []string // "same e-mail"; those that speak for it, the strongest first
}

// Rank orders likenesses: those beyond doubt are above all others.
func (l Likeness) Rank() int {
	if l.Sure {
		return l.Score + 1000
	}
	return l.Score
}

// features are what records are compared by, each normalised; no value is "".
type features struct {
	name                               string
	emails, phones, numbers, addresses []string
	domain, parent, born               string

	person bool
	exact  string // a person's whole name, or the legal form of a company
}

var numberFields = []string{"tax_id", "vat_id", "vat_number", "registration_number"}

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
		case v.Kind() == crm.Email:
			add(&x.emails, Email(v.Str()))
		case v.Kind() == crm.Phone && f.Name != "fax":
			add(&x.phones, Phone(v.Str()))
		case v.Kind() == crm.Address:
			add(&x.addresses, Address(v.Address()))
		case v.Kind() == crm.URL:
			x.domain = Domain(v.Str())
		case slices.Contains(numberFields, f.Name):
			add(&x.numbers, Number(v.Str()))
		case f.Name == "birthdate":
			x.born = v.String()
		case f.Name == e.Parent, f.Name == "company":
			x.parent = Name(v.String())
		}
	}
	x.name, x.person = NameOf(e, r), e.Field("last_name") != nil
	if x.person {
		x.exact = person(e, r, "first_name", "middle_name", "last_name", "suffix")
	} else {
		x.exact = Form(e.TitleOf(r))
	}
	return x
}

// NameOf returns the name of a company, or of a person without theirs, as it is compared:
// the words by which a search finds others of that name.
func NameOf(e *crm.Entity, r *crm.Record) string {
	if e.Field("last_name") == nil {
		return Name(e.TitleOf(r))
	}
	return person(e, r, "first_name", "last_name")
}

func person(e *crm.Entity, r *crm.Record, fields ...string) string {
	var parts []string
	for _, name := range fields {
		if f := e.Field(name); f != nil {
			parts = append(parts, r.Value(f.ID).Str())
		}
	}
	return Person(strings.Join(parts, " "))
}

// Compare says how alike two records of e are.
func Compare(e *crm.Entity, a, b *crm.Record) Likeness {
	return compare(e, featuresOf(e, a), featuresOf(e, b))
}

func compare(e *crm.Entity, a, b features) Likeness {
	var l Likeness
	say := func(score int, reason string) { l.Score, l.Reasons = l.Score+score, append(l.Reasons, reason) }
	for _, c := range []struct {
		a, b   []string
		score  int
		reason string
	}{{a.numbers, b.numbers, 60, "same registration number"}, {a.emails, b.emails, 50, "same e-mail"}, {a.phones, b.phones, 40, "same phone"}} {
		if meet(c.a, c.b) {
			say(c.score, c.reason)
		}
	}
	contact, same := l.Score > 0, a.name != "" && a.name == b.name
	switch {
	case same && e.Parent == "" && e.Name == "account": // companies have names of their own
		say(60, "same name")
	case same:
		say(40, "same name")
	case resemble(a.name, b.name):
		say(25, "similar name")
	}
	if meet(a.addresses, b.addresses) {
		say(20, "same address")
	}
	if a.domain != "" && a.domain == b.domain {
		say(20, "same website")
	}
	if a.parent != "" && a.parent == b.parent {
		say(20, "same company")
	}
	if differ(a.numbers, b.numbers) || a.born != "" && b.born != "" && a.born != b.born {
		return Likeness{}
	}
	l.Sure = same && contact && sure(a, b)
	return l
}

// sure reports whether two records of one name that share an e-mail, a telephone or a
// registration are one beyond doubt. Sister companies share a switchboard, shops of a chain
// an info address, and a family both: so nothing that the two have may differ, and a person
// needs an address of their own.
func sure(a, b features) bool {
	for _, pair := range [][2][]string{{a.emails, b.emails}, {a.phones, b.phones}, {a.addresses, b.addresses}} {
		if differ(pair[0], pair[1]) {
			return false
		}
	}
	for _, pair := range [][2]string{{a.domain, b.domain}, {a.parent, b.parent}, {a.exact, b.exact}} {
		if pair[0] != "" && pair[1] != "" && pair[0] != pair[1] {
			return false
		}
	}
	return !a.person || strings.Contains(a.name, " ") && slices.ContainsFunc(a.emails, func(s string) bool { return slices.Contains(b.emails, s) && names(s, a.name) })
}

// names reports whether an e-mail address has a word of the person's name.
func names(email, person string) bool {
	local, _, _ := strings.Cut(email, "@")
	return slices.ContainsFunc(strings.Fields(person), func(w string) bool { return len(w) > 2 && strings.Contains(local, w) })
}

func meet(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func differ(a, b []string) bool { return len(a) > 0 && len(b) > 0 && !meet(a, b) }

// resemble reports whether two names differ by a slip of the pen, or one has words more.
func resemble(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	x, y := strings.Fields(a), strings.Fields(b)
	if len(x) > len(y) {
		x, y = y, x
	}
	within := len(x[0]) > 1 && !slices.ContainsFunc(x, func(w string) bool { return !slices.Contains(y, w) })
	return within || nearly(a, b)
}
