package derive

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// hashedFields are the content of a document and its lines, except for links, which a merge changes, and the number,
// which a branch assigns after it takes the snapshot.
var hashedFields = slices.Concat(documentInputs, lineInputs, strings.Fields(`invoice_date credit_date due_date
	billing_address shipping_address payment_terms purchase_order description reason tax_amount total line_number tax_code`))

// hashContent returns a checksum for each of the hashedFields that has a value in any row. The order of rows does not matter.
func hashContent(rows []crm.Row) map[string]string {
	sums, out := map[string]uint32{}, map[string]string{}
	for _, r := range rows {
		for _, f := range r.Entity.Fields {
			v := r.Record.Value(f.ID)
			if v.IsNull() || !slices.Contains(hashedFields, f.Name) {
				continue
			}
			text := (&crm.Field{Kind: f.Kind, Source: f.Source}).Display(v).String() // a setting may be renamed or deleted
			if v.Kind() == crm.Decimal {
				text = v.Rat().String() + v.Currency()
			}
			hash := sha256.Sum256([]byte(r.Record.ID.String() + text))
			sums[f.Name] += binary.BigEndian.Uint32(hash[:])
		}
	}
	for name, sum := range sums {
		out[name] = strconv.FormatUint(uint64(sum), 36)
	}
	return out
}

// issuesNow reports whether a user is issuing the document now, so that it can still be refused. That is not so in an
// import, or when the masters decide an edit that a branch has acknowledged.
func issuesNow(d *decide.Draft, e entity, was, now *crm.Record) bool {
	return e.Row(now).Text(field.Status) == "issued" && e.Row(was).Text(field.Status) != "issued" &&
		(d.Optimistic() || d.AtMaster()) && !crm.IsImportIntent(d.Mutation().Intent) && reviewedEdit(d) == nil
}

