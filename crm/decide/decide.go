package decide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Env holds the inputs of a decision other than the records and the mutation. Everything in it comes
// from the Raft entry or from decided state, never from a clock.
type Env struct {
	Rev      crm.Rev                    // revision of this decision; Pending at a replica
	HLC      crm.HLC                    // effective time of the Mutation
	Site     string                     // name of the author's site
	Home     crm.TerritoryID            // default territory of the author's site, for new records that belong to no account
	Writable func(crm.TerritoryID) bool // reports whether the author's site holds the territory; nil: every territory is writable
	AtMaster bool                       // whether the edit was made at a master, which may change system records
	Lineage  crm.Lineage                // relates revisions in the mutation's timeline to those of the records
	Business Business                   // required
	Matcher  Matcher                    // nil: no duplicate detection

	// LastNumber returns the last number issued in the masters' series of a field. It is nil unless a master
	// accepted the mutation, because a replica numbers its own documents.
	LastNumber func(*crm.Entity, *crm.Field) (int64, error)
}

// Decide evaluates m against v and returns the outcome and the records to write. It is pure: it uses no
// clock, randomness or map order. A mutation that breaks a rule is rejected entirely. A concurrent edit
// that loses is kept in the review queue. An error always comes from v, never from the mutation.
//
// In essence, it applies each op to its record. The complication is that the author may not have seen the
// current state, which [decider.assign] handles field by field. Invariant: every acknowledged value ends
// up either in a record or in a review item.
func Decide(v crm.View, m *crm.Mutation, env Env) (crm.Decision, error) {
	d := newDecider(v, m, env)
	err := d.checkBounds(m)
	if err == nil {
		err = d.run()
	}
	if rej, ok := asRejection(err); ok {
		if d.autoMerged { // an automatic merge must not fail the edit, so retry without it
			env.Matcher = suggestOnly{env.Matcher}
			return Decide(v, m, env)
		}
		return d.rejectedDecision(rej)
	}
	if err != nil {
		return crm.Decision{}, fmt.Errorf("decide %d/%d: %w", m.Node, m.Seq, err)
	}
	return d.decision(), nil
}

// A decider holds the state of one decision, including the working copies of the records that it changes.
// The methods of the embedded View read the stored records, while the method record checks the working
// copies first.
type decider struct {
	crm.View
	schema   *crm.Schema
	m        *crm.Mutation
	env      Env
	stamp    crm.Stamp
	builtins crm.Builtins

	working        map[crm.RecordRef]*crm.Record
	written        []*crm.Record // the working copies, in order of first write
	originals      []*crm.Record // original state of each record in written, at the same index; nil for a new record
	created        []crm.RecordRef
	touched        []touchedField
	nextSchema     *crm.Schema                               // the schema after the mutation; nil: unchanged
	uniqueKeyCache map[entityField]map[string][]crm.RecordID // see recordsByUniqueKey
	reviews        []*crm.Record                             // review items
	reviewBytes    int                                       // total bytes of their values
	reviewSubjects []*crm.Record                             // the record that each review item is about; nil: none
	redirectMerge  *crm.Record                               // the merge record through which the current op was redirected; nil: not redirected
	unseenMerges   []*crm.Record                             // for the current op; see unseenMerges
	autoMerged     bool                                      // whether matchDuplicates has merged a new record
	numbers        map[string]int64                          // see Decision.Numbers
	violation      *crm.Error                                // see Decision.Violation
	sourceTimes    map[crm.RecordRef]crm.Value               // see assignSourceTime
	outcome        crm.Outcome
	settingChanges []SettingChange
}

func newDecider(v crm.View, m *crm.Mutation, env Env) *decider {
	m = withTruncatedNames(m)
	return &decider{View: &cachingView{View: v}, schema: v.Schema(), m: m, env: env, working: map[crm.RecordRef]*crm.Record{},
		builtins: env.Business.Builtins(),
		stamp:    crm.Stamp{Rev: env.Rev, HLC: env.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}}
}

// Schema returns the schema as it was when the decision began.
func (d *decider) Schema() *crm.Schema { return d.schema }

// A touchedField is a field that an op set. It is checked after all ops are applied.
type touchedField struct {
	record     crm.RecordRef
	field      *crm.Field
	liveTarget crm.RecordID // the link's target, if already known to be live
}

