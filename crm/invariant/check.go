package invariant

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// maxListed limits the related records and the remedies of one review item.
const maxListed = 50

// Check enforces the invariants on a mutation. Call it after computing the derived values. It aborts a
// change to an issued document with [decide.Draft.Hold], reports each new or worsened violation with
// [decide.Draft.Collide], and closes the collisions that the mutation repairs. It reads
// nothing unless the mutation changes a sales document, or deletes or restores an account.
func Check(d *decide.Draft) error {
	c := &checker{Draft: d, before: newState(d.Before()), after: newState(d)}
	err := c.run()
	return cmp.Or(c.before.err, c.after.err, err)
}

// A checker checks one mutation.
type checker struct {
	*decide.Draft
	before, after *state
	subjects      []*subject // in order of discovery
	subjectsByRef map[crm.RecordRef]*subject
}

// A subject is a record whose invariants must be checked: an account, order, invoice or credit note that the
// mutation affects.
type subject struct {
	record
	causes []string // entities of the changed records that affect it
}

// inputs lists, by entity, the fields that the invariants read, and the links to follow to find the subjects.
var inputs = map[string]struct{ fields, links []string }{
	"account":           {},
	"order":             {fields: slices.Concat([]string{field.Status}, orderPriceFields)},
	"order_line":        {slices.Concat([]string{field.Quantity, field.Shipped, field.Invoiced}, linePriceFields), orders},
	"shipment":          {[]string{field.Status}, orders},
	"shipment_line":     {[]string{field.Quantity, field.Product}, []string{field.Shipment, field.OrderLine}},
	"return_order":      {[]string{field.Status}, orders},
	"return_order_line": {[]string{field.Quantity, field.Product}, []string{field.ReturnOrder}},
	"invoice":           {[]string{field.Status, field.Total, field.Credited}, orders},
	"invoice_line":      {[]string{field.Quantity}, []string{field.Invoice, field.OrderLine}},
	"credit_note":       {[]string{field.Status, field.Total}, invoices},
	"credit_note_line":  {nil, []string{field.CreditNote}},
	"payment":           {[]string{field.Amount, field.Reference, field.PaymentDate}, invoices},
}

func (c *checker) run() error {
	for old, changed := range c.Changes() {
		e := c.Schema().EntityByID(changed.Entity)
		if _, isDocument := inputs[e.Name]; !isDocument {
			continue
		}
		was, now := record{Row: e.Row(old)}, record{Row: e.Row(changed)}
		if err := c.checkIssued(was, now); err != nil {
			return err
		}
		c.addSubjects(was, now)
	}
	for _, s := range c.subjects {
		if err := c.checkSubject(s); err != nil {
			return err
		}
	}
	return nil
}

// addSubjects adds the subjects that the change of one record can affect.
func (c *checker) addSubjects(was, now record) {
	name := now.Entity.Name
	differs := func(fieldName string) bool { return !was.Value(fieldName).Equal(now.Value(fieldName)) }
	switch in := inputs[name]; {
	case !was.Exists() && (name == "account" || name == "order" || name == "order_line"):
		return // a new record has no shipments or invoices; skipping it keeps imports fast
	case name == "order" && c.edits(was, now, field.Account): // not in inputs, so that account merges skip orders
	case was.live() == now.live() && !slices.ContainsFunc(in.fields, differs) && !slices.ContainsFunc(in.links, differs):
		return
	}
	c.addSubject(now, name)
	c.followLinks(now, name)
	c.followLinks(was, name)
	c.addAccountOf(now)
	c.addAccountOf(was)
	if name == "invoice" && was.Exists() && differs(field.Status) { // its lines may belong to several orders
		for _, line := range c.after.lines(now) {
			c.followLinks(line, name)
		}
	}
}

// followLinks adds the nearest subject along each link of r.
func (c *checker) followLinks(r record, cause string) {
	if !r.Exists() {
		return
	}
	for _, link := range inputs[r.Entity.Name].links {
		if target := c.after.linked(r, link); target.Exists() && !c.addSubject(target, cause) {
			c.followLinks(target, cause)
		}
	}
}

// addSubject adds r if its entity has invariants, and reports whether the entity has any.
func (c *checker) addSubject(r record, cause string) bool {
	if r.Entity.Name != "account" && r.Entity.Name != "order" && !slices.Contains(billingDocuments, r.Entity.Name) {
		return false
	}
	s := c.subjectsByRef[r.Record.Ref()]
	if s == nil {
		if c.subjectsByRef == nil {
			c.subjectsByRef = map[crm.RecordRef]*subject{}
		}
		s = &subject{record: r}
		c.subjects, c.subjectsByRef[r.Record.Ref()] = append(c.subjects, s), s
	}
	if !slices.Contains(s.causes, cause) {
		s.causes = append(s.causes, cause)
	}
	return true
}

func (c *checker) checkSubject(s *subject) error {
	was := c.before.get(s.Entity, s.Record.ID)
	var reported []string
	for i := range table {
		inv := &table[i]
		if inv.onlyAfter != nil && !slices.ContainsFunc(s.causes, func(cause string) bool { return slices.Contains(inv.onlyAfter, cause) }) {
			continue
		}
		before, after := inv.breaches(c.before, was), inv.breaches(c.after, s.record)
		worse, unchanged := compare(before, after)
		// closeRepaired cannot tell two copies of a disk apart, so each of their breaches gets its own item.
		covered := c.Mutation().Gap.IsEmpty() &&
			slices.ContainsFunc(inv.coveredBy, func(name string) bool { return slices.Contains(reported, name) })
		worse = slices.DeleteFunc(worse, func(b breach) bool {
			return covered || inv.byEdits && !c.isCollision(b) || b.undoable && c.Mutation().Intent == crm.IntentImportUndo
		})
		if improved, _ := compare(after, before); len(worse) == 0 && len(improved) == 0 {
			continue
		}
		if err := c.report(inv, s.record, worse, unchanged); err != nil {
			return err
		}
		if len(worse) > 0 {
			reported = append(reported, inv.name)
		}
	}
	return nil
}

