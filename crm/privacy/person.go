package privacy

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// personEntities are the entities whose records represent people.
var personEntities = []string{"contact", "lead"}

// Find returns the contacts and leads, including deleted ones, whose email address, phone number, name or
// ID matches text. Former names and email addresses count too.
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
	var failed error
	wanted := slices.Concat(mention.OfName("", "", text), mention.OfValue(crm.EmailValue(text)))
	isWanted := func(id mention.Identifier) bool { return id.Kind != mention.ShortName && slices.Contains(wanted, id) }
	err := r.forEachPerson(func(e *crm.Entity, rec *crm.Record) {
		found := rec.ID == id && (namedEntity < 0 || e.Name == personEntities[namedEntity]) || name != "" && dedupe.NameOf(e, rec) == name
		for _, f := range e.Fields {
			for v := range f.Elements(rec.Value(f.ID)) {
				found = found || v.Kind() == crm.Email && dedupe.NormalizeEmail(v.Str()) == email
				found = found || v.Kind() == crm.Phone && isPhone && phone.SameNumber(crm.SplitPhone(v.Str()))
			}
		}
		former, err := everyIdentifier(r, e.Row(rec))
		if failed = cmp.Or(failed, err); found || slices.ContainsFunc(former, isWanted) {
			out = append(out, rec)
		}
	})
	slices.SortFunc(out, func(a, b *crm.Record) int {
		return cmp.Or(int(a.Entity)-int(b.Entity), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return out, cmp.Or(err, failed)
}

// forEachPerson calls fn for each contact and lead, except empty tombstones.
func (v Records) forEachPerson(fn func(*crm.Entity, *crm.Record)) error {
	for rec, err := range v.All {
		if err != nil {
			return err
		}
		if e := v.Schema().EntityByID(rec.Entity); e != nil && slices.Contains(personEntities, e.Name) && !(rec.Deleted && len(rec.Cells) <= 1) {
			fn(e, rec)
		}
	}
	return nil
}

// A Person is a data subject.
type Person struct {
	Records            []*crm.Record // their contacts and leads, the records merged into those, and their personal accounts
	PossibleDuplicates []*crm.Record // similar contacts and leads, which count as other people
	Matcher            *mention.Matcher
}

// Identify returns the person whom the contacts and leads represent. It adds their certain duplicates, and the records
// that they were converted from or to. The error has crm.CodeNotFound if there are no records.
func Identify(v Records, records ...*crm.Record) (*Person, error) {
	p := new(Person)
	for _, r := range records {
		p.add(r)
	}
	if len(p.Records) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "find a person",
			Message: "no matching person; try an email address, a phone number or another spelling of the name"}
	}
	for _, step := range []func(Records) error{p.addDuplicates, p.addMerged, p.addPersonalAccounts, p.addMerged} {
		if err := step(v); err != nil {
			return nil, err
		}
	}
	return p, p.setMatcher(v, nil)
}

// Recall returns the person of an earlier erasure. known has their identifiers. If it is empty, they are
// taken from what is left of the records.
func Recall(v Records, erasure *crm.Record, known []mention.Identifier) (*Person, error) {
	p := new(Person)
	for _, subject := range erasure.Value(crm.ErasurePerson).Set() {
		e, id, err := v.Schema().ParseSubject(subject)
		if err != nil {
			return nil, err
		}
		r, err := v.Record(e.ID, id)
		if err != nil {
			return nil, err
		}
		if r != nil {
			p.add(r)
		}
	}
	added, err := p.addOfflineDuplicates(v, erasure, known)
	if err != nil {
		return nil, err
	}
	return p, p.setMatcher(v, slices.Concat(known, added))
}

// addOfflineDuplicates adds the contacts and leads with the person's name and own email address that a branch created
// before it knew of the erasure. It returns their other identifiers.
func (p *Person) addOfflineDuplicates(v Records, erasure *crm.Record, known []mention.Identifier) (added []mention.Identifier, err error) {
	acknowledged := map[crm.NodeID]crm.Rev{}
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		i := slices.Index(erasure.Value(crm.ErasureAcknowledged).Set(), node.Value(crm.NodeNumber).String())
		if i >= 0 && node.Value(crm.NodeRole).Str() != "master" {
			ack := erasure.Cell(crm.ErasureAcknowledged).Elems[i]
			acknowledged[ack.Node] = ack.Rev
		} else if node.Value(crm.NodeRole).Str() != "master" && crm.ErasureUnacknowledged(erasure, node) {
			acknowledged[crm.NodeID(node.Value(crm.NodeNumber).Int())] = crm.LastImportRev(node)
		}
	}
	isKnown := func(id mention.Identifier) bool {
		return slices.ContainsFunc(known, func(k mention.Identifier) bool { return k.Text == id.Text })
	}
	isName := func(id mention.Identifier) bool { return id.Kind == mention.Name && isKnown(id) }
	isEmail := func(id mention.Identifier) bool {
		return id.Kind == mention.Email && id.Doubt == "" && slices.Contains(known, id)
	}
	err = v.forEachPerson(func(e *crm.Entity, r *crm.Record) {
		if created := r.Cell(crm.FieldCreatedAt); created != nil && created.Stamp.Rev <= acknowledged[created.Stamp.Node] {
			if ids := identifiersOf(e.Row(r)); slices.ContainsFunc(ids, isEmail) && slices.ContainsFunc(ids, isName) {
				p.add(r)
				added = append(added, slices.DeleteFunc(ids, isKnown)...)
			}
		}
	})
	return added, err
}

func (p *Person) has(ref crm.RecordRef) bool {
	return slices.ContainsFunc(p.Records, func(r *crm.Record) bool { return r.Ref() == ref })
}

