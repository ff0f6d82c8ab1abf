package crm

import (
	"regexp"
	"strings"
	"unicode"
)

// A PhoneNumber is the text of a Phone value, split into its parts. Splitting uses no numbering plan, so
// it gives the same result in every build. Package internal/phone converts national numbers to
// international ones before they are stored.
type PhoneNumber struct {
	Label  string // text before the number, such as "Mobile: "
	Number string // the number as written
	Rest   string // text after the number, such as " ext. 12"

	// Digits holds the significant digits of Number in ASCII: those of the E.164 form if International
	// is set, and otherwise all digits after the leading zeros.
	Digits        string
	International bool // Number begins with + or 00
}

// MinPhoneSuffix is the number of digits from which a national number identifies the international numbers
// that end with it.
const MinPhoneSuffix = 8

// isPhonePunctuation reports whether r can stand between the digits of a number. That includes invisible
// characters, such as direction marks and soft hyphens, which come with a number copied from elsewhere.
func isPhonePunctuation(r rune) bool {
	return strings.ContainsRune(" ()[]-./−ー（）．／·", r) || r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Pd, unicode.Cf)
}

// SplitPhone splits s at its first phone number. If s has no digit, all of it is the Label.
func SplitPhone(s string) PhoneNumber {
	start := strings.IndexFunc(s, func(r rune) bool { return asciiDigit(r) >= 0 })
	if start < 0 {
		return PhoneNumber{Label: s}
	}
	end, beforeParenthesis := start, 0
	for i, r := range s[start:] {
		if asciiDigit(r) >= 0 {
			end = start + i + len(string(r))
		} else if r == '(' {
			beforeParenthesis = end
		} else if r == ')' {
			beforeParenthesis = 0
		} else if !isPhonePunctuation(r) {
			break
		}
	}
	if beforeParenthesis > 0 { // a remark such as "(2nd floor)"
		end = beforeParenthesis
	}
	if strings.HasPrefix(s[end:], ")") {
		end++
	}
	label := strings.TrimRightFunc(s[:start], func(r rune) bool { return isPhonePunctuation(r) || r == '+' || r == '＋' })
	p := PhoneNumber{Label: label, Number: s[len(label):end], Rest: s[end:]}
	digits := PhoneDigits(p.Number)
	if p.International = p.HasPlus() || strings.HasPrefix(digits, "00"); p.International {
		digits = PhoneDigits(strings.Replace(p.Number, "(0)", "", 1))
	}
	p.Digits = strings.TrimLeft(digits, "0")
	return p
}

// HasPlus reports whether the number is written with a plus sign.
func (p PhoneNumber) HasPlus() bool { return strings.ContainsAny(p.Number, "+＋") }

// E164 returns the number in the form of ITU-T E.164, or "" unless it is international and has 7 to 15
// digits.
func (p PhoneNumber) E164() string {
	if !p.International || len(p.Digits) < 7 || len(p.Digits) > 15 {
		return ""
	}
	return "+" + p.Digits
}

var extensionPattern = regexp.MustCompile(`^[ ,;(]*(?i:x|ext|extn|extension|#|int|dw|durchwahl|poste|anexo|ramal|kl|доб|内線|转|[,;])[ .:=]*([0-9]{1,10})[#) ]*$`)

// Extension returns the digits of the extension, or "" if Rest is not an extension.
func (p PhoneNumber) Extension() string {
	if p.Rest == "" {
		return ""
	}
	if m := extensionPattern.FindStringSubmatch(p.Rest); m != nil {
		return m[1]
	}
	return ""
}

// SameNumber reports whether p and q are the same number, ignoring extensions. A national number matches a
// number that ends with it, because its country is unknown.
func (p PhoneNumber) SameNumber(q PhoneNumber) bool {
	if len(p.Digits) > len(q.Digits) {
		p, q = q, p
	}
	return p.Digits == q.Digits || !p.International && len(p.Digits) >= MinPhoneSuffix && strings.HasSuffix(q.Digits, p.Digits)
}

// phoneKey returns the text by which Phone values are indexed and compared in filters.
func phoneKey(s string) string {
	p := SplitPhone(s)
	key := p.E164()
	if key == "" {
		key = PhoneDigits(p.Number)
	}
	if key == "" { // digits of another script
		return s
	}
	if rest := PhoneDigits(p.Rest); rest != "" {
		key += "x" + rest
	}
	return key
}

// PhoneDigits returns the ASCII, full-width, Arabic-Indic and Persian digits of s, in ASCII.
func PhoneDigits(s string) string { return strings.Map(asciiDigit, s) }

// countDigits counts the digits of any script.
func countDigits(s string) (n int) {
	for _, r := range s {
		if unicode.IsDigit(r) {
			n++
		}
	}
	return n
}

// asciiDigit returns the ASCII form of a digit, or -1.
func asciiDigit(r rune) rune {
	for _, zero := range [...]rune{'0', '０', '\u0660', '\u06f0'} {
		if r >= zero && r <= zero+9 {
			return '0' + r - zero
		}
	}
	return -1
}
