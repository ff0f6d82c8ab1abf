package crm

import (
	"fmt"
	"slices"
)

// An Env is what a decision depends on besides the records: everything in it
// comes from the Raft entry or from decided state, never from a clock.
type Env struct {
	Rev      Rev                    // the Rev of this decision; Pending on a branch
	HLC      HLC                    // effective time of the Mutation
	Site     string                 // name of the author's site
	Home     TerritoryID            // where records without an account live: the author's site's
	Writable func(TerritoryID) bool // whether the author's site holds the territory; nil: all
	Admin    bool                   // whether the author's node may change the cluster's own records
	Lineage  Lineage                // of the records: what a Rev of the Mutation's Timeline means among them
	Business Business               // nil: nothing follows from what people enter
	Matcher  Matcher                // nil: nobody looks whether a new record is there already

	// LastNumber returns the last number issued in the masters' series of a field. It is nil
	// unless a master took the Mutation: a replica numbers its documents itself.
	LastNumber func(*Entity, *Field) (int64, error)
}

// A Decision is the verdict on a Mutation and what it writes.
type Decision struct {
	Outcome Outcome
	Writes  []*Record        // new states, each record once, in order of first touch
	Refused []Refusal        // creations that will never be
	Numbers map[string]int64 // by series, the last document number that it issues: see Env.LastNumber
}

// A Refusal ties a record that was never created to the attention record that
// says why, so that later edits of it can be shown under it.
type Refusal struct{ Record, Attention RecordID }

// Decide judges m against v. It is a function of its arguments: no clock, no
// randomness, no map order. A Mutation that breaks a rule is rejected whole; a
// concurrent edit that loses is kept on the attention list. The error is v's
// only, never the Mutation's.
//
// Simple version: apply each op to the record it names. What complicates it is
// that the author may not have seen the current state; [decider.assign] holds
// that case, field by field. Invariant: every acknowledged value either stands
// in a record or is in an attention record.
func Decide(v View, m *Mutation, env Env) (Decision, error) {
	d := newDecider(v, m, env)
	err := d.checkBounds(m)
	if err == nil {
		err = d.run()
	}
	if rej, ok := asRejection(err); ok {
		if d.united { // by nobody's wish, so that may not be what the edit fails of
			env.Matcher = hint{env.Matcher}
			return Decide(v, m, env)
		}
		return d.rejected(rej)
	}
	if err != nil {
		return Decision{}, fmt.Errorf("decide %d/%d: %w", m.Node, m.Seq, err)
	}
	return d.decision(), nil
}

// A decider holds the working copies of one decision. Its View methods answer
// from the store; record answers from the working copies first.
type decider struct {
	View
	schema *Schema
	m      *Mutation
	env    Env
	stamp  Stamp

	work    map[RecordID]*Record
	order   []RecordID
	was     []*Record // in the same order: as found, nil if it is new
	created []RecordID
	touched []touch
	next    *Schema                          // as the Mutation leaves it; nil: as it is
	held    map[column]map[string][]RecordID // see holders
	notes   []*Record                        // attention records
	noted   int                              // bytes of the values in them
	about   []*Record                        // what each note is about, as it was found; nil: no record
	via     *Record                          // the merge record over which an edit came to the record at hand; nil: it names that one
	united  bool                             // whether match has merged a new record
	numbers map[string]int64                 // see Decision.Numbers
	outcome Outcome
}

func newDecider(v View, m *Mutation, env Env) *decider {
	m = m.named()
	return &decider{View: v, schema: v.Schema(), m: m, env: env, work: map[RecordID]*Record{},
		stamp: Stamp{Rev: env.Rev, HLC: env.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}}
}

// Schema returns the schema as it was when the decision began.
func (d *decider) Schema() *Schema { return d.schema }

// A touch is a field that an op set, for the checks after all ops.
type touch struct {
	record RecordID
	field  *Field
	found  RecordID // the live record that a link was seen to lead to
}

// A rejection ends the decision: nothing of the Mutation stands.
type rejection struct {
	why   Error
	under RecordID // the attention record of the rejection it depends on

	rule  *Rule   // that was broken; nil: none
	known Rev     // version of the schema that the author's node had
	about *Record // that breaks it
}

