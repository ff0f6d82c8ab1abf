package crm

import (
	"iter"
	"slices"
	"time"
)

// A View is the state that a mutation is evaluated against: a master's decided records inside the deciding
// transaction, or a replica's base with its overlay. Its errors are storage failures, never faults of the
// mutation.
type View interface {
	Schema() *Schema
	// Record returns the live record or its tombstone, or nil if neither exists.
	Record(EntityID, RecordID) (*Record, error)
	// Lookup returns the live record whose unique field has the value, compared by [Field.EqualityKey].
	Lookup(*Entity, *Field, Value) (RecordID, bool, error)
	// Children yields the live records of c.Entity whose c.Field links to parent.
	Children(c Child, parent RecordID) iter.Seq2[*Record, error]
	// Deleted yields the tombstones of c.Entity whose c.Field links to parent.
	Deleted(c Child, parent RecordID) iter.Seq2[*Record, error]
	// Having yields the live records whose indexed field has the value, compared by [Field.EqualityKey] if
	// the field is an identifier, and by index key otherwise.
	Having(*Entity, *Field, Value) iter.Seq2[*Record, error]
	// Latest groups the live records by all fields of the index but the last, and yields from each group the record
	// with the greatest last field that does not exceed limit. It may yield other live records of the entity too.
	Latest(e *Entity, x Index, limit Value) iter.Seq2[*Record, error]
	// Under yields every live record whose Root is root, root itself excluded.
	Under(root RecordID) iter.Seq2[*Record, error]
	// Refused returns the id of the review item for the rejected mutation that would have created the record,
	// and whether there is one.
	Refused(RecordRef) (RecordID, bool, error)
	// TerritoryByCode returns the number of the territory with that code.
	TerritoryByCode(code string) (TerritoryID, bool, error)
	// NextNumber returns the number that the next territory or node gets.
	NextNumber(EntityID) (int64, error)
}

// A Request is an edit that no node has accepted yet. Once accepted, it becomes a Mutation.
type Request struct {
	Actor  string
	Intent string
	Ops    []Op
	Guards []Guard
	Result Result      // what the response to the request contains
	Key    *RequestKey // nil: the request has no idempotency key

	UTCOffset UTCOffset // of the actor's time zone now
}

// Mutation converts r to a mutation at a node whose base has lineage l. The caller sets its number, clock
// and chain hash. Each op's BaseVersion is narrowed to what the node can verify: a version from another
// node covers no pending edits, one from an earlier timeline is capped at the fork, and one from an
// unknown timeline covers nothing.
func (r Request) Mutation(node NodeID, l Lineage) *Mutation {
	m := &Mutation{Node: node, Timeline: l.Timeline, UTCOffset: r.UTCOffset, Actor: r.Actor, Intent: r.Intent, Ops: slices.Clone(r.Ops), Guards: r.Guards}
	if r.Key != nil {
		m.Key, m.Result = r.Key, r.Result
	}
	for i := range m.Ops {
		op := &m.Ops[i]
		op.Cells, op.BaseVersion = slices.Clone(op.Cells), l.narrowVersion(op.BaseVersion, node)
		op.BaseVersion.Timeline = uint32(m.Timeline)
	}
	return m
}

// A Receipt reports the status of a Request.
type Receipt struct {
	Node    NodeID
	Seq     Seq
	Outcome *Outcome // nil while the edit is only saved locally

	// A node's Commit leaves the rest empty; app.Write fills it in.
	Intent   string
	Result   Result
	Replayed bool // an earlier attempt with the same idempotency key committed the edit
}

// Level is a consistency level: how up to date the data of a read must be.
type Level string

// The consistency levels.
const (
	Local   Level = "local"   // this node's current state
	Session Level = "session" // at least as new as the session token
	Bounded Level = "bounded" // at most MaxStale behind the master
	Leader  Level = "leader"  // linearizable, through the leader
)

// A Consistency is a Level with its parameters.
type Consistency struct {
	Level    Level
	MaxStale time.Duration // for Bounded
	Session  SessionToken  // for Session
}

// A SessionToken is the position that a reader has reached: everything decided up to Rev in Timeline, plus
// Node's mutations up to Seq.
type SessionToken struct {
	Timeline uint64
	Rev      Rev
	Node     NodeID
	Seq      Seq
}

// Freshness describes how current the data behind a read is.
type Freshness struct {
	SessionToken
	AsOf      time.Time // when Rev was the masters' latest revision, as far as this node knows
	Pending   int       // number of this node's undecided mutations
	Connected bool      // whether the node is in contact with a master; on a master, whether there is a leader
}

// A Change notifies a subscriber that a record on this node has changed.
type Change struct {
	Entity   EntityID
	Record   RecordID
	Rev      Rev // Pending for a local edit that is not decided yet
	Deleted  bool
	MovedOut bool // the record moved out of the territories that this node holds
}

// A Decision is the outcome of a mutation and the records that it writes.
type Decision struct {
	Outcome Outcome
	Writes  []*Record        // new states, each record once, in order of first write
	Refused []Refusal        // records whose creation was rejected
	Numbers map[string]int64 // last document number issued, by series; see decide.Env.LastNumber

	// Violation is the first invariant that the mutation breaks although it is applied, or nil.
	Violation *Error
}

// TrialErr returns the error with which a node refuses a new edit, given its trial decision, or nil if the
// node may accept it. Besides rejections, it covers what the masters would tolerate in an edit that is
// already acknowledged, because the author can still correct it: a parked transition and a broken invariant.
func (d *Decision) TrialErr(op string) error {
	switch o := d.Outcome; {
	case !o.Applied(), o.Kind == Parked && o.Code == CodeTransition:
		return &Error{Code: o.Code, Op: op, Message: o.Message}
	case d.Violation != nil:
		return &Error{Code: d.Violation.Code, Op: op, Message: d.Violation.Error()}
	}
	return nil
}

// A Refusal links a record that was never created to the review item that explains why, so that later
// edits of the record can be grouped under that item.
type Refusal struct {
	Record     RecordRef
	ReviewItem RecordID
}

// CodeOfTerritory returns the code of a territory, or "" if v does not have it. It reverses [View.TerritoryByCode].
func CodeOfTerritory(v View, t TerritoryID) (string, error) {
	switch t {
	case Shared:
		return string(HomeShared), nil
	case HeadOffice:
		return string(HomeHeadOffice), nil
	}
	e := v.Schema().EntityByID(EntityTerritory)
	for r, err := range v.Having(e, e.FieldByID(TerritoryNumber), IntegerValue(int64(t))) {
		if err != nil {
			return "", err
		}
		return r.Value(TerritoryCode).Str(), nil
	}
	return "", nil
}
