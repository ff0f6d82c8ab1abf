package decide

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Env is what a decision depends on besides the records: everything in it
// comes from the Raft entry or from decided state, never from a clock.
type Env struct {
	Rev      crm.Rev                    // the Rev of this decision; Pending on a branch
	HLC      crm.HLC                    // effective time of the Mutation
	Site     string                     // name of the author's site
	Home     crm.TerritoryID            // where records without an account live: the author's site's
	Writable func(crm.TerritoryID) bool // whether the author's site holds the territory; nil: all
	Admin    bool                       // whether the author's node may change the cluster's own records
	Lineage  crm.Lineage                // of the records: what a Rev of the Mutation's Timeline means among them
	Business Business                   // nil: nothing follows from what people enter
	Matcher  Matcher                    // nil: nobody looks whether a new record is there already

	// LastNumber returns the last number issued in the masters' series of a field. It is nil
	// unless a master took the Mutation: a replica numbers its documents itself.
	LastNumber func(*crm.Entity, *crm.Field) (int64, error)
}

// Decide judges m against v. It is a function of its arguments: no clock, no
// randomness, no map order. A Mutation that breaks a rule is rejected whole; a
// concurrent edit that loses is kept on the attention list. The error is v's
// only, never the Mutation's.
//
// Simple version: apply each op to the record it names. What complicates it is
// that the author may not have seen the current state; [decider.assign] holds
// that case, field by field. Invariant: every acknowledged value either stands
// in a record or is in an attention record.
func Decide(v crm.View, m *crm.Mutation, env Env) (crm.Decision, error) {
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
		return crm.Decision{}, fmt.Errorf("decide %d/%d: %w", m.Node, m.Seq, err)
	}
	return d.decision(), nil
}

// A decider holds the working copies of one decision. Its View methods answer
// from the store; record answers from the working copies first.
type decider struct {
	crm.View
	schema *crm.Schema
	m      *crm.Mutation
	env    Env
	stamp  crm.Stamp

	work    map[crm.RecordID]*crm.Record
	order   []crm.RecordID
	was     []*crm.Record // in the same order: as found, nil if it is new
	created []crm.RecordID
	touched []touch
	next    *crm.Schema                          // as the Mutation leaves it; nil: as it is
	held    map[column]map[string][]crm.RecordID // see holders
	notes   []*crm.Record                        // attention records
	noted   int                                  // bytes of the values in them
	about   []*crm.Record                        // what each note is about, as it was found; nil: no record
	via     *crm.Record                          // the merge record over which an edit came to the record at hand; nil: it names that one
	united  bool                                 // whether match has merged a new record
	numbers map[string]int64                     // see Decision.Numbers
	outcome crm.Outcome
}

func newDecider(v crm.View, m *crm.Mutation, env Env) *decider {
	m = withShortNames(m)
	return &decider{View: v, schema: v.Schema(), m: m, env: env, work: map[crm.RecordID]*crm.Record{},
		stamp: crm.Stamp{Rev: env.Rev, HLC: env.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}}
}

// Schema returns the schema as it was when the decision began.
func (d *decider) Schema() *crm.Schema { return d.schema }

// A touch is a field that an op set, for the checks after all ops.
type touch struct {
	record crm.RecordID
	field  *crm.Field
	found  crm.RecordID // the live record that a link was seen to lead to
}

// A rejection ends the decision: nothing of the Mutation stands.
type rejection struct {
	why   crm.Error
	under crm.RecordID // the attention record of the rejection it depends on

	rule  *crm.Rule   // that was broken; nil: none
	known crm.Rev     // version of the schema that the author's node had
	about *crm.Record // that breaks it
}

func (r *rejection) Error() string { return r.why.Error() }

func asRejection(err error) (*rejection, bool) {
	r, ok := err.(*rejection)
	return r, ok
}

func reject(code crm.Code, item, format string, args ...any) error {
	return &rejection{why: crm.Error{Code: code, Item: item, Message: fmt.Sprintf(format, args...)}}
}

