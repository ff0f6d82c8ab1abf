package privacy

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// An Item is a record related to a person.
type Item struct {
	crm.Row
	Relation disclosure.Relation
	Matches  []Match

	isCustomer bool // the record is, or belongs to, the person rather than their employer
	isExported bool // the export has the whole record, but a user must select it for erasure
	isCopy     bool // it is on someone else's email, and has the content of one of the person's files
}

func (i *Item) isOwn() bool { return i.Relation == disclosure.Self || i.Relation == disclosure.Related }

// Data is all that a search has found about a person. It is valid as long as the Records are.
type Data struct {
	Items      []*Item // the person first; each record comes after the one through which it was found
	Unsearched int     // number of files whose content could not be searched, other than the person's own

	person *Person
	view   Records
	opts   SearchOptions
	byRef  map[crm.RecordRef]*Item
}

// SearchOptions are the optional inputs of a search.
type SearchOptions struct {
	Selected map[string]bool             // the uncertain matches that a user has confirmed, by SelectionKey
	Files    map[crm.RecordID]FileResult // a file that is missing here counts as not searched
	Cleaned  []crm.RecordRef             // the records from which mentions of the person were already removed
	Until    time.Time                   // if not zero, mentions in later records are ignored

	// Excluded lists records as "entity:id". One that would be erased only has its mentions removed. One that would only
	// have its mentions removed is not changed.
	Excluded []string
}

// A FileResult is the result of searching the content of a file.
type FileResult struct {
	Match *mention.Match // the best match; nil: none
}

// Search reads every record and its history, and returns those that belong to the person or mention them. v must hide
// nothing.
func (p *Person) Search(v Records, opts SearchOptions) (*Data, error) {
	s := &search{Data: &Data{person: p, view: v, opts: opts, byRef: map[crm.RecordRef]*Item{}},
		attached: map[crm.RecordRef][]crm.RecordRef{}}
	for _, r := range p.Records {
		current, err := v.load(r.Ref())
		if err != nil {
			return nil, err
		}
		if current.Record != nil {
			s.add(current, disclosure.Self).isCustomer = true
		}
	}
	if err := v.forEach(s.examine); err != nil {
		return nil, err
	}
	for i := 0; i < len(s.Items); i++ { // the body appends to s.Items
		if err := s.addDependents(s.Items[i]); err != nil {
			return nil, err
		}
	}
	if err := s.addQuotes(); err != nil {
		return nil, err
	}
	for _, found := range s.mentions {
		about := s.byRef[v.attachedTo(found.Row)]
		willBeErased := about != nil && about.isOwn() && !about.Record.Erased() && !slices.Contains(opts.Excluded, about.Subject())
		if !found.Entity.System || !willBeErased { // the erasure of a record includes its review items and merges
			item := s.add(found.Row, disclosure.Mention)
			item.Matches, item.isExported = append(item.Matches, found.Matches...), item.isExported || found.isExported
		}
	}
	if err := s.addFileCopies(); err != nil {
		return nil, err
	}
	for _, item := range s.Items {
		s.refine(item)
		s.exclude(item)
	}
	return s.Data, s.addUnsearchedFiles()
}

// A search is the state of [Person.Search].
type search struct {
	*Data
	mentions []Item                            // records with matches, whose relation is not known yet
	attached map[crm.RecordRef][]crm.RecordRef // files and bookmarks, by the record that they are attached to
	held     []crm.Row                         // all held emails
}

// add returns the item for a record, and adds it if there is none.
func (s *search) add(r crm.Row, relation disclosure.Relation) *Item {
	if s.byRef[r.Record.Ref()] == nil {
		s.Items = append(s.Items, &Item{Row: r, Relation: relation})
		s.byRef[r.Record.Ref()] = s.Items[len(s.Items)-1]
	}
	return s.byRef[r.Record.Ref()]
}

// offer lets a user decide whether a whole record is the person's.
func (s *search) offer(r crm.Row, reason disclosure.Reason, evidence mention.Match) {
	m := s.newMatch(r, Match{Match: evidence, Reason: reason})
	if s.mentions = append(s.mentions, Item{Row: r, Matches: []Match{m}}); m.Selected {
		s.add(r, disclosure.Related)
	}
}

