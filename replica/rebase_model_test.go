package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A model is a branch and a master that edit a few related records, so that pending edits depend on each
// other and on the master's edits. It runs in one goroutine: each step is a commit, a decision or a batch.
type model struct {
	rapid.TB
	m    *scriptedMaster
	feed *scriptedFeed
	r    *Replica
	dir  string
	now  time.Time
	sent crm.Seq // last Seq of the branch that the masters have
}

// After every batch, the overlay and the dependency keys must equal the result of a full rebase.
func TestRebaseAffected_MatchesFullRebase(t *testing.T) {
	files := newModelFiles(t)
	rapid.Check(t, func(rt *rapid.T) {
		x := files.open(t, rt)
		defer x.close()
		rt.Repeat(map[string]func(*rapid.T){
			"branch":      x.commitSeveral,
			"head office": x.editAtMaster,
			"role":        x.changeRole,
			"decide":      x.decide,
			"batch":       x.checked(x.batch),
			"busy batch":  x.checked(x.busyBatch),
			"crash":       x.checked(x.crash),
			"restart":     x.checked(x.restart),
		})
	})
}

// modelFiles are the initial files that every run of the model starts from.
type modelFiles struct {
	dir  string
	seq  crm.Seq // last Seq of the master's own edits
	head crm.Rev
}

func newModelFiles(t *testing.T) modelFiles {
	t.Helper()
	m := newCatalogMaster(t)
	for i := range 3 {
		m.edit(account(fmt.Sprint("account ", i), text(accTerritory, "north")))
	}
	for _, e := range []crm.EntityID{catalog.Contact, catalog.Order} {
		m.edit(crm.MetadataOps(&crm.Entity{ID: e, Fields: []*crm.Field{{ID: modelSinceField, Name: "since", Label: "Since", Kind: crm.Instant}}})[1])
	}
	for _, name := range []string{"contact 0", "contact 1", "order 0", "order 1", "line 0", "line 1", "opportunity 0"} {
		m.edit(makeOp(name, "account 0", "order 0"))
	}
	if o := m.editAt(time.Now().UnixMilli(), modelRules()...); o.Kind != crm.Accepted {
		t.Fatal(o.Message)
	}
	for _, req := range catalog.RoleRequests("setup") {
		m.edit(req.Ops...)
	}
	m.edit(create(catalog.User, modelUser, crm.Input{Field: 18, Value: crm.EmailValue(modelUser)}, text(19, "Ana"), text(21, lisbon),
		crm.Input{Field: userRoles, Value: crm.ChoicesValue("sales")}))
	f := modelFiles{dir: t.TempDir(), seq: m.seq, head: m.head()}
	r, err := Open(modelConfig(f.dir, time.Now))
	if err != nil {
		t.Fatal(err)
	}
	r.state.updatePosition(func(p *position) { p.timeline = m.timeline }) // as a Welcome would
	m.states[replicaNode] = &store.NodeState{Node: replicaNode}
	if err := (&pull{applier: r.applier}).handleBatch((&scriptedFeed{m: m, node: replicaNode, bootstrap: true}).next()); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	copyFile(t, m.db.Path(), filepath.Join(f.dir, "master.db"))
	return f
}

// modelRules returns rules that read other records, previous values and timestamps: everything that may
// differ between the masters' result and the optimistic one.
func modelRules() (ops []crm.Op) {
	for i, r := range []crm.Rule{
		{Entity: "contact", Kind: crm.RuleValidation, Expression: `account.description != "text 2"`},
		{Entity: "contact", Kind: crm.RuleDefault, Field: "since", Expression: `account.created_at`},
		{Entity: "order", Kind: crm.RuleDefault, Field: "since", Expression: `account.updated_at`},
		{Entity: "order", Kind: crm.RuleDefault, Field: "region", Expression: `account.name`},
		{Entity: "order", Kind: crm.RuleMove, Field: "description", Expression: `was.description != "text 1" || total < 10`},
		{Entity: "opportunity", Kind: crm.RuleComputed, Field: "next_step", Expression: `description + ", " + name`},
	} {
		ops = append(ops, create(crm.EntityRule, fmt.Sprint("rule ", i), text(crm.RuleName, fmt.Sprint("rule ", i)), text(crm.RuleEntity, r.Entity),
			crm.Input{Field: crm.RuleKindField, Value: crm.ChoiceValue(string(r.Kind))}, text(crm.RuleField, r.Field), text(crm.RuleExpression, r.Expression)))
	}
	return ops
}

