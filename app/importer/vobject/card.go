package vobject

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// cardValues returns a card's values by column. If the card does not belong in the table, skippedType is
// its type.
func (t Table) cardValues(c *component) (values map[string]string, skippedType string) {
	kind := strings.ToUpper(c.text("KIND", "X-ADDRESSBOOKSERVER-KIND"))
	name := c.structuredName("N")
	org, formattedName := c.structuredName("ORG")[0], c.text("FN")
	company := kind == "ORG" || strings.EqualFold(c.text("X-ABSHOWAS"), "COMPANY") ||
		strings.Join(name, "") == "" && org != "" && (formattedName == "" || formattedName == org && org != c.text("EMAIL"))
	switch {
	case c.err != nil: // an unreadable card could be a person or a company
		return nil, ""
	case kind == "GROUP" || kind == "LOCATION" || kind == "APPLICATION" || kind == "DEVICE":
		return nil, "cards of groups and things"
	case company && t == Contacts:
		return nil, "cards of companies"
	case !company && t == Accounts:
		return nil, "cards of people"
	case company:
		values = c.companyValues()
	default:
		values = c.personValues(name)
	}
	return values, ""
}

// structuredName returns the first five semicolon-separated parts of an N or ORG property, padded with
// empty strings. In N, the comma-separated elements of each part are joined.
func (c *component) structuredName(property string) []string {
	out := make([]string, 5)
	for _, p := range c.properties(property) {
		for i, part := range split(p.value, ';') {
			if property == "N" {
				part = joinNameElements(part)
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

// joinNameElements joins the comma-separated elements of a name with spaces. A comma followed by a space is literal
// text, as in "Berg, Jr.".
func joinNameElements(part string) string {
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

// notes joins all notes. Some programs write a separate note for each field that vCard lacks.
func (c *component) notes() string {
	var out []string
	for _, p := range c.properties("NOTE") {
		if s := p.text(); s != "" {
			out = append(out, s)
		}
	}
	return strings.Join(out, "\n")
}

func (c *component) personValues(name []string) map[string]string {
	values := map[string]string{
		"last_name": name[0], "first_name": name[1], "middle_name": name[2], "salutation": name[3], "suffix": name[4],
		"title": c.text("TITLE"), "description": c.notes(), "tags": c.tags(), "locale": c.text("LANG"),
		"nickname": c.text("NICKNAME"), "role": c.text("ROLE"), "url": c.text("URL"),
	}
	if formattedName := c.text("FN"); name[0]+name[1] == "" && formattedName != c.text("EMAIL") {
		last, first, ok := strings.Cut(formattedName, ", ")
		if i := strings.LastIndexByte(formattedName, ' '); !ok {
			first, last = formattedName[:max(i, 0)], formattedName[i+1:]
		}
		values["first_name"], values["last_name"] = strings.TrimSpace(first), last
	}
	if values["first_name"]+values["last_name"] == "" {
		values["last_name"] = c.text("NICKNAME")
		if c.text("NICKNAME", "EMAIL") == "" { // phones often store a number without a name
			values["last_name"] = c.text("TEL")
		}
	}
	org := c.structuredName("ORG")
	values["account.name"], values["department"] = org[0], org[1]
	c.setBirthday(values)
	c.setEmails(values)
	c.setPhones(values, map[string]string{"fax": "fax", "cell": "mobile_phone", "home": "home_phone", "work": "phone"})
	c.setAddresses(values, "mailing_address")
	values["external_id"] = c.externalID(values["first_name"], values["last_name"], values["account.name"])
	return values
}

func (c *component) companyValues() map[string]string {
	values := map[string]string{
		"name": c.structuredName("ORG")[0], "description": c.notes(), "tags": c.tags(), "website": c.text("URL"),
	}
	if values["name"] == "" {
		values["name"] = c.text("FN")
	}
	c.setEmails(values)
	c.setPhones(values, map[string]string{"fax": "fax", "cell": "phone", "home": "phone", "work": "phone"})
	c.setAddresses(values, "billing_address", "shipping_address")
	values["external_id"] = c.externalID(values["name"])
	return values
}

// externalID returns the UID. Phones often omit it, so the fallback is derived from the name and contact
// details, and is stable across exports of the same address book.
func (c *component) externalID(names ...string) string {
	if uid := c.text("UID"); uid != "" {
		return uid
	}
	contact := c.text("EMAIL")
	if contact == "" {
		contact = c.text("TEL")
	}
	return c.derivedID(append(names, contact)...)
}

// derivedID hashes the identifying values of an item without a UID. It includes the site, because the same
// card, such as a service hotline, is on the phones of employees at many sites.
func (c *component) derivedID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.ToLower(strings.Join(append(parts, c.site), "\x00"))))
	return "made-" + hex.EncodeToString(sum[:10])
}

// tags joins the categories in the text format of a multi-value field.
func (c *component) tags() string {
	var out []string
	for _, p := range c.properties("CATEGORIES") {
		out = append(out, p.list(',')...)
	}
	return strings.Join(slices.DeleteFunc(out, func(s string) bool { return s == "" }), ";")
}

// setBirthday stores a full date in the birthdate column. Any other value that vCard allows, such as
// --0412 or "circa 1800", goes into "birthday in words".
func (c *component) setBirthday(values map[string]string) {
	s := c.text("BDAY")
	day, _, _ := strings.Cut(s, "T")
	if t, ok := parseDate(day); ok && t.Year() != 1604 { // Apple writes 1604 for an unknown year
		values["birthdate"] = t.Format("2006-01-02")
		return
	}
	values["birthday in words"] = s
}

func (c *component) setEmails(values map[string]string) {
	var overflow []string
	for _, p := range c.properties("EMAIL") {
		s := p.text()
		if i, j := strings.LastIndexByte(s, '<'), strings.LastIndexByte(s, '>'); i >= 0 && j > i { // "Ann" <ann@example.com>
			s = s[i+1 : j]
		}
		if len(s) > 7 && strings.EqualFold(s[:7], "mailto:") {
			s = s[7:]
		}
		overflow = setOrAppend(values, "email", s, overflow)
	}
	values["other_emails"] = strings.Join(overflow, ";")
}

// setOrAppend sets a column to s. If the column already has another value, or column is "", it appends s
// to overflow instead. It returns overflow.
func setOrAppend(values map[string]string, column, s string, overflow []string) []string {
	if s = strings.TrimSpace(s); s == "" || values[column] == s {
		return overflow
	}
	if values[column] != "" || column == "" {
		return append(overflow, s)
	}
	values[column] = s
	return overflow
}

// setPhones assigns each number to the column that columnByType gives for its type: fax, cell, home or
// work.
func (c *component) setPhones(values, columnByType map[string]string) {
	var overflow []string
	for _, p := range c.properties("TEL") {
		s := p.text()
		if len(s) > 4 && strings.EqualFold(s[:4], "tel:") {
			s = strings.Replace(s[4:], ";ext=", " ext. ", 1)
		}
		column := columnByType["work"]
		switch {
		case p.hasType("FAX"):
			column = columnByType["fax"]
		case p.hasType("PAGER", "BBS", "MODEM", "X-PAGER", "X-OTHER"):
			column = ""
		case p.hasType("CELL"):
			column = columnByType["cell"]
		case p.hasType("HOME") && !p.hasType("WORK"):
			column = columnByType["home"]
		}
		overflow = setOrAppend(values, column, s, overflow)
	}
	values["other_phones"] = strings.Join(overflow, ";")
}

// addressParts holds the column names by position in an ADR value.
var addressParts = []string{"", "", "street", "city", "state", "postal_code", "country"}

// setAddresses assigns the card's addresses to the columns in order: work addresses first, then preferred
// ones. A parcel-only address is used for shipping. Any others go into "more addresses".
func (c *component) setAddresses(values map[string]string, columns ...string) {
	filled, overflow := map[string]bool{}, []string{}
	list := c.properties("ADR")
	for _, work := range []bool{true, false} {
		for _, p := range list {
			if p.hasType("WORK") != work {
				continue
			}
			parts := p.list(';')
			if strings.Join(parts, "") == "" {
				continue
			}
			column := columns[0]
			if len(columns) > 1 && (p.hasType("PARCEL") && !p.hasType("POSTAL", "WORK") || filled[column]) {
				column = columns[1]
			}
			if filled[column] {
				overflow = append(overflow, strings.Join(strings.FieldsFunc(strings.Join(parts, "\n"), func(r rune) bool { return r == '\n' }), ", "))
				continue
			}
			filled[column] = true
			putAddress(values, column, parts)
		}
	}
	values["more addresses"] = strings.Join(overflow, "; ")
}

// putAddress fills the columns of an address. A PO box and a suite number become lines of the street.
func putAddress(values map[string]string, column string, parts []string) {
	for i, part := range parts[:min(len(parts), len(addressParts))] {
		key := addressParts[i]
		if key == "" || i == 2 {
			key = "street"
		}
		key = column + "." + key
		values[key] = strings.Trim(values[key]+"\n"+part, "\n")
	}
}