func (r *rejection) Error() string { return r.why.Error() }

func asRejection(err error) (*rejection, bool) {
	r, ok := err.(*rejection)
	return r, ok
}

func reject(code Code, item, format string, args ...any) error {
	return &rejection{why: Error{Code: code, Item: item, Message: fmt.Sprintf(format, args...)}}
}

func (d *decider) run() error {
	if len(d.m.Ops) == 0 {
		return reject(CodeInvalid, "ops", "the mutation changes nothing")
	}
	for _, g := range d.m.Guards {
		if err := d.guard(g); err != nil {
			return err
		}
	}
	for i := range d.m.Ops {
		if err := d.op(i, &d.m.Ops[i]); err != nil {
			return err
		}
	}
	if err := d.match(); err != nil {
		return err
	}
	if err := d.leadTouched(); err != nil {
		return err
	}
	if err := d.derive(); err != nil {
		return err
	}
	for _, t := range d.touched {
		if err := d.checkField(t); err != nil {
			return err
		}
	}
	d.tellEmergencies()
	if err := d.checkSchema(); err != nil {
		return err
	}
	if err := d.judge(); err != nil {
		return err
	}
	if err := d.erase(); err != nil {
		return err
	}
	return d.checkSizes()
}

func (d *decider) decision() Decision {
	dec := Decision{Outcome: d.outcome, Numbers: d.numbers}
	for _, id := range d.order {
		dec.Writes = append(dec.Writes, d.work[id])
	}
	d.placeNotes()
	dec.Writes = append(dec.Writes, d.notes...)
	dec.Outcome.Node, dec.Outcome.Seq, dec.Outcome.Rev = d.m.Node, d.m.Seq, d.env.Rev
	dec.Outcome.Kind = max(dec.Outcome.Kind, Accepted)
	return dec
}

func (d *decider) rejected(rej *rejection) (Decision, error) {
	kind, verdict := "rejected", Rejected
	if rej.parks() {
		kind, verdict = "parked", Parked
	}
	note := d.note(kind, -1, nil)
	note.Root, note.Territory = RecordID{}, d.env.Home
	d.tell(note, AttentionCode, TextValue(string(rej.why.Code)))
	ops, late, err := d.withoutErased(d.m.Ops)
	if err != nil {
		return Decision{}, err
	}
	if late {
		rej.why.Message = lateEdit
	}
	d.tell(note, AttentionMessage, TextValue(rej.Error()))
	d.tell(note, AttentionOps, d.listed(ops))
	d.tell(note, AttentionUnder, LinkValue(rej.under))
	if len(d.m.Ops) > 0 {
		d.subject(note, d.opOf(rej.about))
	}
	d.tellRule(note, rej)
	dec := Decision{Writes: []*Record{note}, Outcome: Outcome{Node: d.m.Node, Seq: d.m.Seq, Rev: d.env.Rev,
		Kind: verdict, Code: rej.why.Code, Message: rej.Error()}}
	for _, op := range d.m.Ops {
		if !op.Kind.MayCreate() {
			continue
		}
		r, err := d.Record(op.Entity, op.Record)
		if err != nil {
			return Decision{}, err
		}
		if r == nil {
			dec.Refused = append(dec.Refused, Refusal{op.Record, note.ID})
		}
	}
	return dec, nil
}

// opOf returns the op on the record, else the first.
func (d *decider) opOf(r *Record) *Op {
	i := slices.IndexFunc(d.m.Ops, func(op Op) bool { return r != nil && op.Record == r.ID })
	return &d.m.Ops[max(i, 0)]
}

// record returns the working copy of a record, or nil if there is none.
func (d *decider) record(e EntityID, id RecordID) (*Record, error) {
	if r := d.work[id]; r != nil {
		if r.Entity != e {
			return nil, reject(CodeInvalid, id.String(), "the record is of another entity")
		}
		return r, nil
	}
	r, err := d.Record(e, id)
	if r == nil || err != nil {
		return nil, err
	}
	return r, nil
}

// edit makes r a working copy and stamps it.
func (d *decider) edit(r *Record) *Record {
	if d.work[r.ID] == nil {
		d.was = append(d.was, r)
		r = r.Clone()
		d.work[r.ID] = r
		d.order = append(d.order, r.ID)
	}
	r.Stamp, r.Schema = d.stamp, d.Schema().Version
	return r
}