// touch schedules the checks of a field, if it has any.
func (d *decider) touch(r *crm.Record, f *crm.Field) {
	if f.Required || f.Unique || f.Kind == crm.Link || d.identifiesPerson(r, f) {
		d.touched = append(d.touched, touchedField{record: r.Ref(), field: f})
	}
}

// A rejection aborts the decision: no part of the mutation is applied.
type rejection struct {
	reason    crm.Error
	dependsOn crm.RecordID // review item of the earlier rejection that caused this one
	held      bool         // the mutation changes an issued document, and is parked for review
	parked    bool         // see Draft.Park
	remedies  []Remedy     // what the review item of a held mutation offers

	rule         *crm.Rule   // the violated rule; nil: none
	authorSchema crm.Rev     // version of the schema that the author's node had
	record       *crm.Record // the record that violates the rule
}

func (r *rejection) Error() string { return r.reason.Error() }

func asRejection(err error) (*rejection, bool) {
	r, ok := err.(*rejection)
	return r, ok
}

func reject(code crm.Code, item, format string, args ...any) error {
	return &rejection{reason: crm.Error{Code: code, Item: item, Message: fmt.Sprintf(format, args...)}}
}

func (d *decider) run() error {
	if len(d.m.Ops) == 0 {
		return reject(crm.CodeInvalid, "ops", "the mutation changes nothing")
	}
	if d.m.Intent == crm.IntentRedact && byCluster(d) {
		return redact(d)
	}
	if err := checkOpIDs(d.m.Ops); err != nil {
		return err
	}
	if repeated, err := repeatsResolution(d); repeated || err != nil {
		return err
	}
	for _, g := range d.m.Guards {
		if err := d.checkGuard(g); err != nil {
			return err
		}
	}
	if d.m.Intent == crm.IntentLoad {
		return load(d)
	}
	for i := range d.m.Ops {
		op, err := withoutRepeatedUndo(d, &d.m.Ops[i])
		if op != nil {
			if err = d.applyOp(i, op); err == nil {
				err = logUndo(d, op)
			}
		}
		if err != nil {
			return err
		}
	}
	if err := checkLinkTerritories(d); err != nil {
		return err
	}
	if err := d.matchDuplicates(); err != nil {
		return err
	}
	if err := d.redirectTouchedLinks(); err != nil {
		return err
	}
	if err := d.checkScopes(); err != nil {
		return err
	}
	if err := applyRevocations(d); err != nil {
		return err
	}
	if err := d.env.Business.Derive(&Draft{d}); err != nil {
		return err
	}
	if err := updateSettings(d); err != nil {
		return err
	}
	if err := checkChildIDs(d); err != nil {
		return err
	}
	for _, t := range d.touched {
		if err := d.checkField(t); err != nil {
			return err
		}
	}
	grantBreakGlass(d)
	if err := d.checkSchema(); err != nil {
		return err
	}
	if err := d.env.Business.Validate(&Draft{d}); err != nil {
		return err
	}
	if err := checkStructure(d); err != nil {
		return err
	}
	if err := closeRepaired(d); err != nil {
		return err
	}
	if err := d.erase(); err != nil {
		return err
	}
	if err := d.placeCredentials(); err != nil {
		return err
	}
	markImport(d)
	return d.checkSizes()
}

func (d *decider) decision() crm.Decision {
	dec := crm.Decision{Outcome: d.outcome, Numbers: d.numbers, Violation: d.violation}
	d.placeReviews()
	dec.Writes = append(d.written, d.reviews...)
	dec.Outcome.Node, dec.Outcome.Seq, dec.Outcome.Rev = d.m.Node, d.m.Seq, d.env.Rev
	dec.Outcome.Kind = max(dec.Outcome.Kind, crm.Accepted)
	return dec
}

// needsReviewItem reports whether a rejected edit must be kept. At a master, the caller gets the error, which is
// enough for an edit that holds no user's work.
func (d *decider) needsReviewItem(rej *rejection) bool {
	leaseLost := rej.reason.Code == crm.CodeGuard && len(d.m.Guards) > 0 && d.m.Guards[0].Entity.Properties().Leased
	callerHasData := strings.HasPrefix(d.m.Intent, crm.IntentInboundPrefix) || d.m.Intent == crm.IntentLoad
	exempt := len(d.m.Ops) > 0 && d.m.Ops[0].Entity.Properties().NoReviewItem
	return !d.env.AtMaster || !leaseLost && !callerHasData && !exempt
}

