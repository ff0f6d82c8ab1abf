package e2e

import (
	"encoding/csv"
	"fmt"
	"html"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A profile is a person's name and contact details at one time.
type profile struct {
	first, last, email, street string
	mobile                     string // nine digits, without the country code
}

func (p profile) name() string { return p.first + " " + p.last }

func (p profile) signature() string {
	return fmt.Sprintf("%s (%s, +351%s)", p.name(), p.email, p.mobile)
}

func (p profile) fields(addressField string) api.Fields {
	return api.Fields{"first_name": p.first, "last_name": p.last, "email": p.email, "mobile_phone": "+351" + p.mobile,
		addressField: postalAddress(p.street)}
}

func postalAddress(street string) map[string]string {
	return map[string]string{"street": street, "postal_code": "4000-123", "city": "Porto", "country": "Portugal"}
}

// textForms returns the ways in which plain text refers to a person.
func (p profile) textForms() []string {
	forms := []string{
		p.signature(), p.last + ", " + p.first, "\n" + p.first + "\n" + p.last, `"` + p.name() + `"`, p.name() + "'s office",
		norm.NFD.String(p.name()), strings.ToUpper(p.email), "<" + p.email + ">", p.email + ".",
		fmt.Sprintf("+351 %s %s %s", p.mobile[:3], p.mobile[3:6], p.mobile[6:]), "00351" + p.mobile,
		fmt.Sprintf("%s-%s-%s", p.mobile[:3], p.mobile[3:6], p.mobile[6:]), p.street + ", 4000-123 Porto",
	}
	if unicode.Is(unicode.Han, []rune(p.last)[0]) {
		forms = append(forms, "请联系"+p.last+p.first+"先生")
	}
	return forms
}

// htmlForms returns the ways in which HTML refers to a person.
func (p profile) htmlForms() []string {
	last := []rune(p.last)
	return []string{
		p.first + "&nbsp;" + p.last,
		fmt.Sprintf("<b>%s</b> <i>%c</i>%s", p.first, last[0], string(last[1:])),
		fmt.Sprintf("%s &#%d;%s", p.first, last[0], string(last[1:])),
		fmt.Sprintf(`<a href="mailto:%s?subject=Hello" title="%s">write</a>`, p.email, p.name()),
		fmt.Sprintf(`<a href="https://list.example/?to=%s">subscribe</a>`, strings.Replace(p.email, "@", "%40", 1)),
		fmt.Sprintf(`<a href="tel:+351%s">call</a>`, p.mobile),
		strings.Replace(p.email, "@", "&#64;", 1),
	}
}

// An individual is a generated person.
type individual struct {
	profile
	erase     bool
	entity    string
	id        string
	secret    string          // a word that is only in the person's own records
	mayRemain map[string]bool // the records, as "entity:id", in which an erasure may leave the person
	held      map[string]bool // the records that the receipts name
}

func (p *individual) ref() string { return p.entity + ":" + p.id }

// An identifier is a text that the generator gave to one or more people.
type identifier struct {
	kind, text string
	key        string // see searchKey
	owners     []*individual
}

// mustGo reports whether the identifier belongs to one person, who is erased.
func (id *identifier) mustGo() bool { return len(id.owners) == 1 && id.owners[0].erase }

const minKeyBytes = 8

// searchKey reduces text to its letters and digits in lower case. This is deliberately simpler and broader than the
// matching under test.
func searchKey(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, norm.NFC.String(text))
}

// A population generates people, and finds their identifiers in text.
type population struct {
	*rand.Rand
	forenames, surnames map[string][]string // by country
	people              []*individual
	identifiers         []*identifier
	byPrefix            map[string][]*identifier // by the first minKeyBytes of the key
}

func newPopulation(t *testing.T, seed uint64) *population {
	return &population{Rand: rand.New(rand.NewPCG(seed, 0)), byPrefix: map[string][]*identifier{},
		forenames: readNames(t, "forenames"), surnames: readNames(t, "surnames")}
}

