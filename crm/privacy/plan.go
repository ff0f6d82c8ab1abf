package privacy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Outcome is the effect of an erasure on a record.
type Outcome string

// The outcomes.
const (
	Erased       Outcome = "erased"  // no personal data remains; a record that others link to stays as an empty placeholder
	NameRetained Outcome = "named"   // the name and address are retained because a business document needs them
	Cleaned      Outcome = "cleaned" // the record is retained without the mentions of the person
	Kept         Outcome = "kept"    // the record is retained unchanged
)

// A Step says what an erasure does to one record, and why.
type Step struct {
	Item
	Outcome Outcome
	Reason  string    // why the record is retained
	Until   time.Time // end of the retention period; zero if unknown or indefinite
}

// A Plan describes the erasure of a person.
type Plan struct {
	Person        *Person
	Steps         []Step
	Blockers      []Step    // open cases, open orders and unpaid invoices, which should be completed first
	RetainedUntil time.Time // when the last retention hold expires; zero if there is none
}

// closedStatuses lists, by entity, the statuses that do not block an erasure.
var closedStatuses = map[string][]string{
	"case":    {"closed", "rejected", "duplicate"},
	"invoice": {"draft", "void"},
	"order":   {"draft", "cancelled", "delivered", "invoiced", "shipped"},
}

// blockReason returns why the item is still in progress, or "" if it is not.
func blockReason(i Item) string {
	status := fieldText(i, "status")
	switch {
	case i.Record.Deleted || slices.Contains(closedStatuses[i.Entity.Name], status):
	case i.Entity.Name == "case":
		return "the case is open"
	case i.Entity.Name == "order":
		return "the order is in progress"
	case i.Entity.Name == "invoice" && fieldText(i, "payment_status") != "settled":
		return "the invoice is not paid"
	}
	return ""
}

// PlanErasure determines the outcome for each record if the person is erased at now. keepRules are the
// rules that retain business documents; see [KeepRules].
func PlanErasure(p *Person, keepRules []Rule, now time.Time) (*Plan, error) {
	plan := &Plan{Person: p}
	retained := map[crm.RecordRef]bool{} // retained documents, whose child records are retained too
	for _, i := range p.Items {
		s := Step{Item: i, Outcome: Erased}
		if !i.Record.Deleted && (i.Relation == Document || i.Relation == Mention) { // nothing in the recycle bin needs to be retained
			s.Outcome, s.Reason = Cleaned, "business record, with mentions of the person removed"
			if len(i.Mentions) == 0 && i.Relation == Document {
				s.Reason = "business record that does not mention the person"
			}
		}
		if i.Relation == Mention && i.Entity.Name == "mass_update" { // its filter is immutable, so it cannot be cleaned
			s = Step{Item: i, Outcome: Erased}
		}
		for _, rule := range keepRules {
			ok, err := rule.protects(p.view, i.Record, now)
			if err != nil {
				return nil, err
			}
			if until, reason := rule.hold(i.Record, now); ok && until.After(s.Until) {
				s.Outcome, s.Reason, s.Until = Kept, reason, until
				retained[i.Record.Ref()] = true
				if until.After(plan.RetainedUntil) {
					plan.RetainedUntil = until
				}
			}
		}
		if f := i.Entity.Field(i.Entity.Parent); i.Entity.Owned && f != nil && retained[p.Schema.Entity(f.Target).Ref(i.Record.Value(f.ID).Link())] {
			s.Outcome, s.Reason = Kept, "part of a retained document"
		}
		if s.Outcome == Cleaned && s.Relation == Document && p.isCustomerOf(i) {
			s.Mentions = append(slices.Clone(s.Mentions), encryptedFields(i)...)
		}
		if reason := blockReason(i); reason != "" {
			plan.Blockers = append(plan.Blockers, Step{Item: i, Outcome: Kept, Reason: reason})
		}
		plan.Steps = append(plan.Steps, s)
	}
	for i := range plan.Steps {
		if s := &plan.Steps[i]; s.Relation == Self && !plan.RetainedUntil.IsZero() && !s.Record.Deleted {
			s.Outcome, s.Reason, s.Until = NameRetained, "retained documents require the name and address", plan.RetainedUntil
		}
	}
	return plan, nil
}

// isCustomerOf reports whether the document's customer is the person rather than their employer.
func (p *Person) isCustomerOf(i Item) bool {
	for range len(p.Items) {
		parentField := i.Entity.Field("account")
		hasAccount := parentField != nil
		if !hasAccount {
			parentField = i.Entity.Field(i.Entity.Parent)
		}
		if parentField == nil || i.Record.Value(parentField.ID).IsNull() {
			return true
		}
		index := slices.IndexFunc(p.Items, func(x Item) bool {
			return x.Entity.Name == parentField.Target && x.Record.ID == i.Record.Value(parentField.ID).Link()
		})
		if index < 0 || hasAccount {
			return index >= 0 && p.Items[index].Relation == Self
		}
		i = p.Items[index]
	}
	return false
}

