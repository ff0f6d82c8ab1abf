package fulltext

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	minPhoneDigits   = 5  // minimum digits for a text to be treated as a phone number
	maxPhoneDigits   = 20 // trailing digits of a number that are indexed
	maxPhonesPerText = 3
)

// phoneWords returns the entries of the word index for a Phone value. The digit groups of an international
// number are kept apart from other words, so that groups from different numbers cannot add up to a caller's
// number. Any other text is indexed as words.
func phoneWords(text string) (words []string) {
	for range maxPhonesPerText {
		p := crm.SplitPhone(text)
		if p.Number == "" {
			break
		}
		words = append(words, splitWords(p.Label)...)
		if p.E164() == "" {
			words = append(words, splitWords(p.Number)...)
		} else {
			for _, w := range append(splitWords(p.Number), p.Digits) {
				words = append(words, phoneWordMarker+w)
			}
		}
		if len(p.Digits) >= minPhoneDigits {
			suffix := phoneSuffix(p.Digits)
			if p.International {
				suffix += "+"
			}
			words = append(words, suffix)
		}
		text = p.Rest
	}
	words = append(words, splitWords(text)...)
	return words[:min(len(words), maxPhoneWords)]
}

// phoneSuffix returns the prefix of the entries of all numbers that end with digits.
func phoneSuffix(digits string) string {
	b := []byte(digits[max(0, len(digits)-maxPhoneDigits):])
	slices.Reverse(b)
	return phoneSuffixMarker + string(b)
}

// phoneAlternatives returns the ways in which q can match a phone number, or nil if q is not one. exact
// reports whether the country is known, so that the digit groups of other numbers must not match.
func phoneAlternatives(q Query) (alternatives [][]Term, exact bool) {
	p := crm.SplitPhone(q.Text)
	extension := p.Extension()
	if len(crm.PhoneDigits(p.Number)) < minPhoneDigits || p.Digits == "" || p.Label != "" && !strings.EqualFold(p.Label, "tel:") ||
		strings.Trim(p.Rest, " -./(\u202c") != "" && extension == "" {
		return nil, false
	}
	international := strings.TrimPrefix(q.Phone, "+")
	var number Term
	switch {
	case q.PhoneComplete:
		number = callerTerm(international)
	case p.International:
		number = append(callerTerm(p.Digits), phoneWordMarker+p.Digits)
	case len(p.Digits) >= minPhoneDigits:
		number = Term{phoneSuffix(p.Digits)}
	default:
		number = Term{phoneSuffix(crm.PhoneDigits(p.Number))}
	}
	if international != "" && !q.PhoneComplete {
		number = append(number, phoneWordMarker+international)
	}
	alternatives = [][]Term{{number}}
	if extension != "" { // the person with that extension ranks above colleagues
		alternatives = append(alternatives, []Term{number, {extension + WordEnd}})
	}
	return alternatives, q.PhoneComplete || p.HasPlus()
}

// callerTerm matches the international number with the given digits, and the national numbers that it ends
// with; see [crm.PhoneNumber.SameNumber].
func callerTerm(digits string) Term {
	t := Term{phoneSuffix(digits) + "+" + WordEnd}
	for i := 0; i+crm.MinPhoneSuffix <= len(digits); i++ {
		t = append(t, phoneSuffix(digits[i:])+WordEnd)
	}
	return t
}