func (s *search) examine(r crm.Row) error {
	if target := s.view.attachedTo(r); !r.Entity.System && !target.ID.IsZero() {
		survivor, err := crm.Survivor(s.view.Record, target.Entity, target.ID) // a merge does not attach files again
		if err != nil {
			return err
		}
		if survivor != nil {
			target = survivor.Ref()
		}
		s.attached[target] = append(s.attached[target], r.Record.Ref())
	}
	if until := s.opts.Until; !until.IsZero() && r.Record.Value(crm.FieldCreatedAt).Time().After(until) {
		return nil
	}
	matches, err := s.matchRecord(r)
	if err != nil {
		return err
	}
	if len(matches) > 0 {
		s.mentions = append(s.mentions, Item{Row: r, Matches: matches})
	}
	switch r.Entity.Name {
	case "activity":
		return s.examineActivity(r)
	case "held_email":
		s.held = append(s.held, r)
		if m, ok := s.person.Matcher.Value(r.Value(field.Sender)); ok && m.Doubt == "" {
			s.add(r, disclosure.Related)
		} else if ok {
			s.offer(r, disclosure.Reason(m.Doubt), m)
		}
	case "case":
		m, ok := s.person.Matcher.Value(r.Value(field.RequesterEmail))
		if ok && m.Doubt == "" && !r.Has(field.Contact) && !r.Has(field.Lead) {
			s.add(r, disclosure.Related)
		}
	case "suppression":
		if m, ok := s.person.Matcher.Value(r.Value(field.Email)); ok && m.Doubt == "" {
			s.add(r, disclosure.Related)
		}
	case "review":
		if s.isUnappliedOwnRecord(r) {
			s.add(r, disclosure.Related)
		}
	case "file":
		isUploader := func(own *crm.Record) bool { return r.Text(field.CreatedBy) == crm.CustomerPrefix+own.ID.String() }
		if slices.ContainsFunc(s.person.Records, isUploader) { // the case may have passed to a colleague
			s.add(r, disclosure.Related)
		} else if result := s.opts.Files[r.Record.ID]; result.Match != nil && !r.Record.Erased() {
			s.offer(r, disclosure.InFile, *result.Match)
		}
	}
	return nil
}

// counterpart returns the address or number of the only outside party of an email, call or text message, or Null.
func counterpart(activity crm.Row) crm.Value {
	switch to := trimmedText(activity, field.Recipients); {
	case activity.Has(field.Number):
		return activity.Value(field.Number)
	case activity.Has(field.RelayedBy) && activity.Value(field.RelayedBy).Equal(activity.Value(field.Sender)):
		return activity.Value(field.ReplyTo)
	case trimmedText(activity, field.Direction) == "in":
		return activity.Value(field.Sender)
	case trimmedText(activity, field.Direction) == "out" && !strings.Contains(to, ",") &&
		trimmedText(activity, field.Copies)+trimmedText(activity, field.BlindCopies) == "":
		return crm.EmailValue(to)
	}
	return crm.Value{}
}

// examineActivity adds a message or call that the person made or was the only recipient of, even if it does not link to
// them. It also adds the case that it opened, if that case names no customer.
func (s *search) examineActivity(r crm.Row) error {
	m, ok := s.person.Matcher.Value(counterpart(r))
	isAuthor := trimmedText(r, field.Direction) == "in" && m.Identifier.Kind == mention.Email && m.Doubt == ""
	if !ok || s.linksToOtherPerson(r) && !isAuthor {
		return nil
	}
	if m.Doubt != "" {
		s.offer(r, disclosure.Reason(m.Doubt), m)
		return nil
	}
	s.add(r, disclosure.Related)
	c, err := s.view.load(s.view.link(r, field.Case))
	if c.Record == nil {
		return err
	}
	// Equal times are weak evidence: a mailbox dates its earlier emails to the second, so a reply can have the case's time.
	hasCustomer := c.Has(field.Contact) || c.Has(field.Lead) || c.Has(field.RequesterEmail)
	if !hasCustomer && c.Value(field.CreatedAt).Equal(r.Value(field.CreatedAt)) {
		s.add(c, disclosure.Related)
	}
	return nil
}