func (d *decider) rejectedDecision(rej *rejection) (crm.Decision, error) {
	if !d.needsReviewItem(rej) {
		return crm.Decision{Outcome: crm.Outcome{
			Node:    d.m.Node,
			Seq:     d.m.Seq,
			Rev:     d.env.Rev,
			Kind:    crm.Rejected,
			Code:    rej.reason.Code,
			Message: rej.Error(),
		}}, nil
	}
	kind, outcome := "rejected", crm.Rejected
	if rej.shouldPark() {
		kind, outcome = "parked", crm.Parked
	}
	item := d.newReview(kind, -1, nil)
	item.Root, item.Territory = crm.RecordID{}, d.env.Home
	d.setField(item, crm.ReviewCode, crm.TextValue(string(rej.reason.Code)))
	ops, hasErased, err := d.withoutErasedValues(d.m.Ops)
	if err != nil {
		return crm.Decision{}, err
	}
	if hasErased {
		rej.reason.Message = erasedMessage
	}
	d.setField(item, crm.ReviewMessage, crm.TextValue(rej.Error()))
	d.setField(item, crm.ReviewOps, d.reviewOpsValue(ops))
	d.setField(item, crm.ReviewInternal, crm.InternalValues(d.Schema(), ops))
	d.setField(item, crm.ReviewDependsOn, crm.LinkValue(rej.dependsOn))
	if len(d.m.Ops) > 0 {
		d.setSubject(item, d.firstOpOn(rej.record))
	}
	if err := placeRejection(d, item, rej); err != nil {
		return crm.Decision{}, err
	}
	writes := []*crm.Record{item}
	if rej.reason.Code == crm.CodeTerritory {
		notice, err := groupTerritoryRejection(d, item)
		if err != nil {
			return crm.Decision{}, err
		}
		if notice != nil {
			writes = append(writes, notice)
		}
	}
	d.setRuleFields(item, rej)
	alertRevokedCredential(d, item, rej)
	if rej.held {
		d.describeCollision(item, Collision{Related: []*crm.Record{rej.record}, Message: rej.reason.Message, Remedies: rej.remedies})
	}
	dec := crm.Decision{Writes: writes, Outcome: crm.Outcome{Node: d.m.Node, Seq: d.m.Seq, Rev: d.env.Rev,
		Kind: outcome, Code: rej.reason.Code, Message: rej.Error()}}
	for _, op := range d.m.Ops {
		if !op.Kind.MayCreate() {
			continue
		}
		r, err := d.Record(op.Entity, op.Record)
		if err != nil {
			return crm.Decision{}, err
		}
		if r == nil {
			dec.Refused = append(dec.Refused, crm.Refusal{Record: op.Ref(), ReviewItem: item.ID})
		}
	}
	return dec, nil
}

// firstOpOn returns the first op on r, or the mutation's first op if there is none.
func (d *decider) firstOpOn(r *crm.Record) *crm.Op {
	i := slices.IndexFunc(d.m.Ops, func(op crm.Op) bool { return r != nil && op.Ref() == r.Ref() })
	return &d.m.Ops[max(i, 0)]
}

// record returns the working copy of a record if there is one, otherwise the stored record. It returns nil
// if neither exists.
func (d *decider) record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := d.working[crm.RecordRef{Entity: e, ID: id}]; r != nil {
		return r, nil
	}
	r, err := d.Record(e, id)
	if r == nil || err != nil {
		return nil, err
	}
	return r, nil
}

// edit returns the working copy of r, creating it if needed, and gives it the mutation's stamp. If a
// working copy exists, it is used even when r is an older state of the record.
func (d *decider) edit(r *crm.Record) *crm.Record {
	if w := d.working[r.Ref()]; w != nil {
		r = w
	} else {
		d.originals = append(d.originals, r)
		r = r.Clone()
		d.working[r.Ref()] = r
		d.written = append(d.written, r)
	}
	r.Stamp, r.Schema = d.stamp, d.Schema().Version
	return r
}

// original returns the stored state of a record that has a working copy, or nil if the record is new.
func (d *decider) original(r *crm.Record) *crm.Record {
	return d.originals[slices.Index(d.written, d.working[r.Ref()])]
}

