package privacy

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// Records provides access to a node's records. For a store.Reader, All is Recent(false, nil).
type Records struct {
	crm.View
	All     iter.Seq2[*crm.Record, error]            // records and tombstones; iterated several times
	History func(*crm.Record) ([]*crm.Record, error) // returns the earlier values of a record
	Scan    func(*crm.Entity) iter.Seq2[*crm.Record, error]
	Rates   query.Rates // for the conditions of retention rules; may be nil
}

// personEntities are the entities whose records represent people.
var personEntities = []string{"contact", "lead"}

// An Item is a record related to a person.
type Item struct {
	Entity   *crm.Entity
	Record   *crm.Record
	Relation Relation
	Mentions []*crm.Field // fields that mention the person in someone else's record
}

// A Relation says how a record relates to a person.
type Relation string

// The relations.
const (
	Self     Relation = "person"   // the person, or an account that belongs only to them
	Related  Relation = "about"    // a record about them, such as an activity, a case or a consent
	Document Relation = "document" // a business document, such as an order or an invoice
	Mention  Relation = "mention"  // a record about something else that mentions them
)

// A Person is a data subject with all related records.
type Person struct {
	Schema             *crm.Schema
	Items              []Item // the person first, then sorted by relation, entity and ID
	PossibleDuplicates []Item // similar contacts and leads that are not included in Items
	identifiers        identifiers
	view               Records
}

