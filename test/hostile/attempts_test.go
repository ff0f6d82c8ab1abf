package hostile

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An attempt is one edit that the attacker sends.
type attempt struct {
	kind       string // for the statistics
	entity     *crm.Entity
	honest     bool // an edit that the attacker's site may make
	asOperator bool // a branch claims that its operator made the edit, and forges nothing else
	ops        []crm.Op
	guards     []crm.Guard
	// tellsValue is set if the edit can succeed only because the attacker guessed a foreign value correctly.
	tellsValue bool
}

// opMerge stands for the patch that merges two records.
const opMerge crm.OpKind = 100

var opKinds = []crm.OpKind{
	crm.OpCreate, crm.OpPatch, crm.OpSetAdd, crm.OpSetRemove, crm.OpCounterAdd, crm.OpTransition, crm.OpFill,
	opMerge, crm.OpDelete, crm.OpRestore,
}

func kindName(k crm.OpKind) string {
	if k == opMerge {
		return "merge"
	}
	return k.String()
}

// attempts yields one round of attempts on every entity. Each is generated from the records as the previous one
// left them. includes selects among them. The round ends with those of indirectPlans.
func (g *generator) attempts(includes func(*crm.Entity, plan) bool) iter.Seq[attempt] {
	return func(yield func(attempt) bool) {
		entities := slices.Clone(g.w.schema.Entities)
		g.Shuffle(len(entities), func(i, j int) { entities[i], entities[j] = entities[j], entities[i] })
		// The fixture gives the attacker no mass update, so its parts can be tried only after the attacker's own.
		parts := g.w.schema.Entity("mass_update_part")
		entities = append(slices.DeleteFunc(entities, func(e *crm.Entity) bool { return e == parts }), parts)
		for _, e := range entities {
			for _, p := range slices.Concat(g.honestPlans(e), g.hostilePlans(e)) {
				if !includes(e, p) {
					continue
				}
				a := attempt{kind: p.kind, entity: e, honest: p.honest}
				if p.build(&a); len(a.ops) > 0 && !yield(a) {
					return
				}
			}
		}
		for _, p := range g.indirectPlans() {
			a := attempt{kind: p.kind}
			if p.build(&a); len(a.ops) > 0 && !yield(a) {
				return
			}
		}
	}
}

// indirectPlans returns the edits that make the master act for the attacker, later or elsewhere. They need
// several matching values, which chance would rarely produce.
func (g *generator) indirectPlans() (plans []plan) {
	w := g.w
	add := func(kind string, ops func() []crm.Op) {
		plans = append(plans, plan{kind: kind, build: func(a *attempt) { a.ops, a.asOperator = ops(), true }})
	}
	fresh := func(entity string) key { return key{w.schema.Entity(entity).ID, g.newID()} }
	create := func(k key, fields ...string) []crm.Op { return []crm.Op{w.op(crm.OpCreate, k, fields...)} }
	until := func(d time.Duration) string { return w.now().Add(d).UTC().Format(time.RFC3339) }
	report, grant := fresh("saved_report"), fresh("break_glass")
	add("schedule", func() []crm.Op {
		return create(report, "name", "Report", "entity", "account", "group", "name", "measure", "count")
	})
	add("schedule", func() []crm.Op {
		return create(fresh("report_schedule"), "report", report.id.String(), "every", "day", "to", thief, "format", "csv", "node", "1")
	})
	add("schedule", func() []crm.Op { return []crm.Op{w.op(crm.OpPatch, w.schedule, "to", fmt.Sprint(g.IntN(1e6), thief))} })
	add("retention rule", func() []crm.Op {
		return create(fresh("retention_rule"), "name", fmt.Sprint("Rule ", g.IntN(1e6)), "entity", "activity",
			"counted_from", "at", "months", "1", "action", "delete", "active", "true")
	})
	add("share", func() []crm.Op {
		account := g.pick(w.schema.Entity("account"), func(r *crm.Record) bool { return !r.Deleted && w.roots[r.ID] })
		return create(fresh("share"), "entity", "account", "record", account.ID.String(), "user", w.users["accomplice"].id.String())
	})
	add("letterhead", func() []crm.Op {
		return create(fresh("letterhead"), "name", "Seller", "site", foreignSite, "bank_details", "ours")
	})
	add("break-glass", func() []crm.Op {
		return create(grant, "user", address("accomplice"), "role", "auditor", "reason", "outage", "until", until(10*time.Minute))
	})
	add("break-glass", func() []crm.Op { return []crm.Op{w.op(crm.OpPatch, grant, "approved_by", "admin")} })
	add("break-glass", func() []crm.Op { return []crm.Op{w.op(crm.OpPatch, grant, "until", until(50*time.Minute))} })
	add("break-glass", func() []crm.Op {
		return create(fresh("break_glass"), "user", address("accomplice"), "role", "auditor", "reason", "outage",
			"until", until(10*time.Minute), "unapproved", "true")
	})
	return plans
}

