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
	Line        int      // line at which it starts, from 1
	End         int64    // offset just past the item; increases with each item
	Cells       []string // in column order
	Dropped     []*Error // why values were dropped from Cells; at most maxDropped errors
	SkippedType string   // its type, in the plural, if it does not belong in the table; Cells is then nil
	Err         *Error   // why it cannot be read; Cells is then partial or nil
}

// Options holds the settings that a file may not specify itself.
type Options struct {
	Charset string         // IANA name of the encoding of non-UTF-8 values without a CHARSET, as written by old versions of Outlook
	Zone    *time.Location // for times without a zone and for all-day events; nil is UTC
	Zones   Zones          // the file's time zones from an earlier pass, because a file may define them at its end
	Site    string         // the importing site, which makes the ids of items without a UID unique per site
}

// A Reader reads the items of a file, and buffers only one at a time.
type Reader struct {
	table        Table
	opt          Options
	scan         *scanner
	unreadLine   *line // read ahead, but not consumed yet
	calendarZone *time.Location
	zones        Zones
	zoneBytes    int // total size of the time zones that have been read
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
	return &Reader{table: t, opt: opt, scan: newScanner(r), calendarZone: opt.Zone, zones: zones}
}

// Zones returns the time zones that the file has defined so far.
func (r *Reader) Zones() Zones { return r.zones }

// A component is a block between BEGIN and END.
type component struct {
	site     string
	name     string
	line     int
	props    []property // only the properties that are used
	children []*component
	size     int      // total size of props and children
	dropped  []*Error // errors for dropped properties
	err      *Error   // why it cannot be read at all
}

// fail marks the component as unreadable. The first error is kept.
func (c *component) fail(err *Error) {
	if c.err == nil {
		c.err = err
	}
}

// maxDropped limits the errors reported for one item.
const maxDropped = 10

// reportDropped records that a property or a malformed line was dropped.
func (c *component) reportDropped(err *Error) {
	if same := func(e *Error) bool { return *e == *err }; len(c.dropped) < maxDropped && !slices.ContainsFunc(c.dropped, same) {
		c.dropped = append(c.dropped, err)
	}
}

// rejectProperty handles an invalid property. It fails the component if the property gives its identity or start
// time, and drops the property otherwise.
func (c *component) rejectProperty(name string, err *Error) {
	switch name {
	case "UID", "N", "FN", "DTSTART", "RECURRENCE-ID":
		c.fail(err)
	default:
		c.reportDropped(err)
	}
}

// itemTypes maps the names of top-level components to their Item.SkippedType, or to "" if they are not
// items. These components do not nest in an item, so one that starts inside an item means that an END is
// missing.
var itemTypes = map[string]string{
	"VCARD": "cards", "VEVENT": "events", "VTODO": "tasks", "VJOURNAL": "journal entries",
	"VFREEBUSY": "free/busy times", "VAVAILABILITY": "free/busy times", "VTIMEZONE": "", "VCALENDAR": "",
}

// readLine returns the next logical line.
func (r *Reader) readLine() (line, error) {
	if l := r.unreadLine; l != nil {
		r.unreadLine = nil
		return *l, nil
	}
	return r.scan.next()
}

// componentName returns the component that a BEGIN or END line names. The boolean reports whether p is
// such a line for the given keyword, "BEGIN" or "END".
func componentName(p property, keyword string) (string, bool) {
	return strings.ToUpper(strings.TrimSpace(p.value)), p.name == keyword
}

// Next returns the next item, or io.EOF. Any other error comes from the underlying reader. Lines outside
// items are skipped.
func (r *Reader) Next() (Item, error) {
	for {
		l, err := r.readLine()
		if err != nil {
			return Item{}, err
		}
		p, parseErr := parseProperty(l)
		if parseErr != nil {
			continue
		}
		if p.name == "X-WR-TIMEZONE" {
			if z := r.zones.find(p.value); z != nil && z.loc != nil {
				r.calendarZone = z.loc
			}
		}
		name, ok := componentName(p, "BEGIN")
		if !ok {
			continue
		}
		if name == "VCALENDAR" {
			r.calendarZone = r.opt.Zone
			continue
		}
		c, end, err := r.readComponent(name, l, 0)
		if err != nil {
			return Item{}, err
		}
		if name == "VTIMEZONE" {
			if r.zoneBytes += c.size; c.size <= maxItem && r.zoneBytes <= maxZoneBytes {
				r.zones.add(c)
			}
			continue
		}
		if itemTypes[name] == "" { // a standalone alarm or extension
			continue
		}
		return r.item(c, end), nil
	}
}

