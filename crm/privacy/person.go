package privacy

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
)

// Records are what a node has. A store.Reader has All as Recent(false, nil).
type Records struct {
	crm.View
	All  iter.Seq2[*crm.Record, error]            // records and tombstones; read several times
	Past func(*crm.Record) ([]*crm.Record, error) // what was replaced in a record
	Scan func(*crm.Entity) iter.Seq2[*crm.Record, error]
}

// kinds are the entities whose records are persons.
var kinds = []string{"contact", "lead"}

// An Item is a record that has to do with a person.
type Item struct {
	Entity   *crm.Entity
	Record   *crm.Record
	Part     Part
	Mentions []*crm.Field // that name the person, in another's record
}

// A Part is what a record has to do with a person.
type Part string

// The parts.
const (
	Self    Part = "person"  // it is the person, or the account that is theirs alone
	Note    Part = "about"   // it tells of them, as an activity, a case or a consent
	Paper   Part = "paper"   // it is about money or goods, as an order or an invoice
	Mention Part = "mention" // it is about something else, and names them
)

// A Person is somebody, with all that is about them.
type Person struct {
	Schema *crm.Schema
	Items  []Item // the person first, then by part, entity and id
	Alike  []Item // others that may be the same person: nobody is sure
	traces traces
	view   Records
}

