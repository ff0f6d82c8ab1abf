package vobject

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// card reads what the table wants to know of a card, or what it is instead.
func (t Table) card(c *component) (known map[string]string, other string) {
	kind := strings.ToUpper(c.text("KIND", "X-ADDRESSBOOKSERVER-KIND"))
	name := c.names("N")
	company := kind == "ORG" || strings.EqualFold(c.text("X-ABSHOWAS"), "COMPANY") ||
		strings.Join(name, "") == "" && c.names("ORG")[0] != "" && (c.text("FN") == "" || c.text("FN") == c.names("ORG")[0])
	switch {
	case c.err != nil: // who cannot be read may be a person or a company
		return nil, ""
	case kind == "GROUP" || kind == "LOCATION" || kind == "APPLICATION" || kind == "DEVICE":
		return nil, "cards of groups and things"
	case company && t == Contacts:
		return nil, "cards of companies"
	case !company && t == Accounts:
		return nil, "cards of people"
	case company:
		known = c.company()
	default:
		known = c.person(name)
	}
	return known, ""
}

// names returns at least five parts of a structured name, with the elements of a
// part behind each other.
func (c *component) names(property string) []string {
	out := make([]string, 5)
	for _, p := range c.all(property) {
		for i, part := range split(p.value, ';') {
			if property == "N" {
				part = joined(part)
			}
			if i < len(out) {
				out[i] = strings.TrimSpace(unescape(part))
			}
		}
		if strings.Join(out, "") != "" {
			break
		}
	}
	return out
}

// joined puts the elements of a name behind each other. A comma before a blank is
// one that somebody typed, as in "Berg, Jr.".
func joined(part string) string {
	elements := split(part, ',')
	for i, e := range elements[1:] {
		if strings.HasPrefix(e, " ") {
			elements[i+1] = "," + e
		} else {
			elements[i+1] = " " + e
		}
	}
	return strings.Join(elements, "")
}

// notes returns all notes, which some programs write one for each field that
// they know and vCard does not.
func (c *component) notes() string {
	var out []string
	for _, p := range c.all("NOTE") {
		if s := p.text(); s != "" {
			out = append(out, s)
		}
	}
	return strings.Join(out, "\n")
}

func (c *component) person(name []string) map[string]string {
	known := map[string]string{
		"last_name": name[0], "first_name": name[1], "middle_name": name[2], "salutation": name[3], "suffix": name[4],
		"title": c.text("TITLE"), "description": c.notes(), "tags": c.tags(), "locale": c.text("LANG"),
		"nickname": c.text("NICKNAME"), "role": c.text("ROLE"), "url": c.text("URL"),
	}
	if name[0] == "" { // someone with one name goes by it
		known["last_name"], known["first_name"] = name[1], ""
	}
	if known["last_name"] == "" {
		shown := c.text("FN")
		last, first, ok := strings.Cut(shown, ", ")
		if i := strings.LastIndexByte(shown, ' '); !ok {
			first, last = shown[:max(i, 0)], shown[i+1:]
		}
		known["first_name"], known["last_name"] = strings.TrimSpace(first), last
	}
	if known["last_name"] == "" { // phones keep many a number or address without a name
		known["last_name"] = c.text("NICKNAME", "EMAIL", "TEL")
	}
	org := c.names("ORG")
	known["account.name"], known["department"] = org[0], org[1]
	c.birthday(known)
	c.emails(known)
	c.phones(known, map[string]string{"fax": "fax", "cell": "mobile_phone", "home": "home_phone", "work": "phone"})
	c.addresses(known, "mailing_address")
	known["external_id"] = c.id(known["first_name"], known["last_name"], known["account.name"])
	return known
}

func (c *component) company() map[string]string {
	known := map[string]string{
		"name": c.names("ORG")[0], "description": c.notes(), "tags": c.tags(), "website": c.text("URL"),
	}
	if known["name"] == "" {
		known["name"] = c.text("FN")
	}
	c.emails(known)
	c.phones(known, map[string]string{"fax": "fax", "cell": "phone", "home": "phone", "work": "phone"})
	c.addresses(known, "billing_address", "shipping_address")
	known["external_id"] = c.id(known["name"])
	return known
}