// encryptedFields returns the record's non-empty encrypted fields. Their values cannot be searched for
// mentions, so all of them are cleared in the person's own documents.
func encryptedFields(i Item) (out []*crm.Field) {
	for _, f := range i.Entity.Fields {
		if f.Kind == crm.Encrypted && !i.Record.Value(f.ID).IsNull() {
			out = append(out, f)
		}
	}
	return out
}

// A Held describes one record that an erasure retains.
type Held struct {
	Record string `json:"record"` // entity:id
	Reason string `json:"reason"`
	Until  string `json:"until,omitempty"` // YYYY-MM-DD
}

// RetainedRecords returns the retained records that an erasure lists.
func RetainedRecords(erasure *crm.Record) (out []Held, err error) {
	text := erasure.Value(crm.ErasureHolds).Str()
	if text == "" {
		return nil, nil
	}
	return out, json.Unmarshal([]byte(text), &out)
}

// Limits for one erasure edit, well below the size limits of a mutation.
const (
	maxBatchSteps     = 250
	maxBatchBytes     = 24 << 10
	maxListedRetained = 200 // how many retained records an erasure lists at most
)

// Requests returns the edits that erase the person, in batches. If a batch removes mentions from other
// people's records, it starts with an edit by the actor "cluster" that does so. Every batch ends with an
// edit that creates an erasure record, whose ID comes from newID. version returns a record's current
// version on this node.
func (p *Plan) Requests(actor, reason string, now time.Time, version func(*crm.Record) crm.Version, newID func() crm.RecordID) ([]crm.Request, error) {
	var out []crm.Request
	batch := erasureBatch{plan: p, actor: actor, reason: reason, now: now}
	for _, s := range p.Steps {
		if s.Outcome == Kept {
			continue
		}
		var op *crm.Op
		if s.Outcome == Cleaned && len(s.Mentions) > 0 {
			var err error
			if op, err = p.redactOp(s, version(s.Record)); err != nil {
				return nil, err
			}
		}
		if batch.full(op) {
			out = append(out, batch.flush(newID())...)
		}
		batch.add(s, op)
	}
	return append(out, batch.flush(newID())...), nil
}

// redactOp returns the op that removes mentions of the person from someone else's record.
func (p *Plan) redactOp(s Step, version crm.Version) (*crm.Op, error) {
	op := &crm.Op{Kind: crm.OpPatch, Entity: s.Entity.ID, Record: s.Record.ID, BaseVersion: version}
	for _, f := range s.Mentions {
		v := p.Person.identifiers.redact(s.Record.Value(f.ID))
		if f.Kind == crm.Encrypted {
			v = crm.Value{}
		}
		if isSnapshot(f) {
			v = p.Person.redactedSnapshot(s.Item)
		} else if f.Immutable || f.ReadOnly {
			continue // the preview reports these fields
		}
		if v.IsNull() && f.Required {
			return nil, &crm.Error{Code: crm.CodeRequired, Op: "erase", Item: crm.SubjectRef(s.Entity, s.Record.ID),
				Message: fmt.Sprintf("the required field %s mentions the person and cannot be cleared; change its value and erase again", f.Label)}
		}
		op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
	}
	if s.Entity.IsPerson() && s.Entity.CheckPerson(s.Record.WithMutation(&crm.Mutation{Ops: []crm.Op{*op}}).Value) != nil {
		// The record had only the erased email address, and needs a name instead.
		op.Cells = append(op.Cells, crm.Input{Field: s.Entity.Field("last_name").ID, Value: crm.TextValue(crm.ErasedText)})
		slices.SortFunc(op.Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	}
	return op, nil
}

// An erasureBatch collects the steps that fit in one erasure.
type erasureBatch struct {
	plan             *Plan
	actor, reason    string
	now              time.Time
	ops              []crm.Op
	bytes, steps     int
	recordsByOutcome [3][]string // record references for the outcomes Erased, NameRetained and Cleaned, in that order
	retainedListed   bool        // only the first erasure lists the retained records
}

func sizeOf(op *crm.Op) (n int) {
	if op != nil {
		for _, c := range op.Cells {
			n += len(c.Value.String()) + 8
		}
	}
	return n
}

func (x *erasureBatch) full(op *crm.Op) bool {
	return x.steps > 0 && (x.steps == maxBatchSteps || x.bytes+sizeOf(op) > maxBatchBytes)
}

func (x *erasureBatch) add(s Step, op *crm.Op) {
	index := map[Outcome]int{Erased: 0, NameRetained: 1, Cleaned: 2}[s.Outcome]
	x.recordsByOutcome[index] = append(x.recordsByOutcome[index], crm.SubjectRef(s.Entity, s.Record.ID))
	if x.steps++; op != nil && len(op.Cells) > 0 {
		x.ops, x.bytes = append(x.ops, *op), x.bytes+sizeOf(op)
	}
}

// flush returns the edits collected so far and starts a new batch.
func (x *erasureBatch) flush(id crm.RecordID) (out []crm.Request) {
	if len(x.ops) > 0 {
		out = append(out, crm.Request{Actor: "cluster", Intent: "person.clean", Ops: x.ops})
	}
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityErasure, Record: id}
	put := func(f crm.FieldID, v crm.Value) {
		if !v.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
		}
	}
	put(crm.ErasureRecords, crm.ChoicesValue(x.recordsByOutcome[0]...))
	put(crm.ErasureReason, crm.TextValue(x.reason))
	put(crm.ErasureRequestedAt, crm.InstantValue(x.now))
	if !x.retainedListed {
		put(crm.ErasureHolds, x.plan.encodeRetained())
	}
	put(crm.ErasureNameRetained, crm.ChoicesValue(x.recordsByOutcome[1]...))
	put(crm.ErasureHistoryOnly, crm.ChoicesValue(x.recordsByOutcome[2]...))
	if len(x.recordsByOutcome[1]) > 0 && !x.plan.RetainedUntil.IsZero() {
		put(crm.ErasureDue, crm.DateValue(x.plan.RetainedUntil))
	}
	out = append(out, crm.Request{Actor: x.actor, Intent: "person.erase", Ops: []crm.Op{op}})
	*x = erasureBatch{plan: x.plan, actor: x.actor, reason: x.reason, now: x.now, retainedListed: true}
	return out
}