// Find returns the contacts and leads, including deleted ones, whose email address, phone number, name or
// ID matches text.
func Find(r Records, text string) ([]*crm.Record, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return nil, &crm.Error{Code: crm.CodeInvalid, Op: "find a person", Message: "specify an email address, a phone number, a name or an ID"}
	}
	idStart := strings.LastIndexAny(text, ":/") + 1
	id, _ := crm.ParseRecordID(text[idStart:])
	namedEntity := slices.IndexFunc(personEntities, func(name string) bool { return strings.HasSuffix(text[:max(idStart-1, 0)], name) })
	email, phone, name := dedupe.NormalizeEmail(text), crm.SplitPhone(text), dedupe.NormalizePersonName(text)
	isPhone := dedupe.PhoneSuffix(text) != "" && phone.Label == "" && (phone.Rest == "" || phone.Extension() != "")
	var out []*crm.Record
	err := r.forEachPerson(func(e *crm.Entity, rec *crm.Record) {
		found := rec.ID == id && (namedEntity < 0 || e.Name == personEntities[namedEntity]) || name != "" && dedupe.NameOf(e, rec) == name
		for _, f := range e.Fields {
			v := rec.Value(f.ID)
			found = found || f.Kind == crm.Email && v.Str() != "" && dedupe.NormalizeEmail(v.Str()) == email || f.Kind == crm.Phone && isPhone && phone.SameNumber(crm.SplitPhone(v.Str()))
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

// forEachPerson calls fn for each contact and lead, except empty tombstones.
func (r Records) forEachPerson(fn func(*crm.Entity, *crm.Record)) error {
	for rec, err := range r.All {
		if err != nil {
			return err
		}
		if e := r.Schema().EntityByID(rec.Entity); e != nil && slices.Contains(personEntities, e.Name) && !(rec.Deleted && len(rec.Cells) <= 1) {
			fn(e, rec)
		}
	}
	return nil
}

// CollectPersonData collects the records related to the person that the given contacts and leads
// represent. It includes the duplicates that dedupe.Compare rates as certain, and the contact that a lead
// was converted to.
func CollectPersonData(r Records, subjects ...*crm.Record) (*Person, error) {
	p := &Person{Schema: r.Schema(), view: r}
	for _, rec := range subjects {
		p.add(rec, Self)
	}
	if len(p.Items) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "find a person", Message: "no matching person; try an email address, a phone number or another spelling of the name"}
	}
	if err := p.addSamePerson(); err != nil {
		return nil, err
	}
	if err := p.addPersonalAccounts(); err != nil {
		return nil, err
	}
	if err := p.addUnlinkedEmail(); err != nil {
		return nil, err
	}
	deleted, err := deletedByTarget(r)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(p.Items); i++ { // the body appends to p.Items
		for _, rec := range deleted[p.Items[i].Record.Ref()] {
			p.add(rec, Related)
		}
		if err := p.addReferencing(p.Items[i]); err != nil {
			return nil, err
		}
	}
	p.identifiers = identifiersOf(p.Items)
	if err := p.findMentions(); err != nil {
		return nil, err
	}
	order := []Relation{Self, Related, Document, Mention}
	slices.SortStableFunc(p.Items, func(a, b Item) int {
		return cmp.Or(slices.Index(order, a.Relation)-slices.Index(order, b.Relation), int(a.Record.Entity)-int(b.Record.Entity), bytes.Compare(a.Record.ID[:], b.Record.ID[:]))
	})
	return p, nil
}

func (p *Person) has(ref crm.RecordRef) bool {
	return slices.ContainsFunc(p.Items, func(i Item) bool { return i.Record.Ref() == ref })
}

// add adds a record unless it is already present.
func (p *Person) add(rec *crm.Record, relation Relation) {
	e := p.Schema.EntityByID(rec.Entity)
	if e != nil && !p.has(rec.Ref()) {
		p.Items = append(p.Items, Item{Entity: e, Record: rec, Relation: relation})
	}
}

// addSamePerson adds the other contacts and leads that represent the same person.
func (p *Person) addSamePerson() error {
	for known := 0; known < len(p.Items); {
		newItems := p.Items[known:]
		known = len(p.Items)
		err := p.view.forEachPerson(func(e *crm.Entity, rec *crm.Record) {
			if p.has(rec.Ref()) {
				return
			}
			isSimilar := false
			for _, i := range newItems {
				similarity := dedupe.Compare(e, i.Record, rec)
				if e.Name == "contact" && convertedTo(i.Entity, i.Record, rec) || i.Entity.Name == "contact" && convertedTo(e, rec, i.Record) || i.Entity == e && similarity.Certain {
					p.add(rec, Self)
					return
				}
				isSimilar = isSimilar || similarity.Score >= dedupe.MinLikelyScore || dedupe.NameOf(i.Entity, i.Record) == dedupe.NameOf(e, rec)
			}
			if isSimilar && !slices.ContainsFunc(p.PossibleDuplicates, func(i Item) bool { return i.Record.Ref() == rec.Ref() }) {
				p.PossibleDuplicates = append(p.PossibleDuplicates, Item{Entity: e, Record: rec, Relation: Self})
			}
		})
		if err != nil {
			return err
		}
	}
	p.PossibleDuplicates = slices.DeleteFunc(p.PossibleDuplicates, func(i Item) bool { return p.has(i.Record.Ref()) })
	return nil
}

// convertedTo reports whether lead a was converted to contact b.
func convertedTo(e *crm.Entity, a, b *crm.Record) bool {
	f := e.Field("converted_contact")
	return f != nil && !a.Value(f.ID).IsNull() && a.Value(f.ID).Link() == b.ID
}

// addPersonalAccounts adds the accounts that have the person's name and no other contact.
func (p *Person) addPersonalAccounts() error {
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
		if a == nil || dedupe.NormalizePersonName(account.TitleOf(a)) != dedupe.NameOf(i.Entity, i.Record) {
			continue
		}
		isOnlyContact := true
		for other, err := range p.view.Children(crm.Child{Entity: contact, Field: contact.Field("account")}, a.ID) {
			if err != nil {
				return err
			}
			isOnlyContact = isOnlyContact && p.has(other.Ref())
		}
		if isOnlyContact {
			p.add(a, Self)
		}
	}
	return nil
}

