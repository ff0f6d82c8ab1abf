package mention

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Masker hides everybody but one person in a set of texts. Call AddText for each text, then AddOthers for each other
// person, and then Mask.
type Masker struct {
	person *Matcher
	words  map[string]bool // of the texts
	others set
	kept   []string // email addresses
}

// NewMasker returns a Masker that keeps what the person's Matcher finds.
func NewMasker(person *Matcher) *Masker {
	return &Masker{person: person, words: map[string]bool{}, others: newSet()}
}

// KeepEmail exempts an address that is not personal, such as that of the company's mailbox.
func (k *Masker) KeepEmail(address string) { k.kept = append(k.kept, address) }

// AddText adds a text that will be masked.
func (k *Masker) AddText(s string) {
	d := parse(s)
	for _, w := range d.words {
		k.words[w.folded] = true
	}
	for n := range findNumbers(d.text) {
		k.words[n.key()] = true
	}
}

// AddOthers adds the identifiers of another person. It keeps only those that can occur in the texts.
func (k *Masker) AddOthers(ids []Identifier) {
	for _, id := range ids {
		if !slices.ContainsFunc(id.words(), func(w string) bool { return !k.words[w] }) {
			k.others.add(id)
		}
	}
}

// Mask replaces other people's identifiers in s, including uncertain matches. It also replaces the email addresses and
// international phone numbers of unknown people.
func (k *Masker) Mask(s, placeholder string) string {
	d := parse(s)
	hits, unknown := k.others.search(d), new(Identifier)
	for _, w := range d.emails {
		if !slices.ContainsFunc(k.kept, func(kept string) bool { return strings.EqualFold(kept, d.text[w.start:w.end]) }) {
			hits = append(hits, hit{span: w.span, id: unknown})
		}
	}
	for n := range findNumbers(d.text) {
		if crm.SplitPhone(d.text[n.start:n.end]).HasPlus() {
			hits = append(hits, hit{span: n.span, id: unknown})
		}
	}
	own := sortHits(k.person.own.search(d))
	var masked []hit
	for _, h := range sortHits(hits) {
		switch last := len(masked) - 1; {
		case slices.ContainsFunc(near(own, h.span), func(o hit) bool { return o.contains(h.span) && (o.doubt != Ambiguous || h.id == unknown) }):
		case last >= 0 && masked[last].overlaps(h.span):
			masked[last].end = max(masked[last].end, h.end)
		default:
			masked = append(masked, h)
		}
	}
	return Replace(s, d.matches(masked), placeholder)
}