// id returns the UID. A card without one, as phones write them, gets an id made of
// whose it is, so that the next export of the same address book meets it again.
func (c *component) id(names ...string) string {
	if uid := c.text("UID"); uid != "" {
		return uid
	}
	reach := c.text("EMAIL")
	if reach == "" {
		reach = c.text("TEL")
	}
	return c.madeID(append(names, reach)...)
}

// madeID hashes what identifies an item that has no UID, and the site: half a
// company has the same service number in its telephones.
func (c *component) madeID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.ToLower(strings.Join(append(parts, c.site), "\x00"))))
	return "made-" + hex.EncodeToString(sum[:10])
}

// tags joins the categories as a set is written.
func (c *component) tags() string {
	var out []string
	for _, p := range c.all("CATEGORIES") {
		out = append(out, p.list(',')...)
	}
	return strings.Join(slices.DeleteFunc(out, func(s string) bool { return s == "" }), ";")
}

// birthday tells dates from what vCard allows besides: --0412 and "circa 1800".
func (c *component) birthday(known map[string]string) {
	s := c.text("BDAY")
	day, _, _ := strings.Cut(s, "T")
	if t, ok := calendarDate(day); ok {
		known["birthdate"] = t.Format("2006-01-02")
		return
	}
	known["birthday in words"] = s
}

func (c *component) emails(known map[string]string) {
	var rest []string
	for _, p := range c.all("EMAIL") {
		s := p.text()
		if i, j := strings.LastIndexByte(s, '<'), strings.LastIndexByte(s, '>'); i >= 0 && j > i { // "Ann" <ann@example.com>
			s = s[i+1 : j]
		}
		if len(s) > 7 && strings.EqualFold(s[:7], "mailto:") {
			s = s[7:]
		}
		rest = put(known, "email", s, rest)
	}
	known["more emails"] = strings.Join(rest, ", ")
}

// put fills a column, or adds to the rest if it is full.
func put(known map[string]string, column, s string, rest []string) []string {
	if s = strings.TrimSpace(s); s == "" || known[column] == s {
		return rest
	}
	if known[column] != "" || column == "" {
		return append(rest, s)
	}
	known[column] = s
	return rest
}

// phones puts each number where slots says: by fax, cell, home and work.
func (c *component) phones(known, slots map[string]string) {
	var rest []string
	for _, p := range c.all("TEL") {
		s := p.text()
		if len(s) > 4 && strings.EqualFold(s[:4], "tel:") {
			s = strings.Replace(s[4:], ";ext=", " ext. ", 1)
		}
		column := slots["work"]
		switch {
		case p.is("FAX"):
			column = slots["fax"]
		case p.is("PAGER", "BBS", "MODEM", "X-PAGER"):
			column = ""
		case p.is("CELL"):
			column = slots["cell"]
		case p.is("HOME") && !p.is("WORK"):
			column = slots["home"]
		}
		rest = put(known, column, s, rest)
	}
	known["more phones"] = strings.Join(rest, ", ")
}

// addressParts are the columns of an address by their place in an ADR.
var addressParts = []string{"", "", "street", "city", "state", "postal_code", "country"}

// addresses fills the columns in order: the address at work first, then the
// preferred one. A parcel address by itself is one for shipping.
func (c *component) addresses(known map[string]string, columns ...string) {
	full, rest := map[string]bool{}, []string{}
	list := c.all("ADR")
	for _, work := range []bool{true, false} {
		for _, p := range list {
			if p.is("WORK") != work {
				continue
			}
			parts := p.list(';')
			if strings.Join(parts, "") == "" {
				continue
			}
			column := columns[0]
			if len(columns) > 1 && (p.is("PARCEL") && !p.is("POSTAL", "WORK") || full[column]) {
				column = columns[1]
			}
			if full[column] {
				rest = append(rest, strings.Join(strings.FieldsFunc(strings.Join(parts, "\n"), func(r rune) bool { return r == '\n' }), ", "))
				continue
			}
			full[column] = true
			putAddress(known, column, parts)
		}
	}
	known["more addresses"] = strings.Join(rest, "; ")
}

// putAddress fills the columns of an address. A post office box and the number of
// a suite are lines of the street.
func putAddress(known map[string]string, column string, parts []string) {
	for i, part := range parts[:min(len(parts), len(addressParts))] {
		key := addressParts[i]
		if key == "" || i == 2 {
			key = "street"
		}
		key = column + "." + key
		known[key] = strings.Trim(known[key]+"\n"+part, "\n")
	}
}