func (d *decider) applyOp(i int, op *crm.Op) error {
	e := d.Schema().EntityByID(op.Entity)
	if e == nil {
		return reject(crm.CodeUnknownEntity, fmt.Sprint(op.Entity), "no such entity in the schema at this time")
	}
	if err := d.checkSystemRecordOp(e, op); err != nil {
		return err
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	if op.Kind == crm.OpCreate && r.ImportUndone() && d.working[r.Ref()] == nil {
		r = nil
	}
	if err := d.checkScope(e, r); err != nil {
		return err
	}
	if d.unseenMerges, err = unseenMerges(d, r, op); err != nil {
		return err
	}
	if d.isReencryption() {
		return d.reencrypt(e, r, op)
	}
	if r != nil && r.Erased() {
		return d.editErased(i, e, r, op)
	}
	if op.Kind == crm.OpCreate && r != nil && d.createdConcurrently(r, op) {
		converted := *op
		converted.Kind, op = crm.OpFill, &converted
		if d.checkWritable(e, r.Territory) != nil {
			d.parkCreateInUnheldTerritory(i, e, op)
			return nil
		}
	}
	if op.Kind == crm.OpCreate {
		return d.create(e, r, op)
	}
	if r == nil || r.Deleted {
		if done, err := d.redirectOpToSurvivor(i, e, op); done || err != nil {
			return err
		}
	}
	switch {
	case r == nil && op.Kind == crm.OpFill:
		converted := *op
		converted.Kind = crm.OpCreate
		return d.create(e, r, &converted)
	case r == nil:
		return d.rejectExpiredOrMissing(e, op)
	}
	if err := d.checkWritable(e, r.Territory); err != nil {
		return err
	}
	switch op.Kind {
	case crm.OpDelete:
		return d.delete(i, e, r, op)
	case crm.OpRestore:
		return d.restore(e, r)
	}
	if r.Deleted {
		return d.editDeleted(i, e, r, op)
	}
	if e.ID == crm.EntityNode {
		d.checkAuditHead(i, e, r, op)
	}
	return d.assignAll(i, e, r, op)
}

// createdConcurrently reports whether another node created r without op's author knowing. This happens
// when two nodes import the same row, because imported ids are derived from keys. The first import's
// values win, and the second fills in the empty fields.
func (d *decider) createdConcurrently(r *crm.Record, op *crm.Op) bool {
	if d.env.Rev == crm.Pending {
		return false
	}
	knownRev, created := d.env.Lineage.Clamp(op.BaseVersion, d.m.Timeline).Rev, r.Cell(crm.FieldCreatedAt)
	return knownRev > 0 && (created == nil || created.Stamp.Rev > knownRev && created.Stamp.Node != d.m.Node)
}

// parkCreateInUnheldTerritory parks an op whose record was concurrently created in a territory that the
// author's site does not hold, so that the rest of the mutation can apply.
func (d *decider) parkCreateInUnheldTerritory(i int, e *crm.Entity, op *crm.Op) {
	n := d.newReview("parked", i, nil)
	d.setSubject(n, op)
	message := fmt.Sprintf("%s was also created in a territory that your site does not hold; "+
		"your values need review by head office", e.TitleOf(op.Draft()))
	d.completeReview(n, crm.CodeTerritory, message, crm.Value{}, crm.Value{})
	parkedOp := *op
	parkedOp.BaseVersion = crm.Version{Timeline: uint32(d.m.Timeline)}
	d.setField(n, crm.ReviewOps, opsValue(d.Schema(), []crm.Op{parkedOp}))
}

// rejectExpiredOrMissing returns the rejection for an edit of a missing record. The masters hold all records, so if the
// author saw a decided version, the record was deleted and its tombstone has expired. A replica cannot
// distinguish that from a record that left its territories.
func (d *decider) rejectExpiredOrMissing(e *crm.Entity, op *crm.Op) error {
	seenRev := d.env.Lineage.Clamp(op.BaseVersion, d.m.Timeline).Rev
	err := d.rejectMissing(e, op.Record)
	r, ok := asRejection(err)
	if !ok || r.reason.Code != crm.CodeNotFound || d.env.Rev == crm.Pending || seenRev == 0 || seenRev != op.BaseVersion.Rev {
		return err
	}
	return reject(crm.CodeDeleted, e.Name, "it was deleted too long ago to be restored; create it again if you still need it")
}

// rejectMissing returns the rejection for a reference to a record that does not exist.
func (d *decider) rejectMissing(e *crm.Entity, id crm.RecordID) error {
	rejectionItemID, ok, err := d.Refused(e.Ref(id))
	if err != nil {
		return err
	}
	if ok {
		message := "the creation of this " + e.Label + " was rejected; resolve that first"
		reason := crm.Error{Code: crm.CodeDependsOn, Item: e.Name, Message: message}
		return &rejection{reason: reason, dependsOn: rejectionItemID}
	}
	return reject(crm.CodeNotFound, e.Name, "no record %s", id)
}

func (d *decider) create(e *crm.Entity, old *crm.Record, op *crm.Op) error {
	if old != nil {
		return rejectExisting(e, op.Record)
	}
	if d.retirementApplies(e.Retired) {
		return reject(crm.CodeRetired, e.Name, "the entity is retired and accepts no new records")
	}
	r := d.edit(&crm.Record{Entity: e.ID, ID: op.Record, Entered: d.env.Rev})
	r.Cells = make([]crm.Cell, 0, len(op.Cells)+5) // room for the creation fields, defaults and derived values
	d.touched = slices.Grow(d.touched, len(e.Fields))
	d.originals[len(d.originals)-1] = nil
	d.created = append(d.created, r.Ref())
	d.reportRetiredEntity(0, e, r, op)
	d.put(r, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.put(r, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
	if err := d.assignAll(0, e, r, op); err != nil {
		return err
	}
	if err := d.assignSeriesNumbers(e, r); err != nil {
		return err
	}
	if err := d.applyDefaults(e, r); err != nil {
		return err
	}
	if err := d.assignNumber(e, r); err != nil {
		return err
	}
	for _, f := range e.Fields {
		d.touch(r, f)
	}
	if err := d.assignTerritory(e, r); err != nil {
		return err
	}
	if e.ID == crm.EntityReview {
		if err := d.placeNodeAlert(r); err != nil {
			return err
		}
	}
	return d.checkWritable(e, r.Territory)
}

func (d *decider) put(r *crm.Record, f crm.FieldID, v crm.Value) {
	r.SetCell(crm.Cell{Field: f, Value: v, Stamp: d.stamp, Elems: crm.ElemStamps(v, d.stamp)})
}

func (d *decider) applyDefaults(e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		if f.Default == "" || r.Cell(f.ID) != nil || f.Retired {
			continue
		}
		v, err := f.ParseText(f.Default)
		if err != nil {
			return reject(crm.CodeInvalid, f.Name, "the field's default is invalid: %v", err)
		}
		d.put(r, f.ID, v)
	}
	return nil
}

// assignNumber assigns the number of a new territory or node. Only the masters assign these numbers.
func (d *decider) assignNumber(e *crm.Entity, r *crm.Record) error {
	f := map[crm.EntityID]crm.FieldID{crm.EntityTerritory: crm.TerritoryNumber, crm.EntityNode: crm.NodeNumber}[e.ID]
	if f == 0 || d.env.Rev == crm.Pending || r.Cell(f) != nil {
		return nil
	}
	n, err := d.NextNumber(e.ID)
	if err != nil {
		return err
	}
	for _, ref := range d.created {
		if ref.Entity == e.ID && ref.ID != r.ID {
			n++
		}
	}
	d.put(r, f, crm.IntegerValue(n))
	return nil
}

func (d *decider) checkGuard(g crm.Guard) error {
	r, err := d.Record(g.Entity, g.Record)
	if err == nil && (r == nil || r.Deleted) && g.Kind != crm.GuardAbsent {
		var survivor *crm.Record
		if survivor, err = d.survivor(g.Entity, g.Record); survivor != nil {
			r = survivor
		}
	}
	if err != nil {
		return err
	}
	if r != nil { // without this check, the outcome would disclose the values of another site's record
		if err := d.checkHeld(d.Schema().EntityByID(r.Entity), r.Territory); err != nil {
			return err
		}
	}
	live := r != nil && !r.Deleted
	holds := false
	switch g.Kind {
	case crm.GuardExists:
		holds = live
	case crm.GuardAbsent:
		holds = !live
	case crm.GuardEquals:
		holds = live && r.Value(g.Field).Equal(g.Value)
	case crm.GuardAtLeast:
		holds = live && crm.Comparable(r.Value(g.Field), g.Value) && crm.Compare(r.Value(g.Field), g.Value) >= 0
	case crm.GuardAtMost:
		holds = live && crm.Comparable(r.Value(g.Field), g.Value) && crm.Compare(r.Value(g.Field), g.Value) <= 0
	}
	if holds {
		return nil
	}
	return reject(crm.CodeGuard, g.Record.String(), "a precondition of the edit no longer holds")
}