func modelConfig(dir string, now func() time.Time) Config {
	return Config{Business: rule.Business{},
		Dir: dir, ID: ID{Cluster: "acme", Site: lisbon, Node: replicaNode}, Now: now, SliceSize: 2,
		Store: store.Options{NoSync: true, GrowBytes: growBytes},
		Dial:  func(context.Context, string) (net.Conn, error) { return nil, errors.New("network is unreachable") }, Masters: func() []string { return nil }}
}

func copyFile(t testing.TB, from, to string) {
	t.Helper()
	raw, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, raw, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (f modelFiles) open(t *testing.T, rt rapid.TB) *model {
	t.Helper()
	dir, err := os.MkdirTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"master.db", "base.db", "journal.db"} {
		copyFile(t, filepath.Join(f.dir, name), filepath.Join(dir, name))
	}
	db, err := store.Open(filepath.Join(dir, "master.db"), store.Options{NoSync: true, GrowBytes: growBytes})
	if err != nil {
		t.Fatal(err)
	}
	x := &model{TB: rt, dir: dir, now: time.Now()}
	x.m = &scriptedMaster{
		tb:              t,
		db:              db,
		timeline:        1,
		masterNode:      1,
		seq:             f.seq,
		clockCorrection: 300,
		states:          map[crm.NodeID]*store.NodeState{replicaNode: {Node: replicaNode}},
		site:            map[crm.NodeID]string{replicaNode: lisbon},
		changed:         make(chan struct{}),
		now:             x.tick,
	}
	x.feed = &scriptedFeed{m: x.m, node: replicaNode, cursor: f.head, sentRev: f.head, started: true}
	x.reopen()
	return x
}

func (x *model) tick() time.Time {
	x.now = x.now.Add(time.Second)
	return x.now
}

func (x *model) reopen() {
	r, err := Open(modelConfig(x.dir, x.tick))
	if err != nil {
		x.Fatal(err)
	}
	x.r = r
}

func (x *model) close() {
	for _, err := range []error{x.r.Close(), x.m.db.Close(), os.RemoveAll(x.dir)} {
		if err != nil {
			x.Fatal(err)
		}
	}
}

// checked returns a step that is followed by a comparison with a full rebase.
func (x *model) checked(step func(*rapid.T)) func(*rapid.T) {
	return func(t *rapid.T) {
		step(t)
		x.wantSameAsFullRebase(t)
	}
}