func readNames(t *testing.T, kind string) map[string][]string {
	content := readFile(t, datasetFile(t, "names/common-"+kind+"-by-country.csv"))
	rows, err := csv.NewReader(strings.NewReader(string(content))).ReadAll()
	must(t, err)
	names, column := map[string][]string{}, slices.Index(rows[0], "Localized Name")
	for _, row := range rows[1:] {
		if name := strings.TrimSpace(row[column]); name != "" {
			names[row[0]] = append(names[row[0]], name)
		}
	}
	return names
}

func (g *population) pick(from []string) string { return from[g.IntN(len(from))] }

// word returns a random word that no language has.
func (g *population) word() string {
	var b []byte
	for range 6 {
		b = append(b, "bdfgklmnprstvz"[g.IntN(14)], "aeiou"[g.IntN(5)])
	}
	return string(b)
}

func (g *population) street() string { return fmt.Sprintf("Rua Q%s %d", g.word(), 10+g.IntN(90)) }

// newProfile returns unused details. The name often shares a part with like.
func (g *population) newProfile(country, domain string, like profile) profile {
	p := profile{email: g.word() + "@" + domain, street: g.street(), mobile: fmt.Sprintf("91%07d", g.IntN(1e7))}
	for {
		p.first, p.last = g.pick(g.forenames[country]), g.pick(g.surnames[country])
		if n := g.IntN(3); n == 0 && like.first != "" {
			p.first = like.first
		} else if n == 1 && like.last != "" {
			p.last = like.last
		}
		if g.isUnused(searchKey(p.name())) && g.isUnused(searchKey(p.last+p.first)) {
			return p
		}
	}
}

func (g *population) isUnused(key string) bool {
	return len(key) > minKeyBytes && !slices.ContainsFunc(g.identifiers, func(id *identifier) bool {
		return strings.Contains(id.key, key) || strings.Contains(key, id.key)
	})
}

func (g *population) newIndividual(details profile, erase bool) *individual {
	p := &individual{profile: details, erase: erase, entity: "contact", secret: g.word(),
		mayRemain: map[string]bool{}, held: map[string]bool{}}
	g.people = append(g.people, p)
	g.assign(p, "secret", p.secret)
	g.assignProfile(p, "", details)
	return p
}

func (g *population) assignProfile(p *individual, prefix string, details profile) {
	g.assign(p, prefix+"name", details.name())
	g.assign(p, prefix+"name", details.last+", "+details.first)
	g.assign(p, prefix+"phone", details.mobile)
	g.assign(p, prefix+"address", details.street)
	email := details.email
	if local, _, _ := strings.Cut(email, "@"); len(local) >= minKeyBytes { // the search index stores it as a word
		email = local
	}
	g.assign(p, prefix+"email", email)
}

// assign makes p an owner of text. Initials and other short texts identify nobody.
func (g *population) assign(p *individual, kind, text string) {
	key := searchKey(text)
	if len(key) < minKeyBytes {
		return
	}
	prefix := key[:minKeyBytes]
	for _, id := range g.byPrefix[prefix] {
		if id.key == key {
			id.owners = append(id.owners, p)
			return
		}
	}
	id := &identifier{kind, text, key, []*individual{p}}
	g.identifiers, g.byPrefix[prefix] = append(g.identifiers, id), append(g.byPrefix[prefix], id)
	slices.SortFunc(g.byPrefix[prefix], func(a, b *identifier) int { return len(b.key) - len(a.key) })
}

var htmlTag = regexp.MustCompile(`<[^<>]*>`)

// find returns the identifiers in text, which may be HTML. One that is part of a longer one does not count.
func (g *population) find(text string) (found []*identifier) {
	text = strings.ReplaceAll(html.UnescapeString(text), "%40", "@")
	for _, form := range slices.Compact([]string{text, htmlTag.ReplaceAllString(text, "")}) {
		for rest := searchKey(form); len(rest) >= minKeyBytes; {
			length := 1
			for _, id := range g.byPrefix[rest[:minKeyBytes]] {
				if strings.HasPrefix(rest, id.key) {
					if length = len(id.key); !slices.Contains(found, id) {
						found = append(found, id)
					}
					break
				}
			}
			rest = rest[length:]
		}
	}
	return found
}