// Find returns the contacts and leads, deleted ones too, that have the e-mail address, the
// telephone number or the name, or the id.
func Find(r Records, text string) ([]*crm.Record, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "find a person", Message: "say an e-mail address, a telephone number, a name or an id"}
	}
	id, _ := crm.ParseRecordID(text[strings.LastIndexAny(text, ":/")+1:])
	email, phone, name := dedupe.Email(text), dedupe.Phone(text), dedupe.Person(text)
	if strings.ContainsFunc(text, func(c rune) bool { return c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' }) {
		phone = ""
	}
	var out []*crm.Record
	err := r.persons(func(e *crm.Entity, rec *crm.Record) {
		found := rec.ID == id || name != "" && dedupe.NameOf(e, rec) == name
		for _, f := range e.Fields {
			v := rec.Value(f.ID)
			found = found || f.Kind == crm.Email && v.Str() != "" && dedupe.Email(v.Str()) == email || f.Kind == crm.Phone && phone != "" && dedupe.Phone(v.Str()) == phone
		}
		if found {
			out = append(out, rec)
		}
	})
	slices.SortFunc(out, func(a, b *crm.Record) int {
		return cmp.Or(int(a.Entity)-int(b.Entity), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return out, err
}

// persons calls fn with each contact and lead that says anything.
func (r Records) persons(fn func(*crm.Entity, *crm.Record)) error {
	for rec, err := range r.All {
		if err != nil {
			return err
		}
		if e := r.Schema().EntityByID(rec.Entity); e != nil && slices.Contains(kinds, e.Name) && !(rec.Deleted && len(rec.Cells) <= 1) {
			fn(e, rec)
		}
	}
	return nil
}

// About gathers what is about the person that the given contacts and leads are. Others that are
// the same beyond doubt, and what a lead became, belong to them.
func About(r Records, who ...*crm.Record) (*Person, error) {
	p := &Person{Schema: r.Schema(), view: r}
	for _, rec := range who {
		p.add(rec, Self)
	}
	if len(p.Items) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "find a person", Message: "nobody is known by that; try an e-mail address, a telephone number or another spelling of the name"}
	}
	if err := p.gatherSelf(); err != nil {
		return nil, err
	}
	if err := p.ownAccounts(); err != nil {
		return nil, err
	}
	for i := 0; i < len(p.Items); i++ { // it grows
		if err := p.follow(p.Items[i]); err != nil {
			return nil, err
		}
	}
	p.traces = tracesOf(p.Items)
	if err := p.mentions(); err != nil {
		return nil, err
	}
	order := []Part{Self, Note, Paper, Mention}
	slices.SortStableFunc(p.Items, func(a, b Item) int {
		return cmp.Or(slices.Index(order, a.Part)-slices.Index(order, b.Part), int(a.Record.Entity)-int(b.Record.Entity), bytes.Compare(a.Record.ID[:], b.Record.ID[:]))
	})
	return p, nil
}

func (p *Person) has(id crm.RecordID) bool {
	return slices.ContainsFunc(p.Items, func(i Item) bool { return i.Record.ID == id })
}

// add takes a record in, once.
func (p *Person) add(rec *crm.Record, part Part) {
	e := p.Schema.EntityByID(rec.Entity)
	if e != nil && !p.has(rec.ID) {
		p.Items = append(p.Items, Item{Entity: e, Record: rec, Part: part})
	}
}

// gatherSelf takes in the other contacts and leads that are the person.
func (p *Person) gatherSelf() error {
	for known := 0; known < len(p.Items); {
		fresh := p.Items[known:]
		known = len(p.Items)
		err := p.view.persons(func(e *crm.Entity, rec *crm.Record) {
			if p.has(rec.ID) {
				return
			}
			alike := false
			for _, i := range fresh {
				l := dedupe.Compare(e, i.Record, rec)
				if becomes(i.Entity, i.Record, rec) || becomes(e, rec, i.Record) || i.Entity == e && l.Sure {
					p.add(rec, Self)
					return
				}
				alike = alike || l.Score >= dedupe.Likely || dedupe.NameOf(i.Entity, i.Record) == dedupe.NameOf(e, rec)
			}
			if alike && !slices.ContainsFunc(p.Alike, func(i Item) bool { return i.Record.ID == rec.ID }) {
				p.Alike = append(p.Alike, Item{Entity: e, Record: rec, Part: Self})
			}
		})
		if err != nil {
			return err
		}
	}
	p.Alike = slices.DeleteFunc(p.Alike, func(i Item) bool { return p.has(i.Record.ID) })
	return nil
}

// becomes reports whether the lead a was converted into the contact b.
func becomes(e *crm.Entity, a, b *crm.Record) bool {
	f := e.Field("converted_contact")
	return f != nil && !a.Value(f.ID).IsNull() && a.Value(f.ID).Link() == b.ID
}

// ownAccounts takes in accounts that bear the person's name and have no other contact: those
// of private customers.
func (p *Person) ownAccounts() error {
	account, contact := p.Schema.Entity("account"), p.Schema.Entity("contact")
	if account == nil || contact == nil || contact.Field("account") == nil {
		return nil
	}
	for _, i := range slices.Clone(p.Items) {
		f := i.Entity.Field("account")
		if f == nil || i.Record.Value(f.ID).IsNull() {
			continue
		}
		a, err := p.view.Record(account.ID, i.Record.Value(f.ID).Link())
		if err != nil {
			return err
		}
		if a == nil || dedupe.Person(account.TitleOf(a)) != dedupe.NameOf(i.Entity, i.Record) {
			continue
		}
		alone := true
		for other, err := range p.view.Children(crm.Child{Entity: contact, Field: contact.Field("account")}, a.ID) {
			if err != nil {
				return err
			}
			alone = alone && p.has(other.ID)
		}
		if alone {
			p.add(a, Self)
		}
	}
	return nil
}

// references are fields that name a record by its id, which is text there.
var references = map[string][]string{"favourite": {"record"}, "share": {"record"}, "file": {"record"}, "distinction": {"record", "other"}}

// follow takes in what links to an item of the person, and what that has of its own.
func (p *Person) follow(i Item) error {
	for _, e := range p.Schema.Entities {
		if e.System {
			continue
		}
		for _, name := range references[e.Name] {
			f := e.Field(name)
			if f == nil {
				continue
			}
			for rec, err := range p.view.Having(e, f, crm.TextValue(i.Record.ID.String())) {
				if err != nil {
					return err
				}
				p.add(rec, Note)
			}
		}
		for _, f := range e.Fields {
			if f.Kind != crm.Link || f.Target != i.Entity.Name || i.Part == Paper && !(e.Owned && f.Name == e.Parent || e.Name == "payment") || isSomebody(e) {
				continue
			}
			part := Note
			if hasAmounts(e) {
				part = Paper
			}
			c := crm.Child{Entity: e, Field: f}
			for _, list := range []iter.Seq2[*crm.Record, error]{p.view.Children(c, i.Record.ID), p.view.Deleted(c, i.Record.ID)} {
				for rec, err := range list {
					if err != nil {
						return err
					}
					p.add(rec, part)
				}
			}
		}
	}
	return nil
}

// isSomebody reports whether the records of e are others, who are not a part of whom they know.
func isSomebody(e *crm.Entity) bool {
	return slices.Contains(kinds, e.Name) || e.Name == "account" || e.Name == "user"
}

func hasAmounts(e *crm.Entity) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Money }) || e.Name == "shipment" || e.Name == "shipment_line"
}
