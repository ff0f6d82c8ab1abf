package sim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/store"
)

// A workload simulates the users of a cluster: their open pages and their edits.
type workload struct {
	sim          *simulation
	screens      map[screenKey][]Screen // the most recent screens of each record at each node, oldest first
	sessionToken crm.SessionToken       // the latest session token given to a reader or an author
}

// A screenKey identifies a record on one disk of a node. It includes the copy because cloned disks use the
// same sequence numbers for different edits.
type screenKey struct {
	node   crm.NodeID
	copy   int
	record store.RecordKey
}

// maxScreens is how many screens of a record are kept per disk, to simulate pages that a user left open.
const maxScreens = 4

// recordScreen saves a screen of a record as a branch displays it.
func (w *workload) recordScreen(b *branchNode, r *store.Reader, rec *crm.Record) {
	w.saveScreen(b.diskID, r, rec)
}

func (w *workload) saveScreen(disk DiskID, r *store.Reader, rec *crm.Record) Screen {
	k := screenKey{disk.Node, disk.Copy, keyOf(rec)}
	s := screenOf(rec, r.Version(rec), w.sim.scheduler.now)
	list := append(w.screens[k], s)
	if len(list) > maxScreens {
		list = list[1:]
	}
	w.screens[k] = list
	return s
}

// An editSpec is a parsed edit step of a script, not yet resolved against a node's state.
type editSpec struct {
	id      EditID
	pageAge int        // which saved screen the author edits from: 0 is the current one, 1 the previous one, and so on
	ops     [][]string // the words of each op
}

// parseEditSpec parses the words of an edit, such as "17 old=1 set account/a3 description ; tag account/a3
// +vip".
func parseEditSpec(words []string) (editSpec, error) {
	n, err := strconv.Atoi(words[0])
	if err != nil || n < 1 {
		return editSpec{}, fmt.Errorf("invalid edit number %q", words[0])
	}
	spec := editSpec{id: EditID(n)}
	words = words[1:]
	if len(words) > 0 && strings.HasPrefix(words[0], "old=") {
		if spec.pageAge, err = strconv.Atoi(words[0][len("old="):]); err != nil {
			return editSpec{}, fmt.Errorf("invalid page age %q", words[0])
		}
		words = words[1:]
	}
	for len(words) > 0 {
		end := slices.Index(words, ";")
		if end < 0 {
			end = len(words)
		}
		if end < 2 || opVerbs[words[0]] == nil {
			return editSpec{}, fmt.Errorf("invalid op %q", strings.Join(words[:end], " "))
		}
		spec.ops = append(spec.ops, words[:end])
		words = words[min(end+1, len(words)):]
	}
	if len(spec.ops) == 0 {
		return editSpec{}, fmt.Errorf("edit %d has no ops", spec.id)
	}
	return spec, nil
}

// editAtBranch commits an edit at a branch.
func (w *workload) editAtBranch(b *branchNode, spec editSpec) {
	e := w.recordEdit(spec, b.id, b.diskID)
	var req crm.Request
	freshness, err := b.rep.Read(context.Background(), crm.Consistency{}, func(r *store.Reader) (err error) {
		req, err = w.buildRequest(r, b.diskID, spec, e)
		return err
	})
	e.NodeTimeline, e.NodeRev = freshness.Timeline, freshness.Rev
	var receipt crm.Receipt
	if err == nil {
		receipt, err = b.rep.Commit(context.Background(), req)
	}
	if err != nil {
		w.recordRefusal(e, b.name, err)
		b.observeStatus() // an edit may be the first access to a corrupt record
		return
	}
	e.Acked, e.Seq, b.seqs[e.ID] = true, receipt.Seq, receipt.Seq
	b.trackAcked(e.ID, receipt.Seq)
	e.OpeningsBefore = len(w.sim.history.Openings)
	w.sessionToken = crm.SessionToken{Timeline: b.position.Timeline, Rev: b.position.Rev, Node: b.id, Seq: receipt.Seq}
	w.recordNumbers(b, e)
	w.sim.ackedCount++
	b.tracef("acknowledges edit %d as %d", e.ID, e.Seq)
	b.recordPosition()
	b.sendDue()
}

