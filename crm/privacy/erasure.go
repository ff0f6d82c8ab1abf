package privacy

import (
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// An Erasure builds the edits that carry out one person's request.
type Erasure struct {
	ID    crm.RecordID // of the erasure record that stands for the request
	Now   func() time.Time
	NewID func() crm.RecordID

	Timeline uint32 // in which the plans were made; see crm.Version
}

// Open returns the edit that records the request. From then on the masters finish it, even after a crash. absent lists
// further records of the person, as "entity:id", which a branch may still send.
func (x Erasure) Open(s *crm.Schema, p *Person, reason string, excluded []string, absent ...string) crm.Request {
	subjects := slices.Clone(absent)
	for _, r := range p.Records {
		subjects = append(subjects, crm.SubjectRef(s.EntityByID(r.Entity), r.ID))
	}
	return Edit(erasureOp(crm.OpCreate, x.ID, map[crm.FieldID]crm.Value{
		crm.ErasureReason:      crm.TextValue(reason),
		crm.ErasureRequestedAt: crm.InstantValue(x.Now()),
		crm.ErasurePerson:      crm.ChoicesValue(subjects...),
		crm.ErasureSearching:   crm.BoolValue(true),
		crm.ErasureExcluded:    crm.ChoicesValue(excluded...),
	}))
}

// EraseRecords returns the edit that erases up to 250 records, given as "entity:id", without a search.
func (x Erasure) EraseRecords(subjects []string, reason string) crm.Request {
	return Edit(erasureOp(crm.OpCreate, x.ID, map[crm.FieldID]crm.Value{
		crm.ErasureRecords:     crm.ChoicesValue(subjects...),
		crm.ErasureReason:      crm.TextValue(reason),
		crm.ErasureRequestedAt: crm.InstantValue(x.Now()),
	}))
}

// maxPartRecords is the number of records in one part of an erasure, well below the size limit of a mutation.
const maxPartRecords = 250

var outcomeFields = map[Outcome]crm.FieldID{Erased: crm.ErasureRecords, NameRetained: crm.ErasureNameRetained, Cleaned: crm.ErasureCleaned}

// Edits returns the edits that carry out a plan, in order, or none if nothing is left to do. The person comes last, so
// that no record stays as a placeholder only because another one has yet to be erased.
func (x Erasure) Edits(p *Plan) (out []crm.Request) {
	steps := slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool {
		return outcomeFields[s.Outcome] == 0 || s.Outcome == NameRetained && s.Record.Erased()
	})
	slices.Reverse(steps)
	out = append(x.erasedEmailEdits(p), x.FileEdits(p.files)...)
	if slices.ContainsFunc(steps, func(s Step) bool { return s.Relation == disclosure.Self && !s.Record.Erased() }) {
		out = append(out, x.AddressEdits(p.matcher)...)
	}
	for batch := range slices.Chunk(steps, maxPartRecords) {
		var redactions [][]crm.Op
		listed := map[crm.FieldID][]string{}
		for _, s := range batch {
			f := outcomeFields[s.Outcome]
			if listed[f] = append(listed[f], s.Subject()); s.Outcome == Cleaned {
				redactions = append(redactions, []crm.Op{x.redaction(s.Item)})
			}
		}
		for _, ops := range crm.PackEdits(redactions) {
			out = append(out, crm.Request{Actor: "cluster", Intent: crm.IntentRedact, Ops: ops})
		}
		// A redaction skips a record that has been moved, and an erased case cannot be continued after a crash.
		out = append(out, x.continuationEdits(batch)...)
		out = append(out, Edit(x.part(listed)))
	}
	return out
}

const maxRedactionBytes = crm.MaxMutation * 15 / 16

// redaction returns the op that removes the matches from an item. It sets a field whose matches are all in its history to
// its current value. Fields that do not fit in the edit are left to the next search.
func (x Erasure) redaction(i *Item) crm.Op {
	byCell := map[crm.FieldID][]Match{}
	for _, m := range i.Matches {
		if m.Applies() && m.Field != nil {
			byCell[m.cell] = append(byCell[m.cell], m)
		}
	}
	op := crm.Op{Kind: crm.OpPatch, Entity: i.Entity.ID, Record: i.Record.ID}
	op.BaseVersion = crm.Version{Timeline: x.Timeline, Rev: i.Record.Stamp.Rev}
	room := maxRedactionBytes
	for _, cell := range slices.Sorted(maps.Keys(byCell)) {
		v := redact(i.Row, byCell[cell])
		if v.Len() >= maxRedactionBytes { // only a copy in a review item can be so long
			v = crm.Value{}
		}
		if room -= v.Len(); room > 0 {
			op.Cells = append(op.Cells, crm.Input{Field: cell, Value: v})
		}
	}
	return op
}