// compare splits the breaches in later into those that are new or have a larger excess than in earlier, and the
// rest.
func compare(earlier, later []breach) (worse, rest []breach) {
	type key struct {
		ref    crm.RecordRef
		detail string
	}
	known := make(map[key]*big.Rat, len(earlier))
	for _, b := range earlier {
		known[key{b.record.Record.Ref(), b.detail}] = b.excess
	}
	for _, b := range later {
		if old, ok := known[key{b.record.Record.Ref(), b.detail}]; !ok || old != nil && b.excess.Cmp(old) > 0 {
			worse = append(worse, b)
		} else {
			rest = append(rest, b)
		}
	}
	return worse, rest
}

// isCollision reports whether a breach results from a forbidden edit in this mutation, or from concurrent
// edits. A record that an import creates is exempt from the check for forbidden edits.
func (c *checker) isCollision(b breach) bool {
	if slices.ContainsFunc(b.forbidden, c.IsOwn) && !(isImport(c.Draft) && c.createdNow(b.record)) {
		return true
	}
	unseen := func(s crm.Stamp) bool { return !c.Saw(s) }
	concurrent := func(own, other []crm.Stamp) bool {
		return slices.ContainsFunc(own, c.IsOwn) && slices.ContainsFunc(other, unseen)
	}
	return concurrent(b.sides[0], b.sides[1]) || concurrent(b.sides[1], b.sides[0])
}

func (c *checker) createdNow(r record) bool {
	was := c.before.get(r.Entity, r.Record.ID)
	return !was.Exists() || was.Record.ImportUndone()
}

// report reports the breaches that the mutation made worse, and updates or closes the open review item, if
// there is one. A breach in others stays in the item only if the item already lists its record.
func (c *checker) report(inv *invariant, subject record, worse, others []breach) error {
	item, err := c.OpenCollision(inv.name, subject.Record.Ref())
	if err != nil {
		return err
	}
	remaining := listedBy(item, subject, others)
	switch {
	case len(worse) > 0:
		collision := inv.collision(subject, append(worse, remaining...))
		if labels := c.unseenLabels(worse[0]); labels != nil {
			collision.Message += ". Changed: " + strings.Join(labels, ", ")
		}
		return c.Collide(collision)
	case len(remaining) > 0:
		c.UpdateCollision(item, inv.collision(subject, remaining))
	case item != nil:
		return c.closeRepaired(item, inv, subject)
	}
	return nil
}

// unseenLabels returns the distinct labels of the edits that the mutation's author had not seen.
func (c *checker) unseenLabels(b breach) (out []string) {
	for i, label := range b.labels {
		if s := b.sides[1][i]; !s.Derived() && !c.Saw(s) && !slices.Contains(out, label) {
			out = append(out, label)
		}
	}
	return out
}

// closeRepaired closes the review item of a repaired invariant. If the item also stood for a breach of a covered
// invariant that remains, it stays open and describes that breach instead. Whether the edits were concurrent is no
// longer known, so it is enough that they come from two nodes.
func (c *checker) closeRepaired(item *crm.Record, repaired *invariant, subject record) error {
	for i := range table {
		inv := &table[i]
		if !slices.Contains(inv.coveredBy, repaired.name) {
			continue
		}
		remaining := slices.DeleteFunc(listedBy(item, subject, inv.breaches(c.after, subject)), func(b breach) bool { return !b.fromTwoNodes() })
		if len(remaining) == 0 {
			continue
		}
		switch own, err := c.OpenCollision(inv.name, subject.Record.Ref()); {
		case err != nil:
			return err
		case own == nil:
			c.UpdateCollision(item, inv.collision(subject, remaining))
			return nil
		}
	}
	c.CloseCollision(item)
	return nil
}

// listedBy returns the breaches whose record is the subject of the review item or is related to it. The item may
// be nil.
func listedBy(item *crm.Record, subject record, breaches []breach) []breach {
	return slices.DeleteFunc(breaches, func(b breach) bool {
		return item == nil || b.record.Record.Ref() != subject.Record.Ref() &&
			!slices.Contains(item.Value(crm.ReviewRelated).Set(), b.record.Subject())
	})
}

// collision builds the collision to report for the breaches of one subject.
func (inv *invariant) collision(subject record, breaches []breach) decide.Collision {
	out := decide.Collision{Invariant: inv.name, Subject: subject.Record, Message: fmt.Sprintf(inv.message, subject.name())}
	out.Refusal = fmt.Sprintf(cmp.Or(inv.refusal, inv.message), subject.name())
	for _, b := range breaches {
		for _, r := range slices.Concat([]record{b.record}, b.others) {
			isSame := func(o *crm.Record) bool { return o.Ref() == r.Record.Ref() }
			if len(out.Related) < maxListed && r.Record.Ref() != subject.Record.Ref() && !slices.ContainsFunc(out.Related, isSame) {
				out.Related = append(out.Related, r.Record)
			}
		}
		for _, remedy := range b.remedies {
			isSame := func(o decide.Remedy) bool { return o.Action == remedy.Action && o.Record.Ref() == remedy.Record.Ref() }
			if len(out.Remedies) < maxListed && !slices.ContainsFunc(out.Remedies, isSame) {
				out.Remedies = append(out.Remedies, remedy)
			}
		}
	}
	return out
}