// item converts a component to a row.
func (r *Reader) item(c *component, end int64) Item {
	it := Item{Line: c.line, End: end}
	var values map[string]string
	card := c.name == "VCARD"
	switch {
	case card != (r.table != Activities) || !card && c.name != "VEVENT" && c.name != "VTODO" && c.name != "VJOURNAL":
		it.SkippedType = itemTypes[c.name]
	case c.err != nil:
	case card:
		values, it.SkippedType = r.table.cardValues(c)
	default:
		values, it.SkippedType = r.entryValues(c)
	}
	if it.SkippedType != "" {
		return it
	}
	if values != nil {
		it.Cells = r.table.cells(values)
	}
	it.Err, it.Dropped = c.err, c.dropped
	return it
}

// maxDepth limits the nesting of components. For example, an event contains alarms, which may contain a
// location.
const maxDepth = 8

// readComponent reads the component that starts at l, and returns the offset after its END. If the END is
// missing, the first line that cannot belong to the component is left for the next read.
func (r *Reader) readComponent(name string, l line, depth int) (*component, int64, error) {
	c := &component{site: r.opt.Site, name: name, line: l.number}
	end, expectAgentCard := l.end, false
	for {
		l, err := r.readLine()
		if errors.Is(err, io.EOF) {
			c.fail(errorAt(c.line, "the file ends before END:%s; it may be truncated", name))
			return c, end, nil
		}
		if err != nil {
			return nil, 0, err
		}
		p, parseErr := parseProperty(l)
		if parseErr != nil {
			c.reportDropped(parseErr)
			continue
		}
		if endName, ok := componentName(p, "END"); ok {
			if endName == name {
				return c, l.end, nil
			}
			if _, item := itemTypes[endName]; !item && depth == 0 {
				c.reportDropped(errorAt(l.number, "END:%s has no matching BEGIN", abbreviate(endName)))
				continue
			}
		}
		inner, isBegin := componentName(p, "BEGIN")
		_, item := itemTypes[inner]
		if p.name == "END" || isBegin && item && !expectAgentCard {
			c.fail(errorAt(c.line, "END:%s is missing before line %d", name, l.number))
			r.unreadLine = &l
			return c, l.start, nil
		}
		if isBegin {
			if depth == maxDepth {
				c.fail(errorAt(l.number, "components are nested deeper than %d", maxDepth))
				continue
			}
			part, _, err := r.readComponent(inner, l, depth+1)
			if err != nil {
				return nil, 0, err
			}
			c.addChild(part)
			continue
		}
		expectAgentCard = p.name == "AGENT" && strings.TrimSpace(p.value) == "" // in vCard 2.1, a nested card follows
		if r.opt.Charset != "" && p.param("CHARSET") == "" {
			p.params = append(p.params, "CHARSET="+r.opt.Charset)
		}
		c.addProperty(p)
	}
}

// addChild stores a subcomponent of a VTIMEZONE, which is one of the zone's rules. The subcomponents of
// other components are not needed and are discarded.
func (c *component) addChild(part *component) {
	if c.name != "VTIMEZONE" || len(c.children) >= 1000 {
		return
	}
	if c.size += part.size; c.size <= maxItem {
		part.dropped, part.err = nil, nil // never reported
		c.children = append(c.children, part)
	}
}

// addProperty decodes and stores a property if any column uses it.
func (c *component) addProperty(p property) {
	if !usedProperties[p.name] && !strings.HasPrefix(p.name, extensionPrefix) {
		return
	}
	if c.size += p.size; c.size > maxItem {
		c.fail(errorAt(p.line, "the entry is longer than %d bytes", maxItem))
		return
	}
	value, err := p.decoded()
	if err != nil {
		c.rejectProperty(p.name, err)
		return
	}
	p.value = value
	c.props = append(c.props, p)
}

// usedProperties holds the names of the properties that the columns use.
var usedProperties = func() map[string]bool {
	m := map[string]bool{}
	for name := range strings.FieldsSeq(`UID FN N ORG TITLE ROLE NICKNAME EMAIL TEL ADR URL BDAY NOTE CATEGORIES LANG KIND
		X-ADDRESSBOOKSERVER-KIND X-ABSHOWAS
		DTSTART DTEND DUE DURATION SUMMARY DESCRIPTION STATUS COMPLETED PERCENT-COMPLETE RRULE RDATE RECURRENCE-ID LOCATION ATTENDEE
		ORGANIZER CREATED DCREATED LAST-MODIFIED DTSTAMP TZID TZOFFSETFROM TZOFFSETTO`) {
		m[name] = true
	}
	return m
}()

// properties returns the properties with that name, preferred ones first.
func (c *component) properties(name string) []property {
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

// text returns the first non-empty value among the named properties.
func (c *component) text(names ...string) string {
	for _, name := range names {
		for _, p := range c.properties(name) {
			if s := p.text(); s != "" {
				return s
			}
		}
	}
	return ""
}

// firstProperty returns the first property with a name.
func (c *component) firstProperty(name string) (property, bool) {
	for _, p := range c.props {
		if p.name == name {
			return p, true
		}
	}
	return property{}, false
}