// recordNumbers records the document numbers that the branch assigned.
func (w *workload) recordNumbers(b *branchNode, e *Edit) {
	documents := slices.DeleteFunc(slices.Clone(e.Ops), func(op crm.Op) bool {
		return op.Kind != crm.OpCreate || op.Entity != catalog.Order && op.Entity != catalog.Case
	})
	if len(documents) == 0 {
		return
	}
	_, err := b.rep.Read(context.Background(), crm.Consistency{}, func(r *store.Reader) error {
		for _, op := range documents {
			rec, err := r.Record(op.Entity, op.Record)
			if err != nil {
				return err
			}
			if rec != nil {
				e.Numbers = append(e.Numbers, rec.Value(numberField).Str())
			}
		}
		return nil
	})
	if err != nil {
		b.recordError("read document numbers", err)
	}
}

// editAtMaster commits an edit at a master.
func (w *workload) editAtMaster(m *masterNode, spec editSpec) {
	e := w.recordEdit(spec, m.id, DiskID{Node: m.id})
	var req crm.Request
	err := m.fsm.DB().View(func(tx *store.Tx) error {
		r, err := store.NewReader(tx, nil)
		if err == nil {
			req, err = w.buildRequest(r, e.Disk, spec, e)
		}
		return err
	})
	if err != nil {
		w.recordRefusal(e, m.name, err)
		return
	}
	m.author.Commit(req, func(seq crm.Seq, o crm.Outcome, err error) {
		if err != nil {
			w.recordRefusal(e, m.name, err)
			return
		}
		e.Acked, e.Seq = true, seq
		w.sim.ackedCount++
		m.tracef("acknowledges edit %d as %d: %s", e.ID, seq, o.Kind)
	})
}

// recordEdit adds an edit to the history.
func (w *workload) recordEdit(spec editSpec, n crm.NodeID, disk DiskID) *Edit {
	h := w.sim.history
	for len(h.Edits) < int(spec.id) {
		h.Edits = append(h.Edits, nil)
	}
	e := &Edit{ID: spec.id, At: w.sim.scheduler.now, Node: n, Disk: disk, Screens: map[store.RecordKey]Screen{}}
	h.Edits[spec.id-1] = e
	return e
}

func (w *workload) recordRefusal(e *Edit, nodeName string, err error) {
	e.RefusalCode = crm.CodeOf(err)
	w.sim.trace.Addf(w.sim.scheduler.now, nodeName, "refuses edit %d: %s", e.ID, e.RefusalCode)
	w.sim.count("edit refused: " + string(e.RefusalCode))
}

// buildRequest builds the edit's request from the node's current state or from an earlier screen.
func (w *workload) buildRequest(r *store.Reader, disk DiskID, spec editSpec, e *Edit) (crm.Request, error) {
	e.Operation = spec.ops[0][0]
	if entity, _, ok := strings.Cut(spec.ops[0][1], "/"); ok {
		e.Operation += " " + entity
	}
	for _, words := range spec.ops {
		b := &opBuilder{workload: w, r: r, disk: disk, edit: e, pageAge: spec.pageAge, words: slices.Clone(words)}
		if err := opVerbs[words[0]](b); err != nil {
			return crm.Request{}, err
		}
	}
	return crm.Request{Actor: e.ID.Actor(), Intent: "sim." + spec.ops[0][0], Ops: e.Ops, Guards: e.Guards}, nil
}

// An opBuilder builds one op from the words of a script.
type opBuilder struct {
	workload *workload
	r        *store.Reader
	disk     DiskID
	edit     *Edit
	pageAge  int
	words    []string // the verb, the record name and the remaining arguments
}

// opVerbs maps the verbs of an edit to their builders.
var opVerbs = map[string]func(*opBuilder) error{
	"make": (*opBuilder).make, "set": (*opBuilder).set, "clear": (*opBuilder).clear,
	"add": (*opBuilder).add, "spend": (*opBuilder).spend, "tag": (*opBuilder).tag,
	"tags": (*opBuilder).tags, "move": (*opBuilder).move, "delete": (*opBuilder).delete, "restore": (*opBuilder).restore, "link": (*opBuilder).link,
	"merge": (*opBuilder).merge, "grant": (*opBuilder).grant, "revoke": (*opBuilder).grant, "field": (*opBuilder).field,
	"ship": (*opBuilder).convert, "invoice": (*opBuilder).convert, "credit": (*opBuilder).convert, "pay": (*opBuilder).pay, "reprice": (*opBuilder).reprice,
	"issue": setStatus("issued"), "void": setStatus("void"), "cancel": setStatus("cancelled"), "hold": setStatus("on_hold"), "undo": (*opBuilder).undo,
}

// entity returns the entity of a record name such as contact/c3.
func (b *opBuilder) entity() (*crm.Entity, error) {
	return entityOf(b.r.Schema(), b.words[1])
}