// snapshotIssued stores a snapshot with each document that the mutation issues.
func snapshotIssued(d *decide.Draft) error {
	for was, now := range d.Changes() {
		if step := (issueStep{entityOf(d, now), d}); step.takesSnapshot() && step.becomesFinal(was, now) {
			if err := step.storeSnapshot(was, now); err != nil {
				return err
			}
			if err := step.copyFromSnapshot(now.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyFromSnapshot sets the fields by which reports read an invoice's snapshot.
func (step issueStep) copyFromSnapshot(id crm.RecordID) error {
	r, err := step.d.Record(step.ID, id)
	if r == nil || err != nil {
		return err
	}
	if s, _ := StoredSnapshot(step.Entity, r); s != nil { // storeSnapshot refuses an unreadable one
		step.setIfValid(step.d, r, field.IssuedTerritory, crm.TextValue(s.Territory))
		step.setIfValid(step.d, r, field.IssuedRate, crm.TextValue(s.Rate))
	}
	return nil
}

// An issueStep takes the snapshots of the records of one entity in a draft.
type issueStep struct {
	entity
	d *decide.Draft
}

// storeSnapshot prefers the snapshot that a branch took, which is in the edit or in the review item that the edit applies.
// It refuses to issue a draft that differs from the branch's, unless package invariant reports that as a collision.
func (step issueStep) storeSnapshot(was, now *crm.Record) error {
	printed, err := StoredSnapshot(step.Entity, now)
	if err != nil {
		return reject(step.d, step.entity, now, err)
	}
	f := step.Field(field.Snapshot)
	supplied := printed != nil && step.d.SetByOp(now, f)
	if !supplied {
		printed = reviewedSnapshot(step.d, now)
	} else if was == nil || step.d.AtMaster() || step.d.Optimistic() { // only the masters compare, and only a branch's draft
		return nil
	}
	current, _, err := takeSnapshot(step.d.Before(), step.d, now, Seller{step.d.Mutation().Actor, step.d.Site()})
	if err != nil {
		return err
	}
	if printed == nil || printed.Texts == nil || printed.Addresses == nil {
		step.d.Set(now, f.ID, current.Value())
		return nil
	}
	changed, err := printed.differences(step.d, current)
	if err != nil || supplied && len(changed) == 0 {
		return err
	}
	if was != nil {
		if err := step.checkDifferences(now, changed); err != nil {
			return err
		}
	}
	printed.update(step.Row(now), current, changed)
	step.d.Set(now, f.ID, printed.Value())
	return nil
}

// reviewedSnapshot returns the snapshot that a branch took of doc, if the mutation applies that branch's edit from the review
// queue. Otherwise it returns nil.
func reviewedSnapshot(d *decide.Draft, doc *crm.Record) *Snapshot {
	return HeldSnapshot(reviewedEdit(d), doc.ID)
}

// HeldSnapshot returns the snapshot of a document that the edit in a review item issues, or nil. item may be nil.
func HeldSnapshot(item *crm.Record, doc crm.RecordID) *Snapshot {
	texts, s := map[string]string{}, new(Snapshot)
	if item == nil || json.Unmarshal([]byte(item.Value(crm.ReviewInternal).Str()), &texts) != nil ||
		json.Unmarshal([]byte(texts[doc.String()+"/snapshot"]), s) != nil { // the item has none for doc
		return nil
	}
	return s
}

// reviewedEdit returns the review item of the rejected or parked edit that the mutation applies, or nil.
func reviewedEdit(d *decide.Draft) *crm.Record {
	for item := range d.Changes() {
		if item != nil && item.Entity == crm.EntityReview && slices.Contains([]string{"rejected", "parked"}, item.Value(crm.ReviewKind).Str()) {
			return item
		}
	}
	return nil
}

// differences returns the keys of Content and Basis that have another value in current. A merge does not count.
func (s *Snapshot) differences(d *decide.Draft, current *Snapshot) ([]string, error) {
	keys := differingKeys(s.Content, current.Content)
	for _, key := range differingKeys(s.Basis, current.Basis) {
		target := d.Schema().Entity(keyHead(key))
		if id, err := crm.ParseRecordID(s.Basis[key]); err == nil && target != nil {
			survivor, err := crm.Survivor(d.Record, target.ID, id)
			if err != nil {
				return nil, err
			}
			if survivor != nil && survivor.ID.String() == current.Basis[key] {
				continue
			}
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func differingKeys(a, b map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return a[key] == b[key] })
}

// keyHead returns the part of a snapshot's key before the first dot.
func keyHead(key string) string {
	head, _, _ := strings.Cut(key, ".")
	return head
}

// checkDifferences refuses the mutation unless concurrent edits explain all the keys from Snapshot.differences.
func (step issueStep) checkDifferences(doc *crm.Record, keys []string) error {
	explained, err := step.changedElsewhere(doc)
	if err != nil || !slices.ContainsFunc(keys, func(key string) bool { return !explained[keyHead(key)] }) {
		return err
	}
	var labels []string
	for _, key := range keys {
		f := step.Field(keyHead(key))
		if line := step.entityNamed(step.d, step.Name+lineSuffix); f == nil && line.isLine() {
			f = line.Field(keyHead(key))
		}
		if f != nil && !slices.Contains(labels, f.Label) {
			labels = append(labels, f.Label)
		}
	}
	const format = "%s differs from the copy that the branch issued (%s); apply the earlier review items for it or correct the draft, then apply this item"
	message := fmt.Sprintf(format, cmp.Or(step.TitleOf(doc), step.Label), strings.Join(labels, ", "))
	return step.d.Refuse(&crm.Error{Code: crm.CodeInvariant, Item: step.Name, Message: message})
}

// changedElsewhere returns the names of the fields of a document and its lines that concurrent edits of its content may have
// changed, directly or by derivation.
func (step issueStep) changedElsewhere(doc *crm.Record) (map[string]bool, error) {
	records := []*crm.Record{doc}
	if line := step.entityNamed(step.d, step.Name+lineSuffix); line.isLine() {
		child := crm.Child{Entity: line.Entity, Field: line.Field(line.Parent)}
		for _, lines := range []iter.Seq2[*crm.Record, error]{step.d.Children(child, doc.ID), step.d.Deleted(child, doc.ID)} {
			for l, err := range lines {
				if err != nil {
					return nil, err
				}
				records = append(records, l)
			}
		}
	}
	content, names, edited := slices.Concat(hashedFields, basisFields, []string{field.Product}), map[string]bool{}, false
	for _, r := range records {
		for _, c := range r.Cells {
			stamp := c.Stamp
			if r.Deleted {
				stamp = r.Stamp
			}
			if f := entityOf(step.d, r).FieldByID(c.Field); f != nil && slices.Contains(content, f.Name) && !step.d.Saw(stamp) {
				names[f.Name], edited = true, edited || !stamp.Derived()
			}
		}
	}
	if !edited {
		return nil, nil
	}
	names[field.Product] = names[field.Product] || names[field.Description] // a description is printed instead of the product
	return names, nil
}

// update takes from current only what depends on the keys from Snapshot.differences.
func (s *Snapshot) update(doc crm.Row, current *Snapshot, keys []string) {
	changed := func(key string) bool { return slices.Contains(keys, key) }
	tax := doc.Entity.Name + ".tax_amount"
	staleTax := changed(field.Currency) || changed(field.InvoiceDate)
	if staleTax {
		s.Rate = current.Rate
	} else if changed(field.TaxAmount) {
		staleTax = !s.convertTax(doc, s.Rate, currencyOfText(cmp.Or(s.Texts[tax], current.Texts[tax])))
	}
	if changed(field.Account) {
		s.Territory = current.Territory
	}
	stale := func(key string) bool {
		switch source := keyHead(key); {
		case strings.HasPrefix(key, tax):
			return staleTax
		case source == doc.Entity.Name:
			return changed(field.PaymentTerms)
		case source == "tax_rate":
			return s.Texts[key] == ""
		default:
			return changed(key) || changed(source)
		}
	}
	replaceKeys(s.Texts, current.Texts, stale)
	replaceKeys(s.Addresses, current.Addresses, stale)
	if changed(field.Contact) {
		s.Language = current.Language
	}
	s.Basis, s.Content = current.Basis, current.Content
}

func replaceKeys[V any](dst, src map[string]V, matches func(string) bool) {
	maps.DeleteFunc(dst, func(key string, _ V) bool { return matches(key) })
	for key, v := range src {
		if matches(key) {
			dst[key] = v
		}
	}
}
