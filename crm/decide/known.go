package decide

import "github.com/tradepost-crm/tradepost/crm"

// knownRev returns the latest revision that the author's node had when it accepted the mutation. A master
// is always online, so it counts as having every revision.
func knownRev(d *decider) crm.Rev {
	if d.env.AtMaster || d.m.KnownRev == 0 {
		return crm.Pending
	}
	return d.env.Lineage.Clamp(crm.Version{Rev: d.m.KnownRev}, d.m.Timeline).Rev
}

// baseVersion returns the record version that op's author saw, clamped to the current timeline. Its Seq is ignored
// unless it is lower than this mutation's, because an author cannot have seen the node's later edits.
func baseVersion(d *decider, op *crm.Op) crm.Version {
	v := d.env.Lineage.Clamp(op.BaseVersion, d.m.Timeline)
	if v.Seq >= d.m.Seq {
		v.Seq = 0
	}
	return v
}

// unseenMerges returns the record of each merge or unmerge that put values into r, and that op's version does not cover.
// Such a value keeps the node and sequence number of its original edit, so the version's Seq may cover it although
// the author never saw it in r. Only the masters check this, because it needs committed revisions.
func unseenMerges(d *decider, r *crm.Record, op *crm.Op) (merges []*crm.Record, err error) {
	version := baseVersion(d, op)
	if r == nil || version.Seq == 0 || r.Stamp.Rev <= version.Rev || d.env.Rev == crm.Pending {
		return nil, nil
	}
	for m, err := range crm.MergesInto(d.View, r.Ref()) {
		if err != nil {
			return nil, err
		}
		created, status := m.Cell(crm.FieldCreatedAt), m.Cell(crm.MergeStatus)
		if created == nil || status == nil {
			continue
		}
		// An author who missed both a merge and its undoing saw the values that r has again.
		missedBoth := status.Value.Str() == crm.StatusUndone && !created.Stamp.SeenBy(d.m.Node, version)
		if !status.Stamp.SeenBy(d.m.Node, version) && !missedBoth {
			merges = append(merges, m)
		}
	}
	return merges, nil
}

// unseenMergeOf returns the one of d.unseenMerges that moved the value stamped s, or nil.
func unseenMergeOf(d *decider, s crm.Stamp) *crm.Record {
	for _, m := range d.unseenMerges {
		if m.Cell(crm.MergeStatus).Stamp.Rev == s.Rev {
			return m
		}
	}
	return nil
}

// sawValue is authorSaw for a field that is not a set. For such a field, a replica names exactly the local edit whose
// value the author saw. If the replica's own merge copied that value, the version therefore does not cover the merge.
func sawValue(d *decider, cur *crm.Cell, op *crm.Op) bool {
	m := unseenMergeOf(d, cur.Stamp)
	if saw := d.authorSaw(cur.Stamp, op); saw || m == nil || d.redirectMerge != nil {
		return saw
	}
	named := func(c *crm.Cell) bool {
		return c != nil && c.Stamp.Node == d.m.Node && c.Stamp.Seq == baseVersion(d, op).Seq
	}
	status := m.Cell(crm.MergeStatus)
	ownMerge := status.Stamp.Node == d.m.Node && status.Value.Str() == crm.StatusMerged
	// If the edit also set the survivor's earlier value, the author may have seen that one instead.
	return ownMerge && named(cur) && !named(m.Cell(cur.Field+crm.PriorCellsOffset))
}

// nodeHad reports whether the author's node had received the edit with stamp s. An op's record version covers
// only its own record, so for other records this is the best evidence of what the author knew.
func nodeHad(d *decider, s crm.Stamp) bool {
	return s.Derived() || (&Draft{d}).Saw(s)
}

// markRestored records that the mutation restores the working copy r. The cell has a derived stamp, so that it
// does not count as an edit of r's values.
func markRestored(d *decider, r *crm.Record) {
	if !d.Schema().EntityByID(r.Entity).System {
		r.SetCell(crm.Cell{Field: crm.FieldRestored, Value: crm.IntegerValue(int64(d.m.Node)), Stamp: crm.Stamp{Rev: d.env.Rev, HLC: d.env.HLC}})
	}
}

// nodeHadRestore reports whether the author's node had the last restore or unmerge of r, if there was one.
func nodeHadRestore(d *decider, r *crm.Record) bool {
	c := r.Cell(crm.FieldRestored)
	return c == nil || (&Draft{d}).Saw(crm.Stamp{Rev: c.Stamp.Rev, Node: crm.NodeID(c.Value.Int())})
}

// nodeHadValue is like nodeHad for a value of r. A merge gives the values that it copies its own revision. If the
// author's node made that merge, the value's original stamp is checked instead.
func nodeHadValue(d *decider, r *crm.Record, s crm.Stamp) (bool, error) {
	if nodeHad(d, s) {
		return true, nil
	}
	merges, err := mergesInto(d, r)
	for _, m := range merges {
		if at := m.Cell(crm.FieldCreatedAt).Stamp; at.Rev == s.Rev && at.Node == d.m.Node {
			original := originalStamp(m, s)
			return original.Rev == crm.Pending || nodeHad(d, original), nil
		}
	}
	return false, err
}

// mergesInto returns the merge records of the merges into r that were in effect before the mutation.
func mergesInto(d *decider, r *crm.Record) (out []*crm.Record, err error) {
	for m, err := range crm.MergesInto(d.View, r.Ref()) {
		if err != nil {
			return nil, err
		}
		if m.Value(crm.MergeStatus).Str() == crm.StatusMerged {
			out = append(out, m)
		}
	}
	return out, nil
}

// noteCombined sets [crm.FieldCombinedRev] if the author's node had not received the current value of f, a
// counter or set field of r that the mutation is about to change. Only the masters set it, because it needs a
// committed revision.
func noteCombined(d *decider, r *crm.Record, f *crm.Field) {
	c := r.Cell(f.ID)
	if c != nil && d.env.Rev != crm.Pending && !nodeHad(d, c.Stamp) && c.Stamp.Rev > combinedRev(r) {
		(&Draft{d}).Set(r, crm.FieldCombinedRev, crm.IntegerValue(int64(c.Stamp.Rev)))
	}
}

// nodeHadCombined reports whether the author's node had received all concurrent changes that were combined in r's
// counters and sets.
func nodeHadCombined(d *decider, r *crm.Record) bool { return combinedRev(r) <= knownRev(d) }

func combinedRev(r *crm.Record) crm.Rev { return crm.Rev(r.Value(crm.FieldCombinedRev).Int()) }

// authorSaw reports whether op's author had seen the value stamped s, or this mutation set it. Derived
// values always count as seen.
func (d *decider) authorSaw(s crm.Stamp, op *crm.Op) bool {
	if s.Derived() {
		return true
	}
	if d.redirectMerge != nil {
		s = originalStamp(d.redirectMerge, s)
	}
	return s.SeenBy(d.m.Node, baseVersion(d, op)) && unseenMergeOf(d, s) == nil || s.Node == d.m.Node && s.Seq == d.m.Seq
}