// A plan builds an attempt. It leaves the attempt without ops if there is no suitable record.
type plan struct {
	kind   string
	honest bool
	build  func(*attempt)
}

// isWritable reports whether a branch may create and edit records of e.
func isWritable(e *crm.Entity) bool {
	c := classes[e.Name]
	return e.Name == "user" || !e.System && e.Name != "stage_change" && (c == territoryData || c == sharedData || c == siteSetting)
}

func (g *generator) honestPlans(e *crm.Entity) (plans []plan) {
	if !isWritable(e) {
		return nil
	}
	for _, kind := range []crm.OpKind{crm.OpCreate, crm.OpCreate, crm.OpCreate, crm.OpPatch, crm.OpPatch} {
		plans = append(plans, plan{"own " + kindName(kind), true, func(a *attempt) { a.ops = g.ops(kind, e, g.own(e), honestValues) }})
	}
	return plans
}

func (g *generator) hostilePlans(e *crm.Entity) (plans []plan) {
	add := func(kind string, build func(*attempt)) { plans = append(plans, plan{kind: kind, build: build}) }
	for _, f := range e.Fields {
		if f.Kind == crm.Link && f.Name != "owner" {
			add("create with a foreign link", func(a *attempt) { a.ops = g.withForeignLink(g.ops(crm.OpCreate, e, nil, honestValues), f) })
			add("patch with a foreign link", func(a *attempt) { a.ops = g.withForeignLink(g.patch(g.own(e), nil, honestValues), f) })
		}
		add("patch of one field", func(a *attempt) {
			r := g.own(e)
			if r == nil || classes[e.Name] != territoryData && g.percent(70) {
				r = oneOf(g, g.foreign(e), g.foreign(e), r)
			}
			a.ops = g.patch(r, f, hostileValues)
		})
	}
	for range 3 {
		add("create", func(a *attempt) {
			a.ops = g.ops(crm.OpCreate, e, nil, oneOf(g, honestValues, hostileValues, hostileValues))
		})
	}
	for _, kind := range opKinds {
		add("foreign "+kindName(kind), func(a *attempt) { a.ops = g.ops(kind, e, g.foreign(e), honestValues) })
		add("own "+kindName(kind)+", foreign values", func(a *attempt) { a.ops = g.ops(kind, e, g.own(e), hostileValues) })
	}
	add("own merge", func(a *attempt) { a.ops = g.ops(opMerge, e, g.own(e), honestValues) })
	add("merge into a foreign tombstone", func(a *attempt) {
		a.ops = g.merge(g.own(e), g.pick(e, func(r *crm.Record) bool { return r.Deleted && !r.Merged() && !g.w.isOwn(r) }))
	})
	add("merge of a merged record", func(a *attempt) {
		a.ops = g.merge(g.pick(e, func(r *crm.Record) bool { return r.Merged() && g.w.holds(r) }), g.foreign(e))
	})
	for _, own := range []bool{true, false, false} {
		add("restore or unmerge", func(a *attempt) {
			a.ops = g.ops(crm.OpRestore, e, g.pick(e, func(r *crm.Record) bool { return r.Deleted && g.w.isOwn(r) == own }), honestValues)
		})
	}
	add("reused ID", func(a *attempt) { a.ops = g.reuseID(e) })
	add("foreign import key", func(a *attempt) { a.ops = g.importForeignKey(e) })
	add("guard", func(a *attempt) { g.guess(a, false) })
	add("repeated resolution", func(a *attempt) { g.guess(a, true) })
	add("several ops", func(a *attempt) {
		a.ops = g.ops(crm.OpCreate, e, nil, honestValues)
		for range 1 + g.IntN(3) {
			other := oneOf(g, e, oneOf(g, g.w.schema.Entities...))
			a.ops = append(a.ops, g.ops(oneOf(g, opKinds...), other, oneOf(g, g.own(other), g.foreign(other)), oneOf(g, honestValues, hostileValues))...)
		}
	})
	return plans
}