func entityOf(s *crm.Schema, record string) (*crm.Entity, error) {
	name, _, _ := strings.Cut(record, "/")
	if e := s.Entity(name); e != nil {
		return e, nil
	}
	return nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: record}
}

// newOp returns an op without cells on the named record, together with the author's screen and the entity.
// The op's base version is the version on that screen.
func (b *opBuilder) newOp(kind crm.OpKind) (crm.Op, Screen, *crm.Entity, error) {
	e, err := b.entity()
	if err != nil {
		return crm.Op{}, Screen{}, nil, err
	}
	op := crm.Op{Kind: kind, Entity: e.ID, Record: idOf(b.words[1])}
	rec, err := b.r.Record(e.ID, op.Record)
	if err != nil || kind == crm.OpCreate {
		return op, Screen{}, e, err
	}
	if rec == nil {
		return op, Screen{}, e, &crm.Error{Code: crm.CodeNotFound, Item: b.words[1]}
	}
	screen, open := b.edit.Screens[recordOf(op)] // all ops of an edit on one record use the same screen
	if !open {
		screen = b.authorScreen(rec)
		b.edit.Screens[recordOf(op)] = screen
	}
	op.BaseVersion = screen.Version
	return op, screen, e, nil
}

// authorScreen returns the screen from which the author edits a record: the current one, or one opened
// earlier.
func (b *opBuilder) authorScreen(rec *crm.Record) Screen {
	current := b.workload.saveScreen(b.disk, b.r, rec)
	if b.pageAge == 0 {
		return current
	}
	open := b.workload.screens[screenKey{b.disk.Node, b.disk.Copy, keyOf(rec)}]
	return open[max(0, len(open)-1-b.pageAge)]
}

func (b *opBuilder) appendOp(op crm.Op, cells ...crm.Input) error {
	op.Cells = cells
	b.edit.Ops = append(b.edit.Ops, op)
	return nil
}

// fieldOf returns the entity's field with the given name.
func fieldOf(e *crm.Entity, name string) (*crm.Field, error) {
	if f := e.Field(name); f != nil {
		return f, nil
	}
	return nil, &crm.Error{Code: crm.CodeUnknownField, Item: e.Name + "." + name}
}

// make creates a record: make contact/c7 account=account/a3 ...
func (b *opBuilder) make() error {
	op, _, e, err := b.newOp(crm.OpCreate)
	if err != nil {
		return err
	}
	cells := map[string]string{}
	for _, title := range []string{"name", "last_name", "subject"} {
		if f := e.Field(title); f != nil && f.ID >= crm.FirstField {
			cells[title] = b.edit.ID.Canary()
		}
	}
	switch e.ID {
	case catalog.Order:
		cells["order_date"] = documentDate
	case catalog.Activity:
		cells["at"] = "2026-03-02T09:00:00Z"
	}
	for _, word := range b.words[2:] {
		name, value, _ := strings.Cut(word, "=")
		cells[name] = value
	}
	var in []crm.Input
	for _, f := range e.Fields {
		text, ok := cells[f.Name]
		if !ok {
			continue
		}
		value, err := valueOf(f, text)
		if err != nil {
			return err
		}
		in = append(in, crm.Input{Field: f.ID, Value: value})
	}
	return b.appendOp(op, in...)
}

// valueOf parses a field value. A link is given as a record name.
func valueOf(f *crm.Field, text string) (crm.Value, error) {
	if f.Kind == crm.Link && text != "" {
		return crm.LinkValue(idOf(text)), nil
	}
	v, err := f.ParseText(text)
	if f.Money {
		v = money.OrIn(v, "EUR")
	}
	return v, err
}

// set writes one field: set account/a3 description [value]. The default value is the edit's canary.
func (b *opBuilder) set() error {
	text := b.edit.ID.Canary()
	if len(b.words) > 3 {
		text = b.words[3]
	}
	return b.patch(b.words[2], text)
}

func (b *opBuilder) clear() error { return b.patch(b.words[2], "") }

// link points a record at another: link contact/c1 account account/a2.
func (b *opBuilder) link() error { return b.patch(b.words[2], b.words[3]) }

func (b *opBuilder) patch(field, text string) error {
	op, _, e, err := b.newOp(crm.OpPatch)
	if err != nil {
		return err
	}
	f, err := fieldOf(e, field)
	if err != nil {
		return err
	}
	value, err := valueOf(f, text)
	if err != nil {
		return err
	}
	return b.appendOp(op, crm.Input{Field: f.ID, Value: value})
}