func (p *Person) add(r *crm.Record) {
	if !p.has(r.Ref()) {
		p.Records = append(p.Records, r)
	}
}

func (p *Person) addDuplicates(v Records) error {
	for known := 0; known < len(p.Records); {
		added := p.Records[known:]
		known = len(p.Records)
		var failed error
		err := v.forEachPerson(func(_ *crm.Entity, r *crm.Record) {
			for _, own := range added {
				same, similar, err := comparePeople(v, v.Schema().Row(own), v.Schema().Row(r))
				if failed = cmp.Or(failed, err); same {
					p.add(r)
				} else if similar && !slices.ContainsFunc(p.PossibleDuplicates, func(d *crm.Record) bool { return d.Ref() == r.Ref() }) {
					p.PossibleDuplicates = append(p.PossibleDuplicates, r)
				}
			}
		})
		if err := cmp.Or(err, failed); err != nil {
			return err
		}
	}
	p.PossibleDuplicates = slices.DeleteFunc(p.PossibleDuplicates, func(r *crm.Record) bool { return p.has(r.Ref()) || r.Erased() })
	return nil
}

// comparePeople reports whether two contacts or leads are certainly, or possibly, the same person.
func comparePeople(v Records, a, b crm.Row) (same, similar bool, err error) {
	if v.link(a, field.ConvertedContact) == b.Record.Ref() || v.link(b, field.ConvertedContact) == a.Record.Ref() {
		return true, true, nil
	}
	name := dedupe.NameOf(a.Entity, a.Record)
	sameName := name != "" && name == dedupe.NameOf(b.Entity, b.Record)
	sameEmail, samePersonalEmail := false, false
	for _, address := range a.Emails() {
		email := dedupe.NormalizeEmail(address)
		if email != "" && slices.ContainsFunc(b.Emails(), func(s string) bool { return dedupe.NormalizeEmail(s) == email }) {
			sameEmail, samePersonalEmail = true, samePersonalEmail || dedupe.EmailContainsName(email, name)
		}
	}
	if a.Entity != b.Entity {
		// A migrated lead can have a copy of the name of its contact.
		isLinked := v.link(a, "primary_contact") == b.Record.Ref() || v.link(b, "primary_contact") == a.Record.Ref()
		return sameName && (isLinked || samePersonalEmail), sameName || sameEmail, nil
	}
	similarity := dedupe.Compare(a.Entity, a.Record, b.Record)
	if e := v.Schema().Entity("dismissed_duplicate"); similarity.Certain && e != nil {
		dismissal, err := v.Record(e.ID, dedupe.DismissalID(a.Record.ID, b.Record.ID))
		return dismissal == nil || dismissal.Deleted, true, err
	}
	similarName := slices.Contains(similarity.Reasons, "similar name") // colleagues have much else in common
	return false, sameName || sameEmail || similarity.Score >= dedupe.MinLikelyScore && similarName, nil
}

// addPersonalAccounts adds the accounts that have or had the person's name, and no other contact.
func (p *Person) addPersonalAccounts(v Records) error {
	contacts := v.Schema().Entity("contact")
	for _, r := range p.Records {
		accounts, err := personalAccountsOf(v, v.Schema().Row(r))
		if err != nil {
			return err
		}
		for _, account := range accounts {
			isOnlyContact := true
			for other, err := range v.linking(contacts, contacts.Field(field.Account), account.ID) {
				if err != nil {
					return err
				}
				isOnlyContact = isOnlyContact && p.has(other.Ref())
			}
			if isOnlyContact {
				p.add(account)
			}
		}
	}
	return nil
}

// personalAccountsOf returns the personal accounts of a contact and of those merged into it. An account that the contact
// has left counts only if it still has their name and one of their documents, because it may be a namesake's.
func personalAccountsOf(v Records, contact crm.Row) (accounts []*crm.Record, _ error) {
	merged, mergedErr := v.mergedInto(contact.Record)
	history, historyErr := v.History(contact.Record)
	if err := cmp.Or(mergedErr, historyErr); err != nil {
		return nil, err
	}
	for i, state := range slices.Concat([]*crm.Record{contact.Record}, merged, history) {
		row := contact.Entity.Row(state)
		account, err := v.load(v.link(row, field.Account))
		if err != nil {
			return nil, err
		}
		if account.Record == nil || account.Record.Merged() {
			continue
		}
		isOwn := derive.IsNamedAfter(account, contact)
		if isEarlier := i > len(merged); !isEarlier {
			isOwn = isOwn || derive.IsPersonalAccount(account, row)
		} else if isOwn {
			if isOwn, err = hasDocumentIn(v, contact.Record.ID, account.Record.ID); err != nil {
				return nil, err
			}
		}
		if isOwn {
			accounts = append(accounts, account.Record)
		}
	}
	return accounts, nil
}

// hasDocumentIn reports whether a deal or a sales document of an account names a contact.
func hasDocumentIn(v Records, contact, account crm.RecordID) (bool, error) {
	for _, e := range v.Schema().Entities {
		f := e.Field(field.Contact)
		if f == nil || f.Target != "contact" || !hasAmounts(e) {
			continue
		}
		for r, err := range v.linking(e, f, contact) {
			if err != nil || e.Row(r).Link(field.Account) == account {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// addMerged adds the tombstones of the records that were merged into the person's.
func (p *Person) addMerged(v Records) error {
	for i := 0; i < len(p.Records); i++ { // the body appends to p.Records
		merged, err := v.mergedInto(p.Records[i])
		if err != nil {
			return err
		}
		for _, source := range merged {
			tombstone, err := v.Record(source.Entity, source.ID)
			if err != nil {
				return err
			}
			if tombstone != nil && tombstone.Deleted {
				p.add(tombstone)
			}
		}
	}
	return nil
}
