package dedupe

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

// legalForms lists words that denote a company's legal form, and stopWords lists conjunctions and
// articles.
var (
	legalForms = setOf(`
		ag eg ev gbr gmbh ggmbh kg kgaa mbh ohg se ug haftungsbeschrankt
		co company corp corporation inc incorporated limited llc llp lp ltd plc pllc pte pty
		eirl eurl sa sarl sas sasu sci scs snc sca
		sl sll slu sau srl srls spa sapa cv sade
		lda limitada unipessoal ltda eireli me
		ab aps as asa hb oy oyj ab kb bv bvba nv vof cvba
		doo dd kft zrt bt sro spzoo sp zoo ska ooo oao zao pao ad ead eood ood uab sia ou
		kk gk bhd sdn tbk pt ks`)
	stopWords = setOf("and und et en the e y i")
)

func setOf(words string) map[string]bool {
	out := map[string]bool{}
	for w := range strings.FieldsSeq(words) {
		out[w] = true
	}
	return out
}

// NormalizeName normalizes a company name: it removes case and accent differences, legal forms and
// punctuation, and sorts the words. "Häusler & Söhne G.m.b.H." and "SOHNE HAUSLER GmbH" give the same
// result. A name that consists only of legal forms keeps them.
func NormalizeName(s string) string {
	words := wordsOf(s)
	significant := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return legalForms[w] || stopWords[w] })
	if len(significant) == 0 {
		significant = words
	}
	slices.Sort(significant)
	return strings.Join(significant, " ")
}

// LegalForm returns the legal form in a company name, or "" if there is none.
func LegalForm(s string) string {
	return strings.Join(slices.DeleteFunc(wordsOf(s), func(w string) bool { return !legalForms[w] }), " ")
}

// NormalizePersonName is like NormalizeName, but keeps all words.
func NormalizePersonName(s string) string {
	words := wordsOf(s)
	slices.Sort(words)
	return strings.Join(words, " ")
}

func wordsOf(s string) []string {
	return joinLetters(strings.FieldsFunc(crm.FoldText(s), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }))
}

// joinLetters joins consecutive single letters, such as "g m b h", into one word.
func joinLetters(words []string) []string {
	out, prevSingle := words[:0:0], false
	for _, w := range words {
		single := len([]rune(w)) == 1
		if single && prevSingle {
			out[len(out)-1] += w
		} else {
			out = append(out, w)
		}
		prevSingle = single
	}
	return out
}

// minPhoneDigits is the number of digits below which a phone number identifies nobody.
const minPhoneDigits = 7

// PhoneSuffix returns the last digits of a phone number, or "" if it is too short. Numbers that [SamePhone]
// matches have the same suffix.
func PhoneSuffix(s string) string {
	digits := crm.SplitPhone(s).Digits
	if len(digits) < minPhoneDigits {
		return ""
	}
	return digits[max(0, len(digits)-crm.MinPhoneSuffix):]
}

// SamePhone reports whether two texts are the same phone number with the same extension. "+351 21 000 00 00"
// and "021 0000000" are, but numbers with different area codes are not.
func SamePhone(a, b string) bool {
	p, q := crm.SplitPhone(a), crm.SplitPhone(b)
	return len(p.Digits) >= minPhoneDigits && p.SameNumber(q) && p.Extension() == q.Extension()
}

// NormalizeEmail returns the form in which email addresses are compared.
func NormalizeEmail(s string) string { return crm.FoldCase(strings.TrimSpace(s)) }

// NormalizeIdentifier normalizes a tax number, registration number or postal code by keeping only letters
// and digits.
func NormalizeIdentifier(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, crm.FoldText(s))
}

var streetAbbreviations = strings.NewReplacer("strasse", "str", "straße", "str", "street", "st", "avenue", "ave", "road", "rd")

// NormalizeAddress returns the normalized street followed by the postal code, or by the city if there is
// no postal code. It returns "" if either part is missing, except that a street with a comma is treated as
// a full address.
func NormalizeAddress(a crm.PostalAddress) string {
	locality := NormalizeIdentifier(a.PostalCode)
	if locality == "" {
		locality = NormalizeIdentifier(a.City)
	}
	street := NormalizeName(streetAbbreviations.Replace(strings.ToLower(a.Street)))
	if street == "" || locality == "" && !strings.ContainsAny(a.Street, ",\n") {
		return ""
	}
	return street + " " + locality
}

// Domain returns the host of a web address without "www.".
func Domain(s string) string {
	_, rest, ok := strings.Cut(strings.ToLower(s), "://")
	if !ok {
		rest = strings.ToLower(s)
	}
	host, _, _ := strings.Cut(rest, "/")
	return strings.TrimPrefix(host, "www.")
}

// withinOneEdit reports whether a and b differ by at most one insertion, deletion, substitution or
// transposition. It reports false for short names, where one edit often gives a different name.
func withinOneEdit(a, b string) bool {
	x, y := []rune(a), []rune(b)
	if len(x) > len(y) {
		x, y = y, x
	}
	if len(x) < 5 || len(y)-len(x) > 1 {
		return false
	}
	i := 0
	for i < len(x) && x[i] == y[i] {
		i++
	}
	if len(x) < len(y) {
		return slices.Equal(x[i:], y[i+1:])
	}
	swapped := i+1 < len(x) && x[i] == y[i+1] && x[i+1] == y[i] && slices.Equal(x[i+2:], y[i+2:])
	return swapped || i == len(x) || slices.Equal(x[i+1:], y[i+1:])
}