// Report returns the edit that stores what a search found, given a plan without edits. b is the state before
// the search, and version is that of the erasure record.
func (x Erasure) Report(p *Plan, b Backlog, version crm.Version) crm.Request {
	var due, keptUntil crm.Value
	if !b.KeepUntil.IsZero() {
		keptUntil = crm.InstantValue(b.KeepUntil)
	}
	if !p.RetainedUntil.IsZero() {
		due = crm.DateValue(p.RetainedUntil)
	}
	op := erasureOp(crm.OpPatch, x.ID, map[crm.FieldID]crm.Value{
		crm.ErasureFindings:    p.findings(),
		crm.ErasureDue:         due,
		crm.ErasureSearching:   crm.BoolValue(b.Waiting),
		crm.ErasureKeptUntil:   keptUntil,
		crm.ErasureSearchedRev: crm.IntegerValue(int64(b.ArrivalRev)),
		crm.ErasureSearchedAt:  crm.InstantValue(x.Now()),
	})
	op.BaseVersion = version
	return Edit(op)
}

// Purge returns the op that makes the masters remove the stored identifiers from their disks. how is crm.ErasureRecords to
// erase them and destroy their key, or crm.ErasureCleaned if the same edit replaces them.
func (x Erasure) Purge(s *crm.Schema, how crm.FieldID) crm.Op {
	return x.part(map[crm.FieldID][]string{how: {crm.SubjectRef(s.EntityByID(crm.EntityErasureSearch), x.SearchID())}})
}

// SearchID returns the ID of the record of crm.EntityErasureSearch.
func (x Erasure) SearchID() crm.RecordID { return x.ID.Derive("search") }

// Cleaned returns the records from which the erasure has removed mentions so far.
func (x Erasure) Cleaned(v Records) ([]crm.RecordRef, error) {
	parts, err := partsOf(v, x.ID)
	return listedIn(v, parts, crm.ErasureCleaned), err
}

func (x Erasure) part(listed map[crm.FieldID][]string) crm.Op {
	values := map[crm.FieldID]crm.Value{crm.ErasureRequestedAt: crm.InstantValue(x.Now()), crm.ErasurePartOf: crm.TextValue(x.ID.String())}
	for f, subjects := range listed {
		values[f] = crm.ChoicesValue(subjects...)
	}
	return erasureOp(crm.OpCreate, x.NewID(), values)
}

func erasureOp(kind crm.OpKind, id crm.RecordID, values map[crm.FieldID]crm.Value) crm.Op {
	return crm.Op{Kind: kind, Entity: crm.EntityErasure, Record: id, Cells: inputsOf(values)}
}

// Edit returns an edit that the masters make for an erasure.
func Edit(ops ...crm.Op) crm.Request {
	return crm.Request{Actor: "cluster", Intent: crm.IntentErase, Ops: ops}
}