// encodeRetained encodes the list of retained records, without any personal data.
func (p *Plan) encodeRetained() crm.Value {
	var out []Held
	for _, s := range p.Steps {
		if s.Until.IsZero() || len(out) == maxListedRetained {
			continue
		}
		out = append(out, Held{crm.SubjectRef(s.Entity, s.Record.ID), s.Reason, s.Until.Format(time.DateOnly)})
	}
	if out == nil {
		return crm.Value{}
	}
	b, err := json.Marshal(out)
	if err != nil {
		panic("privacy: encode retained records: " + err.Error())
	}
	return crm.TextValue(string(b))
}

// hasLaterErasure reports whether an erasure after the given one also covers the record.
func hasLaterErasure(v crm.View, e *crm.Entity, erasure *crm.Record, subjectRef string) (bool, error) {
	for _, f := range []crm.FieldID{crm.ErasureRecords, crm.ErasureNameRetained} {
		for other, err := range v.Having(e, e.FieldByID(f), crm.ChoicesValue(subjectRef)) {
			if err != nil || other.Cell(crm.FieldCreatedAt).Stamp.Rev > erasure.Cell(crm.FieldCreatedAt).Stamp.Rev {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// EraseExpired returns the edits that finish erasing the people whose names were retained for business
// documents, once the retention periods of those documents have ended.
func EraseExpired(v Records, keepRules []Rule, now time.Time, version func(*crm.Record) crm.Version, newID func() crm.RecordID) ([]crm.Request, error) {
	e := v.Schema().EntityByID(crm.EntityErasure)
	var out []crm.Request
	for erasure, err := range v.Scan(e) {
		if err != nil {
			return nil, err
		}
		if due := erasure.Value(crm.ErasureDue); due.IsNull() || due.Time().After(now) {
			continue
		}
		var subjects []*crm.Record
		for _, subjectRef := range erasure.Value(crm.ErasureNameRetained).Set() {
			entity, id, err := v.Schema().ParseSubject(subjectRef)
			if err != nil {
				continue // the entity is no longer in use
			}
			r, err := v.Record(entity.ID, id)
			if err != nil {
				return nil, err
			}
			superseded, err := hasLaterErasure(v, e, erasure, subjectRef)
			if err != nil {
				return nil, err
			}
			if r != nil && !r.Deleted && !superseded {
				subjects = append(subjects, r)
			}
		}
		if len(subjects) == 0 {
			continue
		}
		p, err := CollectPersonData(v, subjects...)
		if err != nil {
			return nil, err
		}
		plan, err := PlanErasure(p, keepRules, now)
		if err != nil {
			return nil, err
		}
		edits, err := plan.Requests("cluster", "the retention hold of erasure "+erasure.ID.String()+" has expired", now, version, newID)
		if err != nil {
			return nil, err
		}
		out = append(out, edits...)
	}
	return out, nil
}
