package vobject

import (
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// An Item is one card or calendar entry.
type Item struct {
	Line  int      // at which it begins; the first is 1
	End   int64    // offset of what follows it; grows from item to item
	Cells []string // by the table's columns
	Left  []*Error // what cannot be read and is missing in Cells, the first of it
	Other string   // what it is, in the plural, if the table does not hold such; then Cells is nil
	Err   *Error   // why it cannot be read; then Cells has what can, or is nil
}

// Options say what a file leaves open.
type Options struct {
	Charset string         // as IANA names it, of texts that name none and are not UTF-8; old Outlooks write such
	Zone    *time.Location // of times that name no zone, and whose days are whole days; nil is UTC
	Zones   Zones          // that the file defines, from an earlier Reader: a file may define them at its end
	Site    string         // whose address book it is: items without a UID get ids that are unlike those of others
}

// A Reader reads the items of a file one by one and holds no more than one.
type Reader struct {
	table   Table
	opt     Options
	scan    *scanner
	pending *line // read, and not yet part of an item
	zone    *time.Location
	zones   Zones
}

// NewReader reads r as rows of a table.
func NewReader(r io.Reader, t Table, opt Options) *Reader {
	if opt.Zone == nil {
		opt.Zone = time.UTC
	}
	zones := opt.Zones
	if zones == nil {
		zones = Zones{}
	}
	return &Reader{table: t, opt: opt, scan: newScanner(r), zone: opt.Zone, zones: zones}
}

// Zones returns the time zones that the file has defined so far.
func (r *Reader) Zones() Zones { return r.zones }

// A component is what stands between BEGIN and END.
type component struct {
	site  string
	name  string
	line  int
	props []property // without those that nobody asks for
	parts []*component
	size  int      // of props
	left  []*Error // what it goes without
	err   *Error   // why it cannot be read at all
}

// fail refuses the component; the first reason counts.
func (c *component) fail(err *Error) {
	if c.err == nil {
		c.err = err
	}
}

// maxLeft bounds what is told of one item.
const maxLeft = 10

// leave leaves out a property, or a line that is none.
func (c *component) leave(err *Error) {
	if same := func(e *Error) bool { return *e == *err }; len(c.left) < maxLeft && !slices.ContainsFunc(c.left, same) {
		c.left = append(c.left, err)
	}
}

// wrong refuses the component for a property without which nobody knows who or
// when it is, and leaves out any other.
func (c *component) wrong(name string, err *Error) {
	switch name {
	case "UID", "N", "FN", "DTSTART", "RECURRENCE-ID":
		c.fail(err)
	default:
		c.leave(err)
	}
}

// items names the components that are items, which stand side by side. One that
// begins inside another shows that the other was never ended.
var items = map[string]string{
	"VCARD": "cards", "VEVENT": "events", "VTODO": "tasks", "VJOURNAL": "journal entries",
	"VFREEBUSY": "free/busy times", "VAVAILABILITY": "free/busy times", "VTIMEZONE": "", "VCALENDAR": "",
}

// read returns the next line.
func (r *Reader) read() (line, error) {
	if l := r.pending; l != nil {
		r.pending = nil
		return *l, nil
	}
	return r.scan.next()
}

// begins returns the name behind a BEGIN or an END.
func begins(p property, what string) (string, bool) {
	return strings.ToUpper(strings.TrimSpace(p.value)), p.name == what
}

// Next returns the next item, or io.EOF. Any other error is of the file under
// the Reader. Lines outside of items are passed over.
func (r *Reader) Next() (Item, error) {
	for {
		l, err := r.read()
		if err != nil {
			return Item{}, err
		}
		p, bad := parse(l)
		if bad != nil {
			continue
		}
		if p.name == "X-WR-TIMEZONE" {
			if z := r.zones.find(p.value); z != nil && z.loc != nil {
				r.zone = z.loc
			}
		}
		name, ok := begins(p, "BEGIN")
		if !ok {
			continue
		}
		if name == "VCALENDAR" {
			r.zone = r.opt.Zone
			continue
		}
		c, end, err := r.component(name, l, 0)
		if err != nil {
			return Item{}, err
		}
		if name == "VTIMEZONE" {
			r.zones.add(c)
			continue
		}
		if items[name] == "" { // an alarm or an extension by itself
			continue
		}
		return r.item(c, end), nil
	}
}

// item makes a row of a component.
func (r *Reader) item(c *component, end int64) Item {
	it := Item{Line: c.line, End: end}
	var known map[string]string
	card := c.name == "VCARD"
	switch {
	case card != (r.table != Activities) || !card && c.name != "VEVENT" && c.name != "VTODO" && c.name != "VJOURNAL":
		it.Other = items[c.name]
	case c.err != nil:
	case card:
		known, it.Other = r.table.card(c)
	default:
		known, it.Other = r.entry(c)
	}
	if it.Other != "" {
		return it
	}
	if known != nil {
		it.Cells = r.table.cells(known)
	}
	it.Err, it.Left = c.err, c.left
	return it
}

// maxDepth bounds how deep components are nested: an event has alarms, and those
// may have a place.
const maxDepth = 8

// component reads up to the END of what l began, and returns the offset behind
// it. Where the END is missing, the line that shows it is left for the caller.
func (r *Reader) component(name string, l line, depth int) (*component, int64, error) {
	c := &component{site: r.opt.Site, name: name, line: l.number}
	end, agent := l.end, false
	for {
		l, err := r.read()
		if errors.Is(err, io.EOF) {
			c.fail(bad(c.line, "the file ends before END:%s; it may have been cut off", name))
			return c, end, nil
		}
		if err != nil {
			return nil, 0, err
		}
		p, wrong := parse(l)
		if wrong != nil {
			c.leave(wrong)
			continue
		}
		if other, ok := begins(p, "END"); ok {
			if other == name {
				return c, l.end, nil
			}
			if _, item := items[other]; !item && depth == 0 {
				c.leave(bad(l.number, "END:%s ends nothing that was begun", clip(other)))
				continue
			}
		}
		inner, begun := begins(p, "BEGIN")
		_, item := items[inner]
		if p.name == "END" || begun && item && !agent {
			c.fail(bad(c.line, "END:%s is missing before line %d", name, l.number))
			r.pending = &l
			return c, l.start, nil
		}
		if begun {
			if depth == maxDepth {
				c.fail(bad(l.number, "components are nested deeper than %d", maxDepth))
				continue
			}
			part, _, err := r.component(inner, l, depth+1)
			if err != nil {
				return nil, 0, err
			}
			c.add(part)
			continue
		}
		agent = p.name == "AGENT" && strings.TrimSpace(p.value) == "" // vCard 2.1 puts a card below it
		if r.opt.Charset != "" && p.param("CHARSET") == "" {
			p.params = append(p.params, "CHARSET="+r.opt.Charset)
		}
		c.keep(p)
	}
}

// add takes a part. Only the rules of a time zone are ever asked for.
func (c *component) add(part *component) {
	if c.name == "VTIMEZONE" && len(c.parts) < 1000 {
		c.parts = append(c.parts, part)
	}
}

// keep decodes a property and takes it, if a column may come of it.
func (c *component) keep(p property) {
	if !asked[p.name] && !strings.HasPrefix(p.name, ownPrefix) {
		return
	}
	if c.size += len(p.value) + 64; c.size > maxItem {
		c.fail(bad(p.line, "the entry is longer than %d bytes", maxItem))
		return
	}
	value, err := p.decoded()
	if err != nil {
		c.wrong(p.name, err)
		return
	}
	p.value = value
	c.props = append(c.props, p)
}

// asked names the properties that are ever asked for.
var asked = func() map[string]bool {
	m := map[string]bool{}
	for name := range strings.FieldsSeq(`UID FN N ORG TITLE ROLE NICKNAME EMAIL TEL ADR URL BDAY NOTE CATEGORIES LANG KIND
		X-ADDRESSBOOKSERVER-KIND X-ABSHOWAS
		DTSTART DTEND DUE DURATION SUMMARY DESCRIPTION STATUS COMPLETED PERCENT-COMPLETE RRULE RDATE RECURRENCE-ID LOCATION ATTENDEE
		ORGANIZER CREATED DCREATED LAST-MODIFIED DTSTAMP TZID TZOFFSETFROM TZOFFSETTO`) {
		m[name] = true
	}
	return m
}()

// all returns the properties of a name, the preferred ones first.
func (c *component) all(name string) []property {
	var first, rest []property
	for _, p := range c.props {
		switch {
		case p.name != name:
		case p.preferred():
			first = append(first, p)
		default:
			rest = append(rest, p)
		}
	}
	return append(first, rest...)
}

// text returns the first of the properties that has a text.
func (c *component) text(names ...string) string {
	for _, name := range names {
		for _, p := range c.all(name) {
			if s := p.text(); s != "" {
				return s
			}
		}
	}
	return ""
}

// one returns the first property of a name.
func (c *component) one(name string) (property, bool) {
	for _, p := range c.props {
		if p.name == name {
			return p, true
		}
	}
	return property{}, false
}
