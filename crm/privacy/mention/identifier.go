package mention

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Kind is a kind of identifier.
type Kind string

// The kinds.
const (
	Name         Kind = "name"
	ReversedName Kind = "reversed_name" // last name first
	ShortName    Kind = "short_name"    // a last name alone, or a name with initials
	Email        Kind = "email"
	Phone        Kind = "phone"
	Address      Kind = "address"
)

// IsName reports whether k is any form of a name.
func (k Kind) IsName() bool { return k == Name || k == ReversedName || k == ShortName }

// A Doubt says why a match may not refer to the person. It is empty for a certain match.
type Doubt string

// The doubts.
const (
	Shared    Doubt = "shared"    // another person or a company has the same identifier, or one that contains it
	Partial   Doubt = "partial"   // only part of an identifier, such as a last name, initials or a street
	Ambiguous Doubt = "ambiguous" // the text can be read in another way, such as a longer name or an order number
	Unbounded Doubt = "unbounded" // part of an email that is attributed to the person, but has no visible end
)

// An Identifier is one way to write something that identifies a person, in normalized form.
type Identifier struct {
	Kind  Kind   `json:"kind"`
	Text  string `json:"text"`
	Doubt Doubt  `json:"doubt,omitempty"` // applies to all of its matches
}

// minLastName is the number of letters from which a last name alone is searched for.
const minLastName = 3

var transliterate = strings.NewReplacer("ä", "ae", "ö", "oe", "ü", "ue", "ø", "oe", "å", "aa")

// OfName returns the usual ways to write a person's name. Any part may be empty, and last may hold the whole name.
func OfName(first, middle, last string) []Identifier {
	ids := nameForms(phrase(first), phrase(middle), phrase(last))
	plain := func(s string) string { return phrase(transliterate.Replace(strings.ToLower(s))) }
	if strings.ContainsAny(first+last, "äöüøåÄÖÜØÅ") {
		ids = append(ids, nameForms(plain(first), plain(middle), plain(last))...)
	}
	return ids
}

func nameForms(first, middle, last string) (ids []Identifier) {
	add := func(k Kind, parts ...string) {
		id := Identifier{Kind: k, Text: strings.Join(parts, " ")}
		if k == ShortName {
			id.Doubt = Partial
		}
		ids = append(ids, id)
	}
	initial := func(s string) string { return string(firstRune(s)) }
	unspaced := isUnspaced(firstRune(last))
	switch only := first + last; {
	case only == "":
		return nil
	case first == "" && isWholeName(last):
		add(Name, last)
		return ids
	case first == "" || last == "":
		if utf8.RuneCountInString(only) >= minLastName {
			add(ShortName, only)
		}
		return ids
	case isInitials(first) || isInitials(last):
		add(ShortName, first, last)
	case unspaced:
		add(Name, first, last)
		add(Name, last, first)
		add(ReversedName, last, first) // an address book adds a comma in any script
	default:
		add(Name, first, last)
		add(ReversedName, last, first)
		add(ShortName, initial(first), last)
		if middle != "" {
			add(Name, first, middle, last)
			add(Name, first, initial(middle), last)
			add(ReversedName, last, first, middle)
		}
	}
	if !isInitials(last) && utf8.RuneCountInString(last) >= minLastName {
		add(ShortName, last)
	}
	return ids
}

func isInitials(phrase string) bool {
	for w := range strings.FieldsSeq(phrase) {
		if utf8.RuneCountInString(w) > 1 || isUnspaced(firstRune(w)) {
			return false
		}
	}
	return true
}

// particles start last names of several words.
var particles = strings.Fields("al ben bin da de del della di dos du el la le mac mc san st ten ter van von")

// isWholeName reports whether the content of a last name field also has a first name.
func isWholeName(phrase string) bool {
	first, rest, _ := strings.Cut(phrase, " ")
	if isUnspaced(firstRune(first)) {
		return strings.Contains(rest, " ")
	}
	return !isInitials(first) && !isInitials(rest) && !slices.Contains(particles, first)
}

// OfTitle returns the identifier of a name that has no parts, such as a company's.
func OfTitle(title string) []Identifier {
	if text := phrase(title); text != "" {
		return []Identifier{{Kind: Name, Text: text}}
	}
	return nil
}

// roleMailboxes belong to a function in a company, whoever reads them. See RFC 2142.
var roleMailboxes = strings.Fields(`accounting accounts admin billing contact hello info marketing no-reply noreply office orders
	postmaster purchasing reception sales service support team`)

// OfValue returns the identifiers of an Email, Phone or Address value, and none for other kinds.
func OfValue(v crm.Value) []Identifier {
	switch v.Kind() {
	case crm.Email:
		id := Identifier{Kind: Email, Text: fold(v.Str())}
		if local, _, _ := strings.Cut(id.Text, "@"); slices.Contains(roleMailboxes, local) {
			id.Doubt = Shared
		}
		return []Identifier{id}
	case crm.Phone:
		return ofPhone(crm.SplitPhone(v.Str()))
	case crm.Address:
		return ofAddress(v.Address())
	}
	return nil
}

func ofPhone(p crm.PhoneNumber) []Identifier {
	if len(p.Digits) < minPhoneDigits {
		return nil
	}
	id := Identifier{Kind: Phone, Text: p.Digits}
	if p.International {
		id.Text = "+" + p.Digits
	}
	if p.Extension() != "" { // the number itself is a switchboard
		id.Doubt = Shared
	}
	return []Identifier{id}
}

func ofAddress(a crm.PostalAddress) []Identifier {
	street := phrase(a.Street)
	if !strings.Contains(street, " ") {
		return nil
	}
	var doubt Doubt
	if !strings.ContainsFunc(street, unicode.IsDigit) {
		doubt = Partial
	}
	if a.City+a.PostalCode == "" && strings.Contains(a.Street, ",") { // the whole address is in one field
		return []Identifier{{Address, street, doubt}}
	}
	ids := []Identifier{{Address, street, Partial}}
	city, code := phrase(a.City), phrase(a.PostalCode)
	for _, place := range []string{city, code, phrase(code, city), phrase(city, code), phrase(city, a.State, code)} {
		if place != "" {
			ids = append(ids, Identifier{Address, street + " " + place, doubt})
		}
	}
	return ids
}

// isSharedWith reports whether someone else's identifier makes id unfit to tell the two apart.
func (id Identifier) isSharedWith(other Identifier) bool {
	switch {
	case id.Kind == Phone:
		return other.Kind == Phone && crm.SplitPhone(id.Text).SameNumber(crm.SplitPhone(other.Text))
	case id.Kind == Address:
		return other.Kind == Address && other.Doubt == "" && strings.HasPrefix(id.Text+" ", other.Text+" ")
	case id.Kind == ShortName:
		return other.Kind.IsName() && strings.Contains(" "+other.Text+" ", " "+id.Text+" ")
	}
	return id.Text == other.Text
}

// key returns the part of id by which it is looked up.
func (id Identifier) key() string {
	if id.Kind == Phone {
		return id.Text[max(len(id.Text)-minPhoneDigits, 0):]
	}
	first, _, _ := strings.Cut(id.Text, " ")
	return first
}

// words returns the keys that a text with id has.
func (id Identifier) words() []string {
	if id.Kind == Phone {
		return []string{id.key()}
	}
	return strings.Fields(id.Text)
}
