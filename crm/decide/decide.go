package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Env holds the inputs of a decision other than the records and the mutation. Everything in it comes
// from the Raft entry or from decided state, never from a clock.
type Env struct {
	Rev      crm.Rev                    // revision of this decision; Pending at a replica
	HLC      crm.HLC                    // effective time of the Mutation
	Received crm.HLC                    // when the leader received the Mutation; 0 at a replica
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
	whole, err := d.m, checkBounds(m)
	if err == nil {
		err = d.run()
	}
	if rej, ok := asRejection(err); ok {
		if d.merges.autoMerged { // an automatic merge must not fail the edit, so retry without it
			env.Matcher = suggestOnly{env.Matcher}
			return Decide(v, m, env)
		}
		d.m = whole // see unifyUsers
		return d.rejectedDecision(rej)
	}
	if err != nil {
		return crm.Decision{}, fmt.Errorf("decide %d/%d: %w", m.Node, m.Seq, err)
	}
	return d.decision(), nil
}

// A decider applies the ops of one mutation, and then runs the passes that [decider.run] lists. Its parts own their
// state and, except for the merger, see only the workspace.
type decider struct {
	workspace
	knowledge
	reviewList

	merges    merger
	numbering numberer
	scopes    scopeCheck

	nextSchema     *crm.Schema                               // the schema after the mutation; nil: unchanged
	uniqueKeyCache map[entityField]map[string][]crm.RecordID // see recordsByUniqueKey
	sourceTimes    map[crm.RecordRef]crm.Value               // see assignSourceTime
}

func newDecider(v crm.View, m *crm.Mutation, env Env) *decider {
	m = withCurrentNumbers(v.Schema(), withTruncatedNames(m), env.Lineage)
	d := &decider{workspace: workspace{
		View:     &cachingView{View: v},
		schema:   v.Schema(),
		builtins: env.Business.Builtins(),
		m:        m,
		env:      env,
		stamp:    crm.Stamp{Rev: env.Rev, HLC: env.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor},
		working:  make(map[crm.RecordRef]*crm.Record, min(len(m.Ops), maxCached)),
	}}
	d.knowledge.workspace = &d.workspace
	d.reviewList.workspace = &d.workspace
	d.numbering.workspace = &d.workspace
	d.scopes.workspace = &d.workspace
	d.merges.decider = d
	return d
}

func (d *decider) run() error {
	if len(d.m.Ops) == 0 {
		return reject(crm.CodeInvalid, "ops", "the mutation changes nothing")
	}
	if d.m.Intent == crm.IntentRedact && d.byCluster() {
		return redact(d)
	}
	if d.m.Intent == crm.IntentReapplyRevocations && d.byCluster() {
		return reapplyRevocations(d)
	}
	if err := checkOpIDs(d.m.Ops); err != nil {
		return err
	}
	if repeated, err := repeatsResolution(d); repeated || err != nil {
		return err
	}
	if err := unifyUsers(d); err != nil || len(d.m.Ops) == 0 {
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
	lostValues := takeValuesOfLostFields(d)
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
	if err := parkValuesOfLostFields(d, lostValues); err != nil {
		return err
	}
	if err := checkLinkTerritories(d); err != nil {
		return err
	}
	if err := d.merges.matchDuplicates(); err != nil {
		return err
	}
	if err := d.merges.redirectTouchedLinks(); err != nil {
		return err
	}
	if err := d.scopes.checkScopes(); err != nil {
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
	recordFormerDefaults(d)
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
	if err := deleteUsedRecoveryCode(d); err != nil {
		return err
	}
	if err := logRevocations(d); err != nil {
		return err
	}
	if err := d.placeCredentials(); err != nil {
		return err
	}
	markImport(d)
	return d.checkSizes()
}

func (d *decider) decision() crm.Decision {
	dec := crm.Decision{Outcome: d.outcome, Numbers: d.numbering.numbers, Violation: d.violation}
	d.placeReviews()
	dec.Writes = append(d.written, d.reviews...)
	dec.Outcome.Node, dec.Outcome.Seq, dec.Outcome.Rev = d.m.Node, d.m.Seq, d.env.Rev
	dec.Outcome.Kind = max(dec.Outcome.Kind, crm.Accepted)
	return dec
}