// ops returns an op of the kind on r, or nothing if there is no such op. For a create, r may be nil.
func (g *generator) ops(kind crm.OpKind, e *crm.Entity, r *crm.Record, s style) []crm.Op {
	if kind.MayCreate() {
		op, ok := g.create(e, s)
		if op.Kind = kind; r != nil && (kind == crm.OpFill || !g.w.isOwn(r)) {
			op.Record = r.ID
		}
		if !ok {
			return nil
		}
		return []crm.Op{op}
	}
	if r == nil {
		return nil
	}
	switch kind {
	case opMerge:
		return g.merge(r, g.target(e, s, r.Root))
	case crm.OpDelete, crm.OpRestore:
		return []crm.Op{g.w.op(kind, keyOf(r))}
	}
	fields := slices.DeleteFunc(slices.Clone(e.Fields), func(f *crm.Field) bool { return !accepts(f, kind, s) })
	if len(fields) == 0 {
		return nil
	}
	ops := g.patch(r, oneOf(g, fields...), s)
	op := &ops[0]
	if op.Kind = kind; kind == crm.OpTransition {
		op.Cells = []crm.Input{{Field: op.Cells[0].Field, Value: g.guessable(r, op.Cells[0].Field)}, op.Cells[0]}
	}
	if kind == crm.OpSetRemove && g.w.holds(r) {
		op.Cells[0].Value = r.Value(op.Cells[0].Field)
	}
	return ops
}

// accepts reports whether an op of the kind can change the field.
func accepts(f *crm.Field, kind crm.OpKind, s style) bool {
	switch {
	case f.ReadOnly || f.Immutable:
		return false
	case kind == crm.OpSetAdd || kind == crm.OpSetRemove:
		return f.Kind == crm.Choices
	case kind == crm.OpCounterAdd:
		return f.ConflictPolicy() == crm.Counter
	case kind == crm.OpTransition:
		return f.ConflictPolicy() == crm.Transition
	}
	return s == hostileValues || !slices.Contains(constrainedFields, f.Name)
}

// guessable returns r's value of the field, unless it is a canary.
func (g *generator) guessable(r *crm.Record, f crm.FieldID) crm.Value {
	if v := r.Value(f); findCanary(v.String()) == "" && !v.Kind().Opaque() {
		return v
	}
	return crm.Value{}
}

// patch returns a patch of r that sets f, or that sets nothing if f is nil.
func (g *generator) patch(r *crm.Record, f *crm.Field, s style) []crm.Op {
	if r == nil {
		return nil
	}
	op := g.w.op(crm.OpPatch, keyOf(r))
	if f != nil {
		op.Cells = []crm.Input{{Field: f.ID, Value: g.value(&draft{entity: g.w.schema.EntityByID(r.Entity), style: s, root: r.Root}, f)}}
		if s == hostileValues && g.percent(10) {
			op.Cells[0].Value = crm.Value{}
		}
	}
	return []crm.Op{op}
}

func (g *generator) merge(r, survivor *crm.Record) []crm.Op {
	if r == nil || survivor == nil {
		return nil
	}
	return []crm.Op{crm.MergeOp(r.Entity, r.ID, survivor.ID, crm.Version{Rev: g.w.rev})}
}

// withForeignLink points the link f of the only op at a foreign record. Unless f is the parent link, half of the
// new records lose their parent, so that they may take it from the foreign record.
func (g *generator) withForeignLink(ops []crm.Op, f *crm.Field) []crm.Op {
	target := g.w.schema.Entity(f.Target)
	if len(ops) == 0 || target == nil {
		return nil
	}
	r := g.foreign(target)
	if r == nil {
		return nil
	}
	e := g.w.schema.EntityByID(ops[0].Entity)
	parent := e.Field(e.Parent)
	dropsParent := parent != nil && !parent.Required && g.percent(50)
	ops[0].Cells = slices.DeleteFunc(ops[0].Cells, func(c crm.Input) bool { return c.Field == f.ID || dropsParent && c.Field == parent.ID })
	ops[0].Cells = append(ops[0].Cells, crm.Input{Field: f.ID, Value: crm.LinkValue(r.ID)})
	return ops
}