func partsOf(v Records, erasure crm.RecordID) (parts []*crm.Record, err error) {
	e := v.Schema().EntityByID(crm.EntityErasure)
	for part, err := range v.Having(e, e.FieldByID(crm.ErasurePartOf), crm.TextValue(erasure.String())) {
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// listedIn returns the distinct records that erasures list in the fields, except the stored identifiers.
func listedIn(v Records, erasures []*crm.Record, fields ...crm.FieldID) (refs []crm.RecordRef) {
	var subjects []string
	for _, erasure := range erasures {
		for _, f := range fields {
			subjects = append(subjects, erasure.Value(f).Set()...)
		}
	}
	slices.Sort(subjects)
	for _, subject := range slices.Compact(subjects) {
		if e, id, err := v.Schema().ParseSubject(subject); err == nil && e.ID != crm.EntityErasureSearch {
			refs = append(refs, e.Ref(id))
		}
	}
	return refs
}

// importPeriod is how long after a node's removal the masters can search its second copy for the persons that it had.
const importPeriod = 90 * 24 * time.Hour

// A Backlog describes the edits that branches made while they still had an erased person.
type Backlog struct {
	Waiting    bool      // a branch may have unsent ones
	KeepUntil  time.Time // until then, those of a removed branch may be imported, or copies recovered; zero if that is past
	ArrivalRev crm.Rev   // the last import of such a branch's second copy, recovery, or creation of one of the person's records
}

// KeepsIdentifiers reports whether the masters can still search for the person of an erasure.
func KeepsIdentifiers(erasure *crm.Record) bool {
	return erasure.Value(crm.ErasureSearching).Bool() || !erasure.Value(crm.ErasureKeptUntil).IsNull()
}

// BacklogOf returns the backlog of the erasure record that stands for a request.
func BacklogOf(v Records, erasure *crm.Record, now time.Time) (b Backlog, _ error) {
	for _, ref := range listedIn(v, []*crm.Record{erasure}, crm.ErasurePerson) {
		r, err := v.Record(ref.Entity, ref.ID)
		if err != nil {
			return b, err
		}
		if r != nil && !r.Erased() && r.Cell(crm.FieldCreatedAt) != nil {
			b.ArrivalRev = max(b.ArrivalRev, r.Cell(crm.FieldCreatedAt).Stamp.Rev)
		}
	}
	branches, err := unconfirmedBranches(v, erasure)
	for _, node := range branches {
		if KeepsIdentifiers(erasure) {
			b.ArrivalRev = max(b.ArrivalRev, crm.LastImportRev(node))
		}
		if node.Value(crm.NodeStatus).Str() != "removed" {
			b.Waiting = true
		} else if end := node.Cell(crm.NodeStatus).Stamp.HLC.Time().Add(importPeriod); end.After(now) && end.After(b.KeepUntil) {
			b.KeepUntil = end
		}
	}
	if err == nil && KeepsIdentifiers(erasure) {
		err = b.addRecovery(v, erasure, now)
	}
	return b, err
}

// recoveryPeriod is how long after a branch's switch to restored masters its copies can be recovered. An offer outlasts
// the copies by some minutes.
const recoveryPeriod = lostdata.Retention + time.Hour

// addRecovery adds the copies that branches keep after a restore. An acknowledgment does not cover the mentions in them,
// because a branch does not have the identifiers.
func (b *Backlog) addRecovery(v Records, erasure *crm.Record, now time.Time) error {
	lineage, err := v.Lineage()
	if err != nil || len(lineage.Forks) == 0 {
		return err
	}
	fork := lineage.StartRev()
	keepUntil := func(end time.Time) {
		if end.After(now) && end.After(b.KeepUntil) {
			b.KeepUntil = end
		}
	}
	if kept := erasure.Value(crm.ErasureKeptUntil); !kept.IsNull() { // copies outlast a second restore
		keepUntil(kept.Time())
	}
	var switchedBy map[crm.NodeID]time.Time
	if !b.Waiting { // until then, the identifiers are kept anyway
		if switchedBy, err = firstAcknowledgments(v, fork); err != nil {
			return err
		}
	}
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		b.ArrivalRev = max(b.ArrivalRev, crm.LastImportRev(node))
		at, ok := switchedBy[crm.NodeID(node.Value(crm.NodeNumber).Int())]
		if ok && node.Value(crm.NodeRole).Str() != "master" && crm.JoinRev(node) <= fork {
			keepUntil(at.Add(recoveryPeriod))
		}
	}
	return nil
}

// firstAcknowledgments returns when each node first acknowledged an erasure that was made after the fork.
func firstAcknowledgments(v Records, fork crm.Rev) (map[crm.NodeID]time.Time, error) {
	first := map[crm.NodeID]time.Time{}
	for erasure, err := range v.Scan(v.Schema().EntityByID(crm.EntityErasure)) {
		if err != nil {
			return nil, err
		}
		acknowledged := erasure.Cell(crm.ErasureAcknowledged)
		if acknowledged == nil || erasure.Cell(crm.FieldCreatedAt).Stamp.Rev <= fork {
			continue
		}
		for _, ack := range acknowledged.Elems {
			if at, ok := first[ack.Node]; !ok || ack.HLC.Time().Before(at) {
				first[ack.Node] = ack.HLC.Time()
			}
		}
	}
	return first, nil
}

// HasUnsearched reports whether edits have arrived since the erasure's last search.
func (b Backlog) HasUnsearched(erasure *crm.Record) bool {
	return int64(b.ArrivalRev) > erasure.Value(crm.ErasureSearchedRev).Int()
}

// unconfirmedBranches returns the replicas, including removed ones, that have not acknowledged the erasure of the person.
func unconfirmedBranches(v Records, erasure *crm.Record) (nodes []*crm.Record, _ error) {
	parts, err := partsOf(v, erasure.ID)
	if err != nil {
		return nil, err
	}
	isPerson := func(subject string) bool { return slices.Contains(erasure.Value(crm.ErasurePerson).Set(), subject) }
	awaited := append(slices.DeleteFunc(parts, func(part *crm.Record) bool {
		return !slices.ContainsFunc(slices.Concat(part.Value(crm.ErasureRecords).Set(), part.Value(crm.ErasureNameRetained).Set()), isPerson)
	}), erasure)
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		isUnconfirmed := func(part *crm.Record) bool { return crm.ErasureUnacknowledged(part, node) }
		if node.Value(crm.NodeRole).Str() != "master" && slices.ContainsFunc(awaited, isUnconfirmed) {
			nodes = append(nodes, node)
		}
	}
	return nodes, nil
}

// interruptedAfter is how long after a request the masters assume that its node has stopped working on it.
const interruptedAfter = 10 * time.Minute

// NeedsSearch reports whether the masters should search for the person of an erasure now: the request was interrupted,
// some of its backlog or all of it has arrived, the last retention hold has ended, or the identifiers have expired.
func NeedsSearch(v Records, erasure *crm.Record, now time.Time) (bool, error) {
	searching := erasure.Value(crm.ErasureSearching).Bool()
	if erasure.Value(crm.ErasureSearchedAt).IsNull() {
		return searching && now.Sub(erasure.Value(crm.ErasureRequestedAt).Time()) > interruptedAfter, nil
	}
	switch b, err := BacklogOf(v, erasure, now); {
	case err != nil || b.HasUnsearched(erasure):
		return err == nil, err
	case searching:
		return !b.Waiting, nil
	case KeepsIdentifiers(erasure) && b.KeepUntil.IsZero():
		return true, nil
	}
	due := erasure.Value(crm.ErasureDue)
	return !due.IsNull() && now.After(due.Time().AddDate(0, 0, 1)), nil
}
