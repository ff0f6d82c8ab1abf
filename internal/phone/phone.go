// Package phone converts phone numbers to international format, using the numbering plans of libphonenumber.
// The plans change between releases, so the state machine must not use this package: numbers are converted
// before an edit is committed.
package phone

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/nyaruka/phonenumbers"

	"github.com/tradepost-crm/tradepost/crm"
)

// Normalize returns text with its number in international format, such as "+49 30 901820". region is the
// ISO 3166 alpha-2 code of the country in which the number is dialed, or "" if that is unknown.
//
// An extension or a remark in parentheses is kept. A number that is already international keeps its
// formatting. Text that is not clearly a valid number is returned unchanged.
func Normalize(text, region string) string {
	p := crm.SplitPhone(text)
	if isInternational(p) {
		return text
	}
	if n := parseVanity(text, region); n != nil {
		return phonenumbers.Format(n, phonenumbers.INTERNATIONAL)
	}
	label, rest := strings.TrimSpace(p.Label), strings.TrimSpace(p.Rest)
	if label != "" && !strings.HasSuffix(label, ":") || rest != "" && !strings.ContainsAny(rest[:1], "(,;") && p.Extension() == "" {
		return text // the digits may belong to the words around them
	}
	n := parse(p, region)
	if n == nil || isPlain(p) && phonenumbers.Format(n, phonenumbers.E164) == p.E164() {
		return text
	}
	if strings.EqualFold(label, "tel:") {
		label = ""
	}
	return strings.TrimSpace(label + " " + phonenumbers.Format(n, phonenumbers.INTERNATIONAL) + " " + rest)
}

// NeedsRegion reports whether the result of Normalize can depend on the region.
func NeedsRegion(text string) bool { return !crm.SplitPhone(text).HasPlus() }

// ParseQuery interprets a search text as a phone number dialed in region. If the text is a whole, valid
// number, it returns the E.164 form and true. If it can be the beginning of a national number, it returns
// the beginning of the E.164 form. Otherwise it returns "".
func ParseQuery(text, region string) (e164 string, complete bool) {
	p := crm.SplitPhone(text)
	if p.Digits == "" {
		return "", false
	}
	// Where numbers vary in length, the last digits of one number are often another valid number that
	// lacks only the trunk prefix.
	digitCount := func(number string) int { return len(crm.PhoneDigits(number)) }
	n := parse(p, region)
	if n != nil && (p.HasPlus() || digitCount(p.Number) >= digitCount(phonenumbers.Format(n, phonenumbers.NATIONAL))) {
		return phonenumbers.Format(n, phonenumbers.E164), true
	}
	code := phonenumbers.GetCountryCodeForRegion(region)
	if p.International || code == 0 {
		return "", false
	}
	return "+" + strconv.Itoa(code) + strings.TrimPrefix(crm.PhoneDigits(p.Number), phonenumbers.GetNddPrefixForRegion(region, true)), false
}

// parse returns the number of p, or nil if it is not valid.
func parse(p crm.PhoneNumber, region string) *phonenumbers.PhoneNumber {
	digits := crm.PhoneDigits(p.Number)
	if p.HasPlus() {
		digits = "+" + digits
	}
	n, err := phonenumbers.Parse(digits, region)
	if err != nil || !phonenumbers.IsValidNumber(n) {
		return nil
	}
	return n
}

var vanityPattern = regexp.MustCompile(`^(\+?1[ -]?)?\(?8[0-9]{2}[ )-]+[0-9-]*[A-Z]{3}[A-Z0-9-]*$`)

// parseVanity returns the North American toll-free number that text spells with letters, such as
// 1-800-FLOWERS, or nil. Where numbers vary in length, any word after a number would parse as digits.
func parseVanity(text, region string) *phonenumbers.PhoneNumber {
	if !vanityPattern.MatchString(text) {
		return nil
	}
	n, err := phonenumbers.Parse(text, region)
	if err != nil || n.GetCountryCode() != 1 || n.GetExtension() != "" || !phonenumbers.IsValidNumber(n) {
		return nil
	}
	return n
}

// isPlain reports whether p is written in ASCII, with a leading plus sign and no digit that is not dialed.
func isPlain(p crm.PhoneNumber) bool {
	return p.Label == "" && strings.HasPrefix(p.Number, "+") && !strings.Contains(p.Number, "(0)") && utf8.RuneCountInString(p.Number) == len(p.Number)
}

// isInternational reports whether p needs no conversion, because it is plain and no trunk prefix follows its
// country code. It is much faster than parsing, which matters for imports.
func isInternational(p crm.PhoneNumber) bool {
	if !isPlain(p) || p.E164() == "" {
		return false
	}
	for n := 1; n <= 3; n++ {
		code, _ := strconv.Atoi(p.Digits[:n])
		if region := phonenumbers.GetRegionCodeForCountryCode(code); region != phonenumbers.UNKNOWN_REGION {
			trunk := phonenumbers.GetNddPrefixForRegion(region, true)
			return trunk == "" || !strings.HasPrefix(p.Digits[n:], trunk)
		}
	}
	return false
}