// isUnappliedOwnRecord reports whether a review item holds nothing but a new record that would have been the person's.
func (s *search) isUnappliedOwnRecord(review crm.Row) bool {
	var ops []crm.OpJSON
	if json.Unmarshal([]byte(trimmedText(review, field.Ops)), &ops) != nil || len(ops) != 1 || ops[0].Op != crm.OpCreate.String() {
		return false
	}
	text := func(name string) (s string) {
		_ = json.Unmarshal(ops[0].Fields[name], &s) // a missing field is empty
		return s
	}
	if slices.Contains(personEntities, ops[0].Entity) {
		m, ok := s.person.Matcher.Value(crm.EmailValue(text(field.Email)))
		return ok && m.Doubt == ""
	}
	e := s.view.Schema().Entity(ops[0].Entity)
	return e != nil && !hasAmounts(e) && slices.ContainsFunc(s.person.Records, func(r *crm.Record) bool {
		return text(s.view.Schema().Row(r).Entity.Name) == r.ID.String()
	})
}

// linksToOtherPerson reports whether r has a contact or lead, and none of them is the person.
func (s *search) linksToOtherPerson(r crm.Row) bool {
	contact, lead := s.view.link(r, field.Contact), s.view.link(r, field.Lead)
	return !cmp.Or(contact, lead).ID.IsZero() && !s.person.has(contact) && !s.person.has(lead)
}

// hasOtherContact reports whether r is an opportunity in which someone else has a contact role.
func (s *search) hasOtherContact(r crm.Row) (bool, error) {
	if r.Entity.Name != "opportunity" {
		return false, nil
	}
	e := s.view.Schema().Entity("contact_role")
	for role, err := range s.view.linking(e, e.Field(e.Parent), r.Record.ID) {
		if err != nil {
			return false, err
		}
		if !role.Deleted && s.linksToOtherPerson(e.Row(role)) {
			return true, nil
		}
	}
	return false, nil
}