func (d *decider) op(i int, op *Op) error {
	e := d.Schema().EntityByID(op.Entity)
	if e == nil {
		return reject(CodeUnknownEntity, fmt.Sprint(op.Entity), "no such entity in the schema at this time")
	}
	if err := d.permitted(e, op); err != nil {
		return err
	}
	r, err := d.record(op.Entity, op.Record)
	if err != nil {
		return err
	}
	if d.sealsAnew() {
		return d.sealAnew(e, r, op)
	}
	if r != nil && r.Erased() {
		return d.late(i, e, r, op)
	}
	if op.Kind == OpCreate && r != nil && d.unheardOf(r, op) {
		made := *op
		made.Kind, op = OpFill, &made
		if d.writable(e, r.Territory) != nil {
			d.parkElsewhere(i, e, op)
			return nil
		}
	}
	switch {
	case op.Kind == OpFill && d.env.Business == nil:
		return reject(CodeUnavailable, op.Kind.String(), "not every master knows this op yet; upgrade them all")
	case op.Kind == OpCreate:
		return d.create(e, r, op)
	}
	if r == nil || r.Deleted {
		if done, err := d.redirect(i, e, op); done || err != nil {
			return err
		}
	}
	switch {
	case r == nil && op.Kind == OpFill:
		made := *op
		made.Kind = OpCreate
		return d.create(e, r, &made)
	case r == nil:
		return d.gone(e, op)
	}
	if err := d.writable(e, r.Territory); err != nil {
		return err
	}
	switch op.Kind {
	case OpDelete:
		return d.delete(i, e, r, op)
	case OpRestore:
		return d.restore(e, r)
	}
	if r.Deleted {
		return d.editDeleted(i, e, r, op)
	}
	if e.ID == EntityNode {
		d.tellShorter(i, e, r, op)
	}
	return d.assignAll(i, e, r, op)
}

// unheardOf reports whether another node has made r, which op is to create, and op's author
// could not know: the two have imported the same, for ids follow from keys there. What the
// first has entered stands, and the second fills in the rest.
func (d *decider) unheardOf(r *Record, op *Op) bool {
	if d.env.Business == nil || d.env.Rev == Pending {
		return false
	}
	knew, made := d.env.Lineage.Clamp(op.Seen, d.m.Timeline).Rev, r.Cell(FieldCreatedAt)
	return knew > 0 && (made == nil || made.Stamp.Rev > knew && made.Stamp.Node != d.m.Node)
}

// parkElsewhere leaves what a site has entered of a record that another territory has by
// now to head office, so that the rest of its Mutation stands.
func (d *decider) parkElsewhere(i int, e *Entity, op *Op) {
	n := d.note("parked", i, nil)
	d.subject(n, op)
	d.park(n, CodeTerritory, fmt.Sprintf("%s was entered elsewhere too, in a territory that your site does not hold; what you have entered waits for head office", e.TitleOf(op.Draft())), Value{}, Value{})
	waits := *op
	waits.Seen = Token{Timeline: uint32(d.m.Timeline)}
	d.tell(n, AttentionOps, opsText(d.Schema(), []Op{waits}))
}

// gone explains why there is no record to edit. The masters hold all records: one
// that the author saw decided and that is not among them was deleted, so long ago
// that its tombstone is dropped. A branch cannot tell that from a record that left.
func (d *decider) gone(e *Entity, op *Op) error {
	seen := d.env.Lineage.Clamp(op.Seen, d.m.Timeline).Rev
	err := d.missing(e, op.Record)
	r, ok := asRejection(err)
	if !ok || r.why.Code != CodeNotFound || d.env.Rev == Pending || seen == 0 || seen != op.Seen.Rev {
		return err
	}
	return reject(CodeDeleted, e.Name, "it was deleted so long ago that it cannot be restored; make it anew if your edit still matters")
}

