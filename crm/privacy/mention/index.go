package mention

import (
	"cmp"
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// An index holds identifiers by their key.
type index map[string][]*Identifier

// A hit is an occurrence of an identifier in a decoded text.
type hit struct {
	span
	id    *Identifier
	doubt Doubt
}

// A document is a decoded text, split into the parts that can be identifiers.
type document struct {
	*decoded
	words  []word
	emails []word
}

func parse(s string) document {
	d := decode(s)
	return document{d, splitWords(d.text), findEmails(d.text)}
}

// search returns all occurrences of the identifiers. They may overlap.
func (x index) search(d document) (hits []hit) {
	for i, w := range d.words {
		for _, id := range x[w.folded] {
			if h, ok := d.phraseAt(i, id); ok {
				hits = append(hits, h)
			}
		}
	}
	for _, w := range d.emails {
		for _, id := range x[w.folded] {
			hits = append(hits, hit{w.span, id, id.Doubt})
		}
		local, domain, _ := strings.Cut(w.folded, "@")
		if user, _, tagged := strings.Cut(local, "+"); tagged { // RFC 5233
			for _, id := range x[user+"@"+domain] {
				hits = append(hits, hit{w.span, id, Ambiguous})
			}
		}
	}
	for n := range findNumbers(d.text) {
		for _, id := range x[n.key()] {
			if doubt, ok := n.matches(d.text, id); ok {
				hits = append(hits, hit{n.span, id, cmp.Or(id.Doubt, doubt)})
			}
		}
	}
	return hits
}

// separators may stand between the words of a name or an address, in addition to white space.
const separators = `-‐‑–_.+,;'’"*>·・/#`

const maxSeparators = 4

// phraseAt reports whether a name or an address starts at the word with index first.
func (d document) phraseAt(first int, id *Identifier) (h hit, ok bool) {
	if !id.Kind.IsName() && id.Kind != Address {
		return h, false
	}
	last, ambiguous := first-1, false
	for want := range strings.SplitSeq(id.Text, " ") {
		if last++; last == len(d.words) {
			return h, false
		}
		if got := d.words[last].folded; got != want {
			if ambiguous = id.Kind == Name && isVariant(got, want); !ambiguous {
				return h, false
			}
		}
		if last == first {
			continue
		}
		gap := d.gapBefore(last)
		if marks := without(gap, isBlank); strings.Trim(marks, separators) != "" || utf8.RuneCountInString(marks) > maxSeparators {
			return h, false
		}
		endsSentence := len(gap) > 1 && gap[0] == '.' && utf8.RuneCountInString(d.words[last-1].folded) > len("St")
		endsItem := strings.ContainsAny(gap, ";/") || strings.Contains(gap, ",") && id.Kind != ReversedName
		ambiguous = ambiguous || endsSentence || endsItem || strings.Contains(gap, "\n\n")
	}
	h = hit{span{d.words[first].start, d.words[last].end}, id, id.Doubt}
	if id.Kind.IsName() && (ambiguous || d.mayBeLongerName(first, last, id.Kind)) {
		h.doubt = cmp.Or(h.doubt, Ambiguous)
	}
	return h, id.Kind != ShortName || !unicode.IsLower(firstRune(d.text[d.words[last].start:]))
}

var shortenVowels = strings.NewReplacer("aa", "a", "ae", "a", "oe", "o", "ue", "u")

// isVariant reports whether a word may be a name in the genitive, or with its accents written in another way.
func isVariant(word, name string) bool {
	return len(name) >= minLastName && (word == name+"s" || shortenVowels.Replace(word) == shortenVowels.Replace(name))
}

// gapBefore returns the text between word i and the previous one, or a line break if either does not exist.
func (d document) gapBefore(i int) string {
	if i == 0 || i == len(d.words) {
		return "\n"
	}
	return d.text[d.words[i-1].end:d.words[i].start]
}

// mayBeLongerName reports whether the words next to a name may belong to it.
func (d document) mayBeLongerName(first, last int, k Kind) bool {
	before, after := d.gapBefore(first), d.gapBefore(last+1)
	is := func(i int, class *unicode.RangeTable) bool {
		return unicode.Is(class, firstRune(d.text[d.words[i].start:]))
	}
	switch inside := d.text[d.words[first].start:d.words[last].end]; {
	case is(first, unicode.Han) || is(first, unicode.Hangul): // 王伟 in 王伟明
		return last-first < 2 && after == "" && (is(last+1, unicode.Han) || is(last+1, unicode.Hangul))
	case !strings.ContainsFunc(inside, unicode.IsSpace): // part of a file name or a link
		return false
	case k == ReversedName && before == " " && after == " " && is(first-1, unicode.Upper): // Bob Lee, Ann and I
		return strings.Contains(inside, ",")
	}
	return before == "-" || after == "-" // Jo-Ann Lee
}

// findEmails returns the email addresses in s.
func findEmails(s string) (emails []word) {
	for from := 0; ; {
		i := strings.IndexByte(s[from:], '@')
		if i < 0 {
			return emails
		}
		before, after := s[from:from+i], s[from+i+1:]
		local := before[len(strings.TrimRightFunc(before, inAddress(lastRune(before), "._+-'"))):]
		domain := after[:len(after)-len(strings.TrimLeftFunc(after, inAddress(firstRune(after), ".-")))]
		if i := strings.LastIndex(local, ".."); i >= 0 {
			local = local[i:]
		}
		domain, _, _ = strings.Cut(domain, "..")
		local, domain = strings.TrimLeft(local, "._+-'"), strings.TrimRight(domain, ".-")
		if at := (span{from + i - len(local), from + i + 1 + len(domain)}); local != "" && domain != "" {
			emails = append(emails, word{at, fold(s[at.start:at.end])})
			if dot := strings.LastIndexByte(domain, '.'); dot > 0 && followsAddress(domain[dot+1:]) {
				at.end -= len(domain) - dot
				emails = append(emails, word{at, fold(s[at.start:at.end])})
			}
		}
		from += i + 1
	}
}

// inAddress returns the test for the characters of one half of an email address, given the one next to the @.
func inAddress(innermost rune, punctuation string) func(rune) bool {
	return func(r rune) bool {
		return isSpaced(r) || isUnspaced(r) && isUnspaced(innermost) || unicode.IsMark(r) || isInvisible(r) ||
			strings.ContainsRune(punctuation, r)
	}
}

// followsAddress reports whether the last label of a domain is rather a file extension or the next sentence.
func followsAddress(label string) bool {
	return strings.Contains(" csv docx eml jpg msg pdf png txt vcf xlsx ", " "+label+" ") ||
		len(label) > 2 && unicode.IsUpper(firstRune(label)) && unicode.IsLower(lastRune(label))
}

// Lengths in a phone number.
const (
	minPhoneDigits    = 7
	maxPhoneDigits    = 19 // E.164 with an exit code and a trunk prefix
	maxCountryDigits  = 3
	maxPhoneSeparator = 3  // characters between two groups of digits
	distinctiveDigits = 10 // fewer digits in a row are often another kind of number
)

// A number is a sequence of groups of digits.
type number struct {
	span
	digits             string
	preceded, followed bool // by another group
}

func (n number) key() string { return n.digits[len(n.digits)-minPhoneDigits:] }

// findNumbers yields each sequence of groups that is as long as a phone number.
func findNumbers(s string) iter.Seq[number] {
	return func(yield func(number) bool) {
		var groups []word
		for i, r := range s {
			switch {
			case !unicode.IsDigit(r):
			case len(groups) > 0 && groups[len(groups)-1].end == i:
				groups[len(groups)-1].end += utf8.RuneLen(r)
			default:
				groups = append(groups, word{span: span{i, i + utf8.RuneLen(r)}})
			}
		}
		joined := make([]bool, len(groups)+1) // to the previous group
		for i, g := range groups {
			groups[i].folded = crm.PhoneDigits(s[g.start:g.end])
			joined[i] = i > 0 && groups[i].folded != "" && isPhoneSeparator(s[groups[i-1].end:g.start])
		}
		for first := range groups {
			n := number{span: groups[first].span, preceded: joined[first]}
			n.start = len(strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(s[:n.start], "+"), "＋"), "("))
			for last := first; (last == first || joined[last]) && len(n.digits)+len(groups[last].folded) <= maxPhoneDigits; last++ {
				n.end, n.digits, n.followed = groups[last].end, n.digits+groups[last].folded, joined[last+1]
				found := n
				if s[n.start] == '(' && !strings.Contains(s[n.start:n.end], ")") {
					found.start++
				}
				if len(n.digits) >= minPhoneDigits && !yield(found) {
					return
				}
			}
		}
	}
}