func (d *decider) run() error {
	if len(d.m.Ops) == 0 {
		return reject(crm.CodeInvalid, "ops", "the mutation changes nothing")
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

func (d *decider) decision() crm.Decision {
	dec := crm.Decision{Outcome: d.outcome, Numbers: d.numbers}
	for _, id := range d.order {
		dec.Writes = append(dec.Writes, d.work[id])
	}
	d.placeNotes()
	dec.Writes = append(dec.Writes, d.notes...)
	dec.Outcome.Node, dec.Outcome.Seq, dec.Outcome.Rev = d.m.Node, d.m.Seq, d.env.Rev
	dec.Outcome.Kind = max(dec.Outcome.Kind, crm.Accepted)
	return dec
}

func (d *decider) rejected(rej *rejection) (crm.Decision, error) {
	kind, verdict := "rejected", crm.Rejected
	if rej.parks() {
		kind, verdict = "parked", crm.Parked
	}
	note := d.note(kind, -1, nil)
	note.Root, note.Territory = crm.RecordID{}, d.env.Home
	d.tell(note, crm.AttentionCode, crm.TextValue(string(rej.why.Code)))
	ops, late, err := d.withoutErased(d.m.Ops)
	if err != nil {
		return crm.Decision{}, err
	}
	if late {
		rej.why.Message = lateEdit
	}
	d.tell(note, crm.AttentionMessage, crm.TextValue(rej.Error()))
	d.tell(note, crm.AttentionOps, d.listed(ops))
	d.tell(note, crm.AttentionUnder, crm.LinkValue(rej.under))
	if len(d.m.Ops) > 0 {
		d.subject(note, d.opOf(rej.about))
	}
	d.tellRule(note, rej)
	dec := crm.Decision{Writes: []*crm.Record{note}, Outcome: crm.Outcome{Node: d.m.Node, Seq: d.m.Seq, Rev: d.env.Rev,
		Kind: verdict, Code: rej.why.Code, Message: rej.Error()}}
	for _, op := range d.m.Ops {
		if !op.Kind.MayCreate() {
			continue
		}
		r, err := d.Record(op.Entity, op.Record)
		if err != nil {
			return crm.Decision{}, err
		}
		if r == nil {
			dec.Refused = append(dec.Refused, crm.Refusal{Record: op.Record, Attention: note.ID})
		}
	}
	return dec, nil
}

// opOf returns the op on the record, else the first.
func (d *decider) opOf(r *crm.Record) *crm.Op {
	i := slices.IndexFunc(d.m.Ops, func(op crm.Op) bool { return r != nil && op.Record == r.ID })
	return &d.m.Ops[max(i, 0)]
}

// record returns the working copy of a record, or nil if there is none.
func (d *decider) record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := d.work[id]; r != nil {
		if r.Entity != e {
			return nil, reject(crm.CodeInvalid, id.String(), "the record is of another entity")
		}
		return r, nil
	}
	r, err := d.Record(e, id)
	if r == nil || err != nil {
		return nil, err
	}
	return r, nil
}

// edit returns the working copy of r, stamped. r may have been read before that copy was made.
func (d *decider) edit(r *crm.Record) *crm.Record {
	if w := d.work[r.ID]; w != nil {
		r = w
	} else {
		d.was = append(d.was, r)
		r = r.Clone()
		d.work[r.ID] = r
		d.order = append(d.order, r.ID)
	}
	r.Stamp, r.Schema = d.stamp, d.Schema().Version
	return r
}

func (d *decider) op(i int, op *crm.Op) error {
	e := d.Schema().EntityByID(op.Entity)
	if e == nil {
		return reject(crm.CodeUnknownEntity, fmt.Sprint(op.Entity), "no such entity in the schema at this time")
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
	if op.Kind == crm.OpCreate && r != nil && d.unheardOf(r, op) {
		made := *op
		made.Kind, op = crm.OpFill, &made
		if d.writable(e, r.Territory) != nil {
			d.parkElsewhere(i, e, op)
			return nil
		}
	}
	switch {
	case op.Kind == crm.OpFill && d.env.Business == nil:
		return reject(crm.CodeUnavailable, op.Kind.String(), "not every master knows this op yet; upgrade them all")
	case op.Kind == crm.OpCreate:
		return d.create(e, r, op)
	}
	if r == nil || r.Deleted {
		if done, err := d.redirect(i, e, op); done || err != nil {
			return err
		}
	}
	switch {
	case r == nil && op.Kind == crm.OpFill:
		made := *op
		made.Kind = crm.OpCreate
		return d.create(e, r, &made)
	case r == nil:
		return d.gone(e, op)
	}
	if err := d.writable(e, r.Territory); err != nil {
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
		d.tellShorter(i, e, r, op)
	}
	return d.assignAll(i, e, r, op)
}

// unheardOf reports whether another node has made r, which op is to create, and op's author
// could not know: the two have imported the same, for ids follow from keys there. What the
// first has entered stands, and the second fills in the rest.
func (d *decider) unheardOf(r *crm.Record, op *crm.Op) bool {
	if d.env.Business == nil || d.env.Rev == crm.Pending {
		return false
	}
	knew, made := d.env.Lineage.Clamp(op.Seen, d.m.Timeline).Rev, r.Cell(crm.FieldCreatedAt)
	return knew > 0 && (made == nil || made.Stamp.Rev > knew && made.Stamp.Node != d.m.Node)
}

// parkElsewhere leaves what a site has entered of a record that another territory has by
// now to head office, so that the rest of its Mutation stands.
func (d *decider) parkElsewhere(i int, e *crm.Entity, op *crm.Op) {
	n := d.note("parked", i, nil)
	d.subject(n, op)
	d.park(n, crm.CodeTerritory, fmt.Sprintf("%s was entered elsewhere too, in a territory that your site does not hold; what you have entered waits for head office", e.TitleOf(op.Draft())), crm.Value{}, crm.Value{})
	waits := *op
	waits.Seen = crm.Token{Timeline: uint32(d.m.Timeline)}
	d.tell(n, crm.AttentionOps, opsText(d.Schema(), []crm.Op{waits}))
}

// gone explains why there is no record to edit. The masters hold all records: one
// that the author saw decided and that is not among them was deleted, so long ago
// that its tombstone is dropped. A branch cannot tell that from a record that left.
func (d *decider) gone(e *crm.Entity, op *crm.Op) error {
	seen := d.env.Lineage.Clamp(op.Seen, d.m.Timeline).Rev
	err := d.missing(e, op.Record)
	r, ok := asRejection(err)
	if !ok || r.why.Code != crm.CodeNotFound || d.env.Rev == crm.Pending || seen == 0 || seen != op.Seen.Rev {
		return err
	}
	return reject(crm.CodeDeleted, e.Name, "it was deleted so long ago that it cannot be restored; make it anew if your edit still matters")
}

// missing explains why a record is not there.
func (d *decider) missing(e *crm.Entity, id crm.RecordID) error {
	under, ok, err := d.Refused(id)
	if err != nil {
		return err
	}
	if ok {
		return &rejection{why: crm.Error{Code: crm.CodeDependsOn, Item: e.Name, Message: "the creation of this " + e.Label + " was rejected; resolve that first"}, under: under}
	}
	return reject(crm.CodeNotFound, e.Name, "no record %s", id)
}

func (d *decider) create(e *crm.Entity, old *crm.Record, op *crm.Op) error {
	if old != nil {
		return reject(crm.CodeExists, e.Name, "record %s exists already", op.Record)
	}
	if d.isRetired(e.Retired) {
		return reject(crm.CodeRetired, e.Name, "the entity is retired: it takes no new records")
	}
	r := d.edit(&crm.Record{Entity: e.ID, ID: op.Record, Entered: d.env.Rev})
	d.was[len(d.was)-1] = nil
	d.created = append(d.created, r.ID)
	d.tellNew(0, e, r, op)
	d.put(r, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.put(r, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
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
	if e.ID == crm.EntityAttention {
		if err := d.placeNoticed(r); err != nil {
			return err
		}
	}
	return d.writable(e, r.Territory)
}

func (d *decider) put(r *crm.Record, f crm.FieldID, v crm.Value) {
	r.SetCell(crm.Cell{Field: f, Value: v, Stamp: d.stamp, Elems: crm.ElemStamps(v, d.stamp)})
}

func (d *decider) defaults(e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		if f.Default == "" || r.Cell(f.ID) != nil || f.Retired {
			continue
		}
		v, err := f.ParseText(f.Default)
		if err != nil {
			return reject(crm.CodeInvalid, f.Name, "the field's default does not fit it: %v", err)
		}
		d.put(r, f.ID, v)
	}
	return nil
}

// number gives a new territory or node its number. Only the master does: a
// number is a decision.
func (d *decider) number(e *crm.Entity, r *crm.Record) error {
	f := map[crm.EntityID]crm.FieldID{crm.EntityTerritory: crm.TerritoryNumber, crm.EntityNode: crm.NodeNumber}[e.ID]
	if f == 0 || d.env.Rev == crm.Pending || r.Cell(f) != nil {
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
	d.put(r, f, crm.IntegerValue(n))
	return nil
}

func (d *decider) guard(g crm.Guard) error {
	r, err := d.Record(g.Entity, g.Record)
	if err == nil && (r == nil || r.Deleted) && g.Kind != crm.GuardAbsent {
		var kept *crm.Record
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
	return reject(crm.CodeGuard, g.Record.String(), "the condition the edit was made under no longer holds")
}
