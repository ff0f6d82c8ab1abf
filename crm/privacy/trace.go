package privacy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
)

// Traces are what a person is told by in other people's records: e-mail addresses, telephone
// numbers, whole names and postal addresses.
type traces struct {
	words     *regexp.Regexp // addresses and names; nil: none
	phones    []string
	addresses []string
}

var telephone = regexp.MustCompile(`\+?[0-9(][0-9 ()/.-]{5,}[0-9]`)

func tracesOf(items []Item) (t traces) {
	var words []string
	for _, i := range items {
		if i.Part != Self {
			continue
		}
		for _, f := range i.Entity.Fields {
			switch v := i.Record.Value(f.ID); {
			case v.IsNull():
			case f.Kind == crm.Email:
				words = append(words, regexp.QuoteMeta(v.Str()))
			case f.Kind == crm.Phone && dedupe.Phone(v.Str()) != "":
				t.phones = append(t.phones, dedupe.Phone(v.Str()))
			case f.Kind == crm.Address && dedupe.Address(v.Address()) != "":
				t.addresses = append(t.addresses, dedupe.Address(v.Address()))
			}
		}
		if first, last := text(i, "first_name"), text(i, "last_name"); first != "" && last != "" {
			first, last = regexp.QuoteMeta(first), regexp.QuoteMeta(last)
			words = append(words, first+`\s+`+last, last+`,?\s+`+first)
		}
	}
	if len(words) > 0 {
		slices.Sort(words)
		t.words = regexp.MustCompile(`(?i)` + strings.Join(slices.Compact(words), "|"))
	}
	return t
}

func text(i Item, field string) string {
	if f := i.Entity.Field(field); f != nil {
		return strings.TrimSpace(i.Record.Value(f.ID).Str())
	}
	return ""
}

// in returns the fields of a record that have a trace.
func (t traces) in(e *crm.Entity, r *crm.Record) (out []*crm.Field) {
	for _, c := range r.Cells {
		if f := e.FieldByID(c.Field); f != nil && f.ID >= crm.FirstField && !t.without(c.Value).Equal(c.Value) {
			out = append(out, f)
		}
	}
	return out
}

// without returns the value without what tells the person.
func (t traces) without(v crm.Value) crm.Value {
	switch v.Kind() {
	case crm.Phone:
		if slices.Contains(t.phones, dedupe.Phone(v.Str())) {
			return crm.Value{}
		}
	case crm.Address:
		if slices.Contains(t.addresses, dedupe.Address(v.Address())) {
			return crm.Value{}
		}
	case crm.Email, crm.URL:
		if t.words != nil && t.words.MatchString(v.Str()) {
			return crm.Value{}
		}
	case crm.Text:
		return crm.TextValue(t.clean(v.Str()))
	}
	return v
}

func (t traces) clean(s string) string {
	if t.words != nil {
		s = t.words.ReplaceAllString(s, crm.ErasedText)
	}
	if len(t.phones) == 0 {
		return s
	}
	return telephone.ReplaceAllStringFunc(s, func(number string) string {
		if slices.Contains(t.phones, dedupe.Phone(number)) {
			return crm.ErasedText
		}
		return number
	})
}