// addUnlinkedEmail adds the email that the person wrote, or was the only recipient of, even if it does not link to them,
// such as from before they became a contact. It also adds the cases without a contact that such an email opened.
func (p *Person) addUnlinkedEmail() error {
	activity, supportCase := p.Schema.Entity("activity"), p.Schema.Entity("case")
	if activity == nil || supportCase == nil {
		return nil
	}
	addresses := map[string]bool{}
	for _, i := range p.Items {
		addresses[strings.ToLower(fieldText(i, "email"))] = fieldText(i, "email") != ""
	}
	for rec, err := range p.view.All {
		if err != nil {
			return err
		}
		i := Item{Entity: activity, Record: rec}
		if rec.Entity != activity.ID || !addresses[strings.ToLower(fieldText(i, counterpartFields[fieldText(i, "direction")]))] {
			continue
		}
		p.add(rec, Related)
		c, err := p.view.Record(supportCase.ID, rec.Value(activity.Field("case").ID).Link())
		if err != nil {
			return err
		}
		if c != nil && c.Value(supportCase.Field("contact").ID).IsNull() && c.Value(crm.FieldCreatedAt).Equal(rec.Value(crm.FieldCreatedAt)) {
			p.add(c, Related)
		}
	}
	return nil
}

// counterpartFields has the field of an email that names the customer, by direction.
var counterpartFields = map[string]string{"in": "sender", "out": "recipients"}

// recordIDFields lists the text fields that hold a record ID, by entity.
var recordIDFields = map[string][]string{"favorite": {"record"}, "follow": {"record"}, "share": {"record"}, "file": {"record"}, "dismissed_duplicate": {"record", "other"}}

// deletedByTarget returns the records in the recycle bin, such as files, by the record that their recordIDFields name.
// The indexes of those fields have only live records.
func deletedByTarget(r Records) (map[crm.RecordRef][]*crm.Record, error) {
	deleted := map[crm.RecordRef][]*crm.Record{}
	for rec, err := range r.All {
		if err != nil {
			return nil, err
		}
		i := Item{Entity: r.Schema().EntityByID(rec.Entity), Record: rec}
		if !rec.Deleted || i.Entity == nil || i.Entity.System {
			continue
		}
		for _, name := range recordIDFields[i.Entity.Name] {
			id, err := crm.ParseRecordID(fieldText(i, name))
			if target := r.Schema().Entity(fieldText(i, "entity")); target != nil && err == nil {
				deleted[target.Ref(id)] = append(deleted[target.Ref(id)], rec)
			}
		}
	}
	return deleted, nil
}

// addReferencing adds the records that refer to an item, including its child records.
func (p *Person) addReferencing(i Item) error {
	for _, e := range p.Schema.Entities {
		if e.System {
			continue
		}
		for _, name := range recordIDFields[e.Name] {
			f := e.Field(name)
			if f == nil || e.Field("entity") == nil {
				continue
			}
			for rec, err := range crm.Referring(p.view, e, e.Field("entity").ID, f.ID, i.Record.Ref()) {
				if err != nil {
					return err
				}
				p.add(rec, Related)
			}
		}
		for _, f := range e.Fields {
			if f.Kind != crm.Link || f.Target != i.Entity.Name || i.Relation == Document && !(e.Owned && f.Name == e.Parent || e.Name == "payment") || isParty(e) {
				continue
			}
			relation := Related
			if hasAmounts(e) {
				relation = Document
			}
			c := crm.Child{Entity: e, Field: f}
			for _, list := range []iter.Seq2[*crm.Record, error]{p.view.Children(c, i.Record.ID), p.view.Deleted(c, i.Record.ID)} {
				for rec, err := range list {
					if err != nil {
						return err
					}
					p.add(rec, relation)
				}
			}
		}
	}
	return nil
}

// isParty reports whether records of e represent a person or company in their own right. Linking to a
// person does not make such a record part of that person's data.
func isParty(e *crm.Entity) bool {
	return slices.Contains(personEntities, e.Name) || e.Name == "account" || e.Name == "user"
}

func hasAmounts(e *crm.Entity) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Money }) || e.Name == "shipment" || e.Name == "shipment_line"
}