// wantSameAsFullRebase compares the incrementally rebased state with a full rebase.
func (x *model) wantSameAsFullRebase(t rapid.TB) {
	j, err := x.r.files.journal.Begin(true)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Rollback()
	err = x.r.files.base.View(func(tx *store.Tx) error {
		overlay, deps := x.state(j)
		rb, err := x.r.files.newRebaser(j, tx)
		if err != nil {
			return err
		}
		if err := rb.Rebuild(); err != nil {
			return err
		}
		wantOverlay, wantDeps := x.state(j)
		if diff := cmp.Diff(wantOverlay, overlay); diff != "" {
			t.Errorf("overlay (-full rebase +incremental):\n%s", diff)
		}
		if diff := cmp.Diff(wantDeps, deps); diff != "" {
			t.Errorf("dependency keys (-full rebase +incremental):\n%s", diff)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// state returns the overlay as text, and the dependency keys.
func (x *model) state(j *store.JournalTx) (overlay map[string]string, deps map[crm.Seq][]store.RecordKey) {
	raw, err := overlayBytes(j)
	if err != nil {
		x.Fatal(err)
	}
	overlay = map[string]string{}
	for k, b := range raw {
		rec, err := crm.DecodeRecord(k.Entity, k.ID, b)
		if err != nil {
			x.Fatal(err)
		}
		overlay[k.String()] = fmt.Sprintf("%+v", *rec)
	}
	deps = map[crm.Seq][]store.RecordKey{}
	for e, err := range j.Outbox(0) {
		if err != nil {
			x.Fatal(err)
		}
		if deps[e.Seq], err = j.Touched(e.Seq); err != nil {
			x.Fatal(err)
		}
	}
	return overlay, deps
}

// commitSeveral makes several edits at the branch.
func (x *model) commitSeveral(t *rapid.T) {
	for range rapid.IntRange(1, 6).Draw(t, "edits") {
		x.commit(t)
	}
}

// commit makes an edit, which the branch may refuse.
func (x *model) commit(t *rapid.T) {
	actor := rapid.SampledFrom([]string{"bea", modelUser}).Draw(t, "actor")
	req := crm.Request{Actor: actor, Intent: "test", Ops: x.ops(t, x.version), Guards: x.guards(t)}
	_, err := x.r.Commit(t.Context(), req)
	if code := crm.CodeOf(err); err != nil && (code == "" || code == crm.CodeInternal) {
		t.Fatal(err)
	}
}

// version returns the record version that a reader at the branch gets now.
func (x *model) version(e crm.EntityID, record crm.RecordID) (version crm.Version) {
	_, err := x.r.Read(context.Background(), crm.Consistency{}, func(r *store.Reader) error {
		rec, err := r.Record(e, record)
		if rec != nil {
			version = r.Version(rec)
		}
		return err
	})
	if err != nil {
		x.Fatal(err)
	}
	return version
}

func (x *model) editAtMaster(t *rapid.T) {
	ops := x.ops(t, func(crm.EntityID, crm.RecordID) crm.Version { return crm.Version{Timeline: 1, Rev: x.m.head()} })
	x.m.editAt(x.tick().UnixMilli(), ops...)
}

func (x *model) changeRole(t *rapid.T) {
	role := crm.Input{Field: userRoles, Value: crm.ChoicesValue(rapid.SampledFrom([]string{"sales", "manager", "service"}).Draw(t, "role"))}
	x.m.editAt(x.tick().UnixMilli(), patch(catalog.User, modelUser, crm.Version{Timeline: 1, Rev: x.m.head()}, role))
}

// decide pushes part of the outbox to the master.
func (x *model) decide(t *rapid.T) { x.push(t, rapid.IntRange(1, 4).Draw(t, "mutations")) }

func (x *model) push(t rapid.TB, n int) {
	f := &syncproto.Push{First: x.sent + 1}
	err := x.r.files.journal.View(func(j *store.JournalTx) error {
		for e, err := range j.Outbox(x.sent) {
			if err != nil || len(f.Mutations) == n {
				return err
			}
			f.Mutations = append(f.Mutations, e.Bytes)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(f.Mutations) == 0 {
		t.Skip("nothing to decide")
	}
	x.sent = x.m.handleFrame(replicaNode, f).(*syncproto.Pushed).Seq
}

func (x *model) batch(t *rapid.T) {
	b := x.feed.next()
	if b == nil {
		t.Skip("nothing new")
	}
	if err := (&pull{applier: x.r.applier}).handleBatch(b); err != nil {
		t.Fatal(err)
	}
}

// busyBatch applies a batch while the branch makes an edit before each slice of the rebase.
func (x *model) busyBatch(t *rapid.T) {
	b := x.feed.next()
	if b == nil {
		t.Skip("nothing new")
	}
	c := &change{applier: x.r.applier, batch: b, items: b.Items, fullTerritories: b.FullTerritories, outcomes: b.Outcomes}
	err := x.r.files.base.Update(c.apply)
	c.reapplyAll = rapid.Bool().Draw(t, "settings changed")
	for s, done := c.newIncrementalRebase(), false; !done && err == nil; {
		x.commit(t)
		err = x.r.files.editJournal(func(j *store.JournalTx, tx *store.Tx) (err error) {
			done, err = c.syncSlice(j, tx, s)
			return err
		})
	}
	if err := errors.Join(err, c.publish()); err != nil {
		t.Fatal(err)
	}
}

func (x *model) restart(t *rapid.T) {
	if err := x.r.Close(); err != nil {
		t.Fatal(err)
	}
	x.reopen()
}

// crash restarts the branch between a batch's base transaction and its journal transaction.
func (x *model) crash(t *rapid.T) {
	b := x.feed.next()
	if b == nil {
		t.Skip("nothing new")
	}
	c := &change{applier: x.r.applier, batch: b, items: b.Items, fullTerritories: b.FullTerritories, outcomes: b.Outcomes}
	err := x.r.files.base.Update(func(tx *store.Tx) error {
		c.tx = tx
		return c.applySteps()
	})
	if err != nil {
		t.Fatal(err)
	}
	x.restart(t)
}

// The names of the model's records.
var modelNames = []string{
	"account 0", "account 1", "account 2", "contact 0", "contact 1", "contact 2",
	"order 0", "order 1", "order 2", "line 0", "line 1", "line 2", "opportunity 0", "opportunity 1",
}

var (
	modelEntity = map[string]crm.EntityID{
		"account":     catalog.Account,
		"contact":     catalog.Contact,
		"order":       catalog.Order,
		"line":        catalog.OrderLine,
		"opportunity": catalog.Opportunity,
	}
	modelTextField = map[crm.EntityID]crm.FieldID{
		catalog.Account:     accDescription,
		catalog.Contact:     37,
		catalog.Order:       31,
		catalog.OrderLine:   24,
		catalog.Opportunity: 31,
	}
	modelParentField = map[crm.EntityID]crm.FieldID{catalog.Contact: 18, catalog.Order: 19, catalog.Opportunity: 19}
)

const (
	modelUniqueField   = crm.FieldID(16)
	modelSinceField    = crm.FieldID(900)
	userRoles          = crm.FieldID(28)
	opportunityContact = crm.FieldID(20)
	modelUser          = "ana@example.com" // has the permissions of her role, whereas those of bea are not checked
)

func entityOf(name string) crm.EntityID { return modelEntity[name[:len(name)-2]] }

// makeOp returns an op that creates the named record. A contact, order or opportunity is created in
// inAccount, and a line in inOrder.
func makeOp(name, inAccount, inOrder string, cells ...crm.Input) crm.Op {
	switch e := entityOf(name); e {
	case catalog.Account:
		return account(name, cells...)
	case catalog.Contact:
		return create(e, name, append(cells, text(22, name), crm.Input{Field: 18, Value: crm.LinkValue(id(inAccount))})...)
	case catalog.Order:
		return orderOp(name, inAccount, cells...)
	case catalog.Opportunity:
		return create(e, name, append(cells, text(18, name), crm.Input{Field: 19, Value: crm.LinkValue(id(inAccount))})...)
	default:
		order := crm.Input{Field: 18, Value: crm.LinkValue(id(inOrder))}
		quantity := crm.Input{Field: 21, Value: crm.DecimalValue(1, 0, "")}
		price := crm.Input{Field: 22, Value: crm.DecimalValue(5, 0, "EUR")}
		return create(e, name, append(cells, order, quantity, price)...)
	}
}

// ops draws one or two ops. readVersion returns the record version that the author read.
func (x *model) ops(t *rapid.T, readVersion func(crm.EntityID, crm.RecordID) crm.Version) []crm.Op {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) crm.Op {
		name := rapid.SampledFrom(modelNames).Draw(t, "record")
		op := x.op(t, name)
		if op.Kind != crm.OpCreate && rapid.Bool().Draw(t, "seen") {
			op.BaseVersion = readVersion(op.Entity, op.Record)
		}
		return op
	}), 1, 2).Draw(t, "ops")
}

func (x *model) op(t *rapid.T, name string) crm.Op {
	e, index := entityOf(name), rapid.IntRange(0, 2)
	value := crm.Input{Field: modelTextField[e], Value: crm.TextValue(fmt.Sprint("text ", index.Draw(t, "text")))}
	key := crm.Input{Field: modelUniqueField, Value: crm.TextValue(fmt.Sprint("key ", index.Draw(t, "key")))}
	op := crm.Op{Kind: crm.OpPatch, Entity: e, Record: id(name)}
	opNames := []string{
		"create", "text", "text", "key", "move", "territory", "delete", "restore", "status", "points", "amount", "merge", "link",
	}
	switch rapid.SampledFrom(opNames).Draw(t, "op") {
	case "create":
		cells := []crm.Input{value}
		if rapid.Bool().Draw(t, "keyed") {
			cells = append(cells, key)
		}
		return makeOp(name, fmt.Sprint("account ", index.Draw(t, "account")), fmt.Sprint("order ", index.Draw(t, "order")), cells...)
	case "key":
		op.Cells = []crm.Input{key}
	case "link": // not to the parent
		contact := crm.Input{Field: opportunityContact, Value: crm.LinkValue(id(fmt.Sprint("contact ", index.Draw(t, "contact"))))}
		return patch(catalog.Opportunity, "opportunity 0", crm.Version{}, contact)
	case "delete":
		op.Kind = crm.OpDelete
	case "merge":
		return crm.MergeOp(e, op.Record, id(fmt.Sprint(name[:len(name)-1], index.Draw(t, "into"))), crm.Version{})
	case "restore":
		op.Kind = crm.OpRestore
	case "move":
		if f, ok := modelParentField[e]; ok {
			op.Cells = []crm.Input{{Field: f, Value: crm.LinkValue(id(fmt.Sprint("account ", index.Draw(t, "to"))))}}
			return op
		}
		op.Cells = []crm.Input{value}
	case "territory":
		if e == catalog.Account {
			op.Cells = []crm.Input{text(accTerritory, rapid.SampledFrom([]string{"north", "south"}).Draw(t, "territory"))}
			return op
		}
		op.Cells = []crm.Input{value}
	case "status":
		if e == catalog.Order {
			op.Cells = []crm.Input{{Field: 21, Value: crm.ChoiceValue(rapid.SampledFrom([]string{"open", "confirmed", "shipped"}).Draw(t, "status"))}}
			return op
		}
		if e == catalog.Opportunity {
			op.Cells = []crm.Input{{Field: 24, Value: crm.ChoiceValue(rapid.SampledFrom([]string{"Qualification", "Proposal", "Closed Won"}).Draw(t, "stage"))}}
			return op
		}
		op.Cells = []crm.Input{value}
	case "points":
		if e == catalog.Contact {
			op.Kind, op.Cells = crm.OpCounterAdd, []crm.Input{{Field: 38, Value: crm.IntegerValue(1)}}
			return op
		}
		op.Cells = []crm.Input{value}
	case "amount": // an order total, which is overridden if there are lines, or a line quantity
		if f, ok := map[crm.EntityID]crm.FieldID{catalog.Order: 29, catalog.OrderLine: 21}[e]; ok {
			op.Cells = []crm.Input{{Field: f, Value: crm.DecimalValue(int64(index.Draw(t, "amount")), 0, "")}}
			return op
		}
		op.Cells = []crm.Input{value}
	default:
		op.Cells = []crm.Input{value}
	}
	return op
}

// guards occasionally draws a guard, which makes an edit's outcome depend on changes to another record.
func (x *model) guards(t *rapid.T) []crm.Guard {
	if rapid.IntRange(0, 2).Draw(t, "guarded") > 0 {
		return nil
	}
	name := rapid.SampledFrom(modelNames).Draw(t, "guard")
	kinds := []crm.GuardKind{crm.GuardExists, crm.GuardAbsent, crm.GuardEquals, crm.GuardAtMost}
	g := crm.Guard{Entity: entityOf(name), Record: id(name), Kind: rapid.SampledFrom(kinds).Draw(t, "condition")}
	switch g.Kind {
	case crm.GuardEquals:
		g.Field, g.Value = modelTextField[g.Entity], crm.TextValue(fmt.Sprint("text ", rapid.IntRange(0, 2).Draw(t, "equals")))
	case crm.GuardAtMost: // "not changed since": the masters evaluate it with corrected timestamps
		g.Field, g.Value = crm.FieldUpdatedAt, crm.InstantMillis(x.now.UnixMilli()+x.m.clockCorrection/2)
	}
	return []crm.Guard{g}
}