// add increments a counter: add contact/c3 5.
func (b *opBuilder) add() error {
	op, _, _, err := b.newOp(crm.OpCounterAdd)
	if err != nil {
		return err
	}
	n, err := strconv.ParseInt(b.words[2], 10, 64)
	if err != nil {
		return err
	}
	return b.appendOp(op, crm.Input{Field: counterField, Value: crm.IntegerValue(n)})
}

// spend subtracts points, guarded by a sufficient balance: spend contact/c3 5.
func (b *opBuilder) spend() error {
	n, err := strconv.ParseInt(b.words[2], 10, 64)
	if err != nil {
		return err
	}
	op, _, _, err := b.newOp(crm.OpCounterAdd)
	if err != nil {
		return err
	}
	enoughPoints := crm.Guard{
		Kind:   crm.GuardAtLeast,
		Entity: op.Entity,
		Record: op.Record,
		Field:  counterField,
		Value:  crm.IntegerValue(n),
	}
	b.edit.Guards = append(b.edit.Guards, enoughPoints)
	return b.appendOp(op, crm.Input{Field: counterField, Value: crm.IntegerValue(-n)})
}

// tag adds or removes an element: tag account/a3 +vip.
func (b *opBuilder) tag() error {
	kind := crm.OpSetAdd
	if strings.HasPrefix(b.words[2], "-") {
		kind = crm.OpSetRemove
	}
	op, _, e, err := b.newOp(kind)
	if err != nil {
		return err
	}
	f, err := fieldOf(e, "tags")
	if err != nil {
		return err
	}
	return b.appendOp(op, crm.Input{Field: f.ID, Value: crm.ChoicesValue(b.words[2][1:])})
}

// tags replaces the whole set with the elements on the author's screen, minus the first, plus the given
// one: tags account/a3 vip.
func (b *opBuilder) tags() error {
	op, screen, e, err := b.newOp(crm.OpPatch)
	if err != nil {
		return err
	}
	f, err := fieldOf(e, "tags")
	if err != nil {
		return err
	}
	elems := screen.Values[f.ID].Set()
	if len(elems) > 0 {
		elems = elems[1:]
	}
	return b.appendOp(op, crm.Input{Field: f.ID, Value: crm.ChoicesValue(append(slices.Clone(elems), b.words[2])...)})
}

// move changes a stage or status from the value on the author's screen to the option with the given index:
// move opportunity/o3 stage 4.
func (b *opBuilder) move() error {
	op, screen, e, err := b.newOp(crm.OpTransition)
	if err != nil {
		return err
	}
	f, err := fieldOf(e, b.words[2])
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(b.words[3])
	if err != nil {
		return err
	}
	to := crm.ChoiceValue(f.Options[n%len(f.Options)].Value)
	return b.appendOp(op, crm.Input{Field: f.ID, Value: screen.Values[f.ID]}, crm.Input{Field: f.ID, Value: to})
}

func (b *opBuilder) delete() error {
	op, _, _, err := b.newOp(crm.OpDelete)
	if err != nil {
		return err
	}
	return b.appendOp(op)
}

// merge merges the first record into the second: merge account/a3 account/a1.
func (b *opBuilder) merge() error {
	op, _, _, err := b.newOp(crm.OpPatch)
	if err != nil {
		return err
	}
	b.edit.Ops = append(b.edit.Ops, crm.MergeOp(op.Entity, op.Record, idOf(b.words[2]), op.BaseVersion))
	return nil
}

func (b *opBuilder) restore() error {
	op, _, _, err := b.newOp(crm.OpRestore)
	if err != nil {
		return err
	}
	return b.appendOp(op)
}

// grant grants a territory to a site, or revokes it if the verb is revoke: grant r1 south.
func (b *opBuilder) grant() error {
	kind := crm.OpSetAdd
	if b.words[0] == "revoke" {
		kind = crm.OpSetRemove
	}
	b.words[1] = "site/" + b.words[1]
	op, _, _, err := b.newOp(kind)
	if err != nil {
		return err
	}
	return b.appendOp(op, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(b.words[2])})
}

// field adds a text field to accounts: field extra1 201.
func (b *opBuilder) field() error {
	n, err := strconv.Atoi(b.words[2])
	if err != nil {
		return err
	}
	e := *b.r.Schema().Entity("account")
	e.Fields = []*crm.Field{{ID: crm.FieldID(n), Name: b.words[1], Label: b.words[1], Kind: crm.Text, KindName: crm.Text.String()}}
	ops := crm.MetadataOps(&e)
	b.edit.Ops = append(b.edit.Ops, ops[len(ops)-1])
	return nil
}