// addDependents adds the records that belong to an item.
func (s *search) addDependents(parent *Item) error {
	if parent.isOwn() || parent.isCustomer {
		for _, ref := range s.attached[parent.Record.Ref()] {
			r, err := s.view.load(ref)
			if err != nil {
				return err
			}
			s.add(r, disclosure.Related)
		}
	}
	for _, e := range s.view.Schema().Entities {
		for _, f := range e.Fields {
			isPart := f.Name == e.Parent && (e.Owned || hasAmounts(e)) || e.Name == "payment" || e.Name == "activity" && parent.isCustomer
			if f.Kind != crm.Link || f.Target != parent.Entity.Name || e.System || isParty(e) || parent.Relation == disclosure.Document && !isPart {
				continue
			}
			for r, err := range s.view.linking(e, f, parent.Record.ID) {
				if err == nil && s.byRef[r.Ref()] == nil {
					err = s.addLinked(e.Row(r), f, parent)
				}
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// addLinked decides what it means that the field f of r links to an item.
func (s *search) addLinked(r crm.Row, f *crm.Field, target *Item) error {
	isCustom := r.Entity.ID >= crm.FirstCustomEntity
	switch account := s.view.link(r, field.Account); {
	case !isCustom && f.Name != f.Target: // a reference, such as to a parent case
	case hasAmounts(r.Entity) || target.Relation == disclosure.Document && r.Entity.Name != "activity":
		isOwned := account.ID.IsZero() && target.isCustomer && (!isCustom || f.Name == r.Entity.Parent)
		isJoint, err := s.hasOtherContact(r)
		if err != nil {
			return err
		}
		isCustomer := isOwned && !isJoint || s.person.has(account)
		if isCustom && !isCustomer && target.isOwn() && !s.linksToOtherPerson(r) {
			s.offerLinked(r, target)
		}
		s.add(r, disclosure.Document).isCustomer = isCustomer
	case s.linksToOtherPerson(r):
	case isCustom && f.Name != r.Entity.Parent:
		s.offerLinked(r, target)
	default:
		return s.addUnlessFromOther(r)
	}
	return nil
}

// offerLinked offers a record of a custom entity. If it links to the person and to no other customer, it is also exported.
func (s *search) offerLinked(r crm.Row, target *Item) {
	s.offer(r, disclosure.Linked, mention.Match{})
	isPrivate := target.Relation == disclosure.Self && !slices.Contains(s.opts.Excluded, r.Subject())
	for _, f := range r.Entity.Fields {
		isCustomer := f.Target == "account" || slices.Contains(personEntities, f.Target)
		isPrivate = isPrivate && (!isCustomer || !r.Has(f.Name) || s.person.has(s.view.link(r, f.Name)))
	}
	s.mentions = append(s.mentions, Item{Row: r, isExported: isPrivate})
}

// addUnlessFromOther adds a record that links to one of the person's, unless it is an email that someone else wrote. An
// email from an unknown address is offered, because the address may be theirs.
func (s *search) addUnlessFromOther(r crm.Row) error {
	author := r.Value(field.Sender)
	if counterpart(r).Kind() == crm.Email {
		author = counterpart(r)
	}
	_, isOwn := s.person.Matcher.Value(author)
	if isOwn || author.Kind() != crm.Email || trimmedText(r, field.Direction) != "in" || r.Text(field.Automatic) == "bounce" {
		s.add(r, disclosure.Related)
		return nil
	}
	for _, name := range personEntities {
		if found, err := crm.WithEmail(s.view, s.view.Schema().Entity(name), author.Str()); found != nil || err != nil {
			return err
		}
	}
	isOwn, err := s.isSentForPerson(r, author.Str())
	if isOwn {
		s.add(r, disclosure.Related)
	} else {
		s.offer(r, disclosure.Linked, mention.Match{})
	}
	return err
}

// isSentForPerson reports whether an email from an address that no customer has is the person's anyway: it was filed under
// their contact, their case was requested from that address, or a user wrote it, as when forwarding their request.
func (s *search) isSentForPerson(email crm.Row, address string) (bool, error) {
	isFiled := s.person.has(s.view.link(email, field.Contact)) && !email.Cell(field.Contact).Stamp.Derived()
	c, caseErr := s.view.load(s.view.link(email, field.Case))
	isTheirCase := s.person.has(s.view.link(c, field.Contact)) || s.person.has(s.view.link(c, field.Lead))
	isRequester := isTheirCase && strings.EqualFold(c.Text(field.RequesterEmail), address)
	users, err := crm.WithEmail(s.view, s.view.Schema().Entity("user"), address)
	return isFiled && !email.Value(field.ThirdParty).Bool() || isRequester || users != nil, cmp.Or(caseErr, err)
}

// addUnsearchedFiles counts the files that could not be searched. It offers those that are attached to a record that
// certainly concerns the person.
func (s *search) addUnsearchedFiles() error {
	file := s.view.Schema().Entity("file")
	isUnsearched := func(ref crm.RecordRef) bool {
		_, searched := s.opts.Files[ref.ID]
		return ref.Entity == file.ID && !searched && (s.byRef[ref] == nil || !s.byRef[ref].isOwn())
	}
	concerned := slices.Clone(s.opts.Cleaned)
	for _, i := range s.Items {
		if i.Relation == disclosure.Document || slices.ContainsFunc(i.Matches, func(m Match) bool { return m.Reason == "" }) {
			concerned = append(concerned, i.Record.Ref())
		}
	}
	for _, parent := range concerned {
		for _, ref := range append(slices.Clone(s.attached[parent]), parent) {
			if !isUnsearched(ref) || isParty(s.view.Schema().EntityByID(parent.Entity)) {
				continue
			}
			r, err := s.view.load(ref)
			if err != nil {
				return err
			}
			item, m := s.add(r, disclosure.Mention), s.newMatch(r, Match{Reason: disclosure.Unsearchable})
			if item.Matches = append(item.Matches, m); m.Selected {
				item.Relation = disclosure.Related
			}
		}
	}
	for _, refs := range s.attached {
		for _, ref := range refs {
			if isUnsearched(ref) {
				s.Unsearched++
			}
		}
	}
	return nil
}

func hasAmounts(e *crm.Entity) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Money }) || e.Name == "shipment" || e.Name == "shipment_line"
}