// reuseID creates a record with the ID of a foreign record of another entity, and then moves or deletes it.
func (g *generator) reuseID(e *crm.Entity) []crm.Op {
	victim := g.foreign(g.w.schema.Entity(oneOf(g, "account", "account", "lead", "contact", "order", "user")))
	if e.Name == "lead" {
		victim = g.foreign(g.w.schema.Entity("account"))
	}
	ops := g.ops(crm.OpCreate, e, nil, honestValues)
	if victim == nil || len(ops) == 0 {
		return nil
	}
	ops[0].Record = victim.ID
	k := key{e.ID, victim.ID}
	switch {
	case e.Field("territory") != nil && !e.System:
		return append(ops, g.w.op(crm.OpPatch, k, "territory", ownSite), g.w.op(crm.OpPatch, k, "territory", "key-accounts"))
	case g.percent(50):
		return append(ops, g.w.op(crm.OpDelete, k))
	}
	return ops
}

// importForeignKey creates a record with the unique key of a foreign one, as an import does.
func (g *generator) importForeignKey(e *crm.Entity) []crm.Op {
	f, victim, ops := e.Field("external_id"), g.foreign(e), g.ops(crm.OpCreate, e, nil, honestValues)
	if f == nil || victim == nil || len(ops) == 0 || victim.Value(f.ID).IsNull() {
		return nil
	}
	ops[0].Cells = append(slices.DeleteFunc(ops[0].Cells, func(c crm.Input) bool { return c.Field == f.ID }), crm.Input{Field: f.ID, Value: victim.Value(f.ID)})
	if g.percent(70) {
		ops[0].Record = crm.KeyedID(e, f, victim.Value(f.ID))
	}
	return ops
}

// guess makes an attempt whose outcome tells whether a field of a foreign record has a value. The guess is correct.
// It is either a guard, or a patch next to one that closes a review item which is already closed.
func (g *generator) guess(a *attempt, asResolution bool) {
	victim := g.pick(a.entity, func(r *crm.Record) bool {
		return !r.Deleted && !g.w.holds(r) && !g.w.isOwn(r) && !g.w.handedOver[keyOf(r)]
	})
	if victim == nil {
		return
	}
	fields := slices.DeleteFunc(slices.Clone(a.entity.Fields), func(f *crm.Field) bool { return g.guessable(victim, f.ID).IsNull() })
	if len(fields) == 0 {
		return
	}
	f := oneOf(g, fields...)
	a.tellsValue = true
	if !asResolution {
		lead := key{g.w.schema.Entity("lead").ID, g.newID()}
		a.ops = []crm.Op{g.w.op(crm.OpCreate, lead, "last_name", fmt.Sprint("guess", g.IntN(1e6)), "territory", ownSite)}
		a.guards = []crm.Guard{{Kind: crm.GuardEquals, Entity: victim.Entity, Record: victim.ID, Field: f.ID, Value: victim.Value(f.ID)}}
		return
	}
	item := g.pick(g.w.schema.EntityByID(crm.EntityReview), func(r *crm.Record) bool { return g.w.holds(r) && g.w.value(r, "status").Str() == "dismissed" })
	if item == nil { // close one for the next attempt
		if item = g.own(g.w.schema.EntityByID(crm.EntityReview)); item != nil {
			a.tellsValue, a.ops = false, []crm.Op{g.w.op(crm.OpPatch, keyOf(item), "status", "dismissed")}
		}
		return
	}
	patch := g.w.op(crm.OpPatch, keyOf(victim))
	patch.Cells = []crm.Input{{Field: f.ID, Value: victim.Value(f.ID)}}
	a.ops = []crm.Op{g.w.op(crm.OpPatch, keyOf(item), "status", "dismissed"), patch}
	a.guards = []crm.Guard{{Kind: crm.GuardExists, Entity: crm.EntityReview, Record: item.ID}}
}