// missing explains why a record is not there.
func (d *decider) missing(e *Entity, id RecordID) error {
	under, ok, err := d.Refused(id)
	if err != nil {
		return err
	}
	if ok {
		return &rejection{why: Error{Code: CodeDependsOn, Item: e.Name, Message: "the creation of this " + e.Label + " was rejected; resolve that first"}, under: under}
	}
	return reject(CodeNotFound, e.Name, "no record %s", id)
}

func (d *decider) create(e *Entity, old *Record, op *Op) error {
	if old != nil {
		return reject(CodeExists, e.Name, "record %s exists already", op.Record)
	}
	if d.isRetired(e.Retired) {
		return reject(CodeRetired, e.Name, "the entity is retired: it takes no new records")
	}
	r := d.edit(&Record{Entity: e.ID, ID: op.Record, Entered: d.env.Rev})
	d.was[len(d.was)-1] = nil
	d.created = append(d.created, r.ID)
	d.tellNew(0, e, r, op)
	d.put(r, FieldCreatedAt, InstantMillis(d.env.HLC.Millis()))
	d.put(r, FieldCreatedBy, TextValue(d.m.Actor))
	if err := d.assignAll(0, e, r, op); err != nil {
		return err
	}
	if err := d.numberDocument(e, r); err != nil {
		return err
	}
	if err := d.defaults(e, r); err != nil {
		return err
	}
	if err := d.number(e, r); err != nil {
		return err
	}
	for _, f := range e.Fields {
		d.touched = append(d.touched, touch{record: r.ID, field: f})
	}
	if err := d.settle(e, r); err != nil {
		return err
	}
	if e.ID == EntityAttention {
		if err := d.placeNoticed(r); err != nil {
			return err
		}
	}
	return d.writable(e, r.Territory)
}

func (d *decider) put(r *Record, f FieldID, v Value) {
	r.set(Cell{Field: f, Value: v, Stamp: d.stamp, Elems: elemStamps(v, d.stamp)})
}

func elemStamps(v Value, s Stamp) []Stamp {
	if v.kind != Choices || len(v.set) == 0 {
		return nil
	}
	return slices.Repeat([]Stamp{s}, len(v.set))
}

func (d *decider) defaults(e *Entity, r *Record) error {
	for _, f := range e.Fields {
		if f.Default == "" || r.Cell(f.ID) != nil || f.Retired {
			continue
		}
		v, err := f.ParseText(f.Default)
		if err != nil {
			return reject(CodeInvalid, f.Name, "the field's default does not fit it: %v", err)
		}
		d.put(r, f.ID, v)
	}
	return nil
}

// number gives a new territory or node its number. Only the master does: a
// number is a decision.
func (d *decider) number(e *Entity, r *Record) error {
	f := map[EntityID]FieldID{EntityTerritory: TerritoryNumber, EntityNode: NodeNumber}[e.ID]
	if f == 0 || d.env.Rev == Pending || r.Cell(f) != nil {
		return nil
	}
	n, err := d.NextNumber(e.ID)
	if err != nil {
		return err
	}
	for _, id := range d.created {
		if id != r.ID && d.work[id].Entity == e.ID {
			n++
		}
	}
	d.put(r, f, IntegerValue(n))
	return nil
}

func (d *decider) guard(g Guard) error {
	r, err := d.Record(g.Entity, g.Record)
	if err == nil && (r == nil || r.Deleted) && g.Kind != GuardAbsent {
		var kept *Record
		if kept, err = d.survivor(g.Entity, g.Record); kept != nil {
			r = kept
		}
	}
	if err != nil {
		return err
	}
	live := r != nil && !r.Deleted
	holds := false
	switch g.Kind {
	case GuardExists:
		holds = live
	case GuardAbsent:
		holds = !live
	case GuardEquals:
		holds = live && r.Value(g.Field).Equal(g.Value)
	case GuardAtLeast:
		holds = live && numeric(r.Value(g.Field), g.Value) && Compare(r.Value(g.Field), g.Value) >= 0
	case GuardAtMost:
		holds = live && numeric(r.Value(g.Field), g.Value) && Compare(r.Value(g.Field), g.Value) <= 0
	}
	if holds {
		return nil
	}
	return reject(CodeGuard, g.Record.String(), "the condition the edit was made under no longer holds")
}

func numeric(v, w Value) bool { return v.kind == w.kind && v.str == w.str && !v.IsNull() }
