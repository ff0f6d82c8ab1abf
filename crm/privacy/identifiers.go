package privacy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
)

// identifiers are the values that identify a person in other records: email addresses, phone numbers, full
// names and postal addresses.
type identifiers struct {
	textPattern *regexp.Regexp // email addresses and names; nil if there are none
	phones      []string
	addresses   []string
}

var phonePattern = regexp.MustCompile(`\+?[0-9(][0-9 ()/.-]{5,}[0-9]`)

func identifiersOf(items []Item) (ids identifiers) {
	var words []string
	for _, i := range items {
		if i.Relation != Self {
			continue
		}
		for _, f := range i.Entity.Fields {
			switch v := i.Record.Value(f.ID); {
			case v.IsNull():
			case f.Kind == crm.Email:
				words = append(words, regexp.QuoteMeta(v.Str()))
			case f.Kind == crm.Phone && dedupe.PhoneSuffix(v.Str()) != "":
				ids.phones = append(ids.phones, v.Str())
			case f.Kind == crm.Address && dedupe.NormalizeAddress(v.Address()) != "":
				ids.addresses = append(ids.addresses, dedupe.NormalizeAddress(v.Address()))
			}
		}
		if first, last := fieldText(i, "first_name"), fieldText(i, "last_name"); first != "" && last != "" {
			first, last = regexp.QuoteMeta(first), regexp.QuoteMeta(last)
			words = append(words, first+`\s+`+last, last+`,?\s+`+first)
		}
	}
	if len(words) > 0 {
		slices.Sort(words)
		ids.textPattern = regexp.MustCompile(`(?i)` + strings.Join(slices.Compact(words), "|"))
	}
	return ids
}

func fieldText(i Item, field string) string {
	if f := i.Entity.Field(field); f != nil {
		return strings.TrimSpace(i.Record.Value(f.ID).Str())
	}
	return ""
}

// matchingFields returns the fields of a record that contain an identifier.
func (ids identifiers) matchingFields(e *crm.Entity, r *crm.Record) (out []*crm.Field) {
	for _, c := range r.Cells {
		if f := e.FieldByID(c.Field); f != nil && f.ID >= crm.FirstField && !ids.redact(c.Value).Equal(c.Value) {
			out = append(out, f)
		}
	}
	return out
}

// redact returns v with the person's identifiers removed.
func (ids identifiers) redact(v crm.Value) crm.Value {
	switch v.Kind() {
	case crm.Phone:
		if slices.ContainsFunc(ids.phones, func(own string) bool { return dedupe.SamePhone(own, v.Str()) }) {
			return crm.Value{}
		}
	case crm.Address:
		if slices.Contains(ids.addresses, dedupe.NormalizeAddress(v.Address())) {
			return crm.Value{}
		}
	case crm.Email, crm.URL:
		if ids.textPattern != nil && ids.textPattern.MatchString(v.Str()) {
			return crm.Value{}
		}
	case crm.Text:
		return crm.TextValue(ids.redactText(v.Str()))
	}
	return v
}

func (ids identifiers) redactText(s string) string {
	if ids.textPattern != nil {
		s = ids.textPattern.ReplaceAllString(s, crm.ErasedText)
	}
	if len(ids.phones) == 0 {
		return s
	}
	return phonePattern.ReplaceAllStringFunc(s, func(number string) string {
		if slices.ContainsFunc(ids.phones, func(own string) bool { return mentionsPhone(number, own) }) {
			return crm.ErasedText
		}
		return number
	})
}

// mentionsPhone reports whether a number in free text may be the person's own. Without a country code only
// the last digits are compared, because trunk prefixes vary and a missed number would survive an erasure.
func mentionsPhone(number, own string) bool {
	p, q := crm.SplitPhone(number), crm.SplitPhone(own)
	return p.SameNumber(q) || !(p.HasPlus() && q.HasPlus()) && dedupe.PhoneSuffix(number) == dedupe.PhoneSuffix(own)
}
