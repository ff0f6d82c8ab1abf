package dedupe

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
)

// forms are words that say what legal form a company has, joins those that join others.
var (
	forms = setOf(`
		ag eg ev gbr gmbh ggmbh kg kgaa mbh ohg se ug haftungsbeschrankt
		co company corp corporation inc incorporated limited llc llp lp ltd plc pllc pte pty
		eirl eurl sa sarl sas sasu sci scs snc sca
		sl sll slu sau srl srls spa sapa cv sade
		lda limitada unipessoal ltda eireli me
		ab aps as asa hb oy oyj ab kb bv bvba nv vof cvba
		doo dd kft zrt bt sro spzoo sp zoo ska ooo oao zao pao ad ead eood ood uab sia ou
		kk gk bhd sdn tbk pt ks`)
	joins = setOf("and und et en the e y i")
)

func setOf(words string) map[string]bool {
	out := map[string]bool{}
	for w := range strings.FieldsSeq(words) {
		out[w] = true
	}
	return out
}

// Name returns a name as it is compared: folded, without legal forms and punctuation, its
// words in alphabetical order. "Häusler & Söhne G.m.b.H." and "SOHNE HAUSLER GmbH" have
// the same. A name of nothing but legal forms keeps them.
func Name(s string) string {
	words := wordsOf(s)
	kept := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return forms[w] || joins[w] })
	if len(kept) == 0 {
		kept = words
	}
	slices.Sort(kept)
	return strings.Join(kept, " ")
}

// Form returns the legal form in the name of a company, "" if it says none.
func Form(s string) string {
	return strings.Join(slices.DeleteFunc(wordsOf(s), func(w string) bool { return !forms[w] }), " ")
}

// Person returns the name of a person as Name does that of a company, with all its words.
func Person(s string) string {
	words := wordsOf(s)
	slices.Sort(words)
	return strings.Join(words, " ")
}

func wordsOf(s string) []string {
	return joinLetters(strings.FieldsFunc(crm.FoldText(s), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }))
}

// joinLetters makes one word of letters that stand alone side by side: "g m b h".
func joinLetters(words []string) []string {
	out, alone := words[:0:0], false
	for _, w := range words {
		single := len([]rune(w)) == 1
		if single && alone {
			out[len(out)-1] += w
		} else {
			out = append(out, w)
		}
		alone = single
	}
	return out
}

// phoneDigits is how many last digits of a telephone number tell it from others: what
// stands before them is written or left out.
const phoneDigits = 8

// Phone returns the digits by which a telephone number is compared, "" if they are too
// few. "+351 21 000 00 00" and "021 0000000" have the same.
func Phone(s string) string {
	digits := strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return r
		}
		return -1
	}, s)
	if len(digits) < phoneDigits-1 {
		return ""
	}
	return digits[max(0, len(digits)-phoneDigits):]
}

// Email returns an e-mail address as it is compared.
func Email(s string) string { return crm.FoldText(s) }

// Number returns a tax or registration number without what stands between its letters
// and digits.
func Number(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, crm.FoldText(s))
}

// Address returns the street and the postal code, or without one the city, as they are
// compared; "" if either is missing. A street with a comma has the rest in it.
func Address(a crm.PostalAddress) string {
	place := Number(a.PostalCode)
	if place == "" {
		place = Number(a.City)
	}
	street := Name(strings.NewReplacer("strasse", "str", "straße", "str", "street", "st", "avenue", "ave", "road", "rd").Replace(strings.ToLower(a.Street)))
	if street == "" || place == "" && !strings.ContainsAny(a.Street, ",\n") {
		return ""
	}
	return street + " " + place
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

// nearly reports whether one letter added, left out, replaced or swapped with the next
// makes a of b. Short names differ by that much without being the same.
func nearly(a, b string) bool {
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