func isPhoneSeparator(gap string) bool {
	return len(gap) <= maxPhoneSeparator*utf8.UTFMax && utf8.RuneCountInString(gap) <= maxPhoneSeparator &&
		strings.Trim(gap, " \u00a0\u202f()-./‐‑–") == ""
}

// matches reports whether n, which is part of s, is the phone number id.
func (n number) matches(s string, id *Identifier) (doubt Doubt, ok bool) {
	if id.Kind != Phone {
		return "", false
	}
	found, want := crm.SplitPhone(s[n.start:n.end]), crm.SplitPhone(id.Text)
	missing := len(want.Digits) - len(found.Digits)
	hasPrefix := found.International || n.digits[0] == '0'
	before, after := s[:n.start], s[n.end:]
	switch {
	case !found.SameNumber(want), missing < 0 && !found.International:
		return "", false
	case missing > maxCountryDigits:
		return Partial, true
	case n.preceded && !strings.HasSuffix(before, " / "), n.followed && !(hasPrefix && after[0] == ' '):
		return Ambiguous, true
	case !found.HasPlus() && (isSpaced(lastRune(strings.TrimSuffix(before, "-"))) || isSpaced(firstRune(after))):
		return Ambiguous, true
	case !hasPrefix && len(n.digits) < distinctiveDigits && len(n.digits) == n.end-n.start:
		return Ambiguous, true
	}
	return "", true
}
