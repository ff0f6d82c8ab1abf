package decide

import "github.com/tradepost-crm/tradepost/crm"

// A knowledge answers what the author and the author's node had seen when the edit was made.
type knowledge struct {
	*workspace
	redirectMerge *crm.Record   // the merge record through which the current op was redirected; nil: not redirected
	unseenMerges  []*crm.Record // for the current op; see findUnseenMerges
}

// knownRev returns the latest revision that the author's node had when it accepted the mutation. A master
// is always online, so it counts as having every revision.
func (kn *knowledge) knownRev() crm.Rev {
	if kn.env.AtMaster || kn.m.KnownRev == 0 {
		return crm.Pending
	}
	return kn.env.Lineage.Clamp(crm.Version{Rev: kn.m.KnownRev}, kn.m.Timeline).Rev
}

// baseVersion returns the record version that op's author saw, clamped to the current timeline. Its Seq is ignored
// unless it is lower than this mutation's, because an author cannot have seen the node's later edits.
func (kn *knowledge) baseVersion(op *crm.Op) crm.Version {
	v := kn.env.Lineage.Clamp(op.BaseVersion, kn.m.Timeline)
	if v.Seq >= kn.m.Seq {
		v.Seq = 0
	}
	return v
}

// findUnseenMerges returns the record of each merge or unmerge that put values into r, and that op's version does not cover.
// Such a value keeps the node and sequence number of its original edit, so the version's Seq may cover it although
// the author never saw it in r. Only the masters check this, because it needs committed revisions.
func (kn *knowledge) findUnseenMerges(r *crm.Record, op *crm.Op) (merges []*crm.Record, err error) {
	version := kn.baseVersion(op)
	if r == nil || version.Seq == 0 || r.Stamp.Rev <= version.Rev || kn.env.Rev == crm.Pending {
		return nil, nil
	}
	for m, err := range crm.MergesInto(kn.View, r.Ref()) {
		if err != nil {
			return nil, err
		}
		created, status := m.Cell(crm.FieldCreatedAt), m.Cell(crm.MergeStatus)
		if created == nil || status == nil {
			continue
		}
		// An author who missed both a merge and its undoing saw the values that r has again.
		missedBoth := status.Value.Str() == crm.StatusUndone && !created.Stamp.SeenBy(kn.m.Node, version)
		if !status.Stamp.SeenBy(kn.m.Node, version) && !missedBoth {
			merges = append(merges, m)
		}
	}
	return merges, nil
}

// unseenMergeOf returns the one of d.unseenMerges that moved the value stamped s, or nil.
func (kn *knowledge) unseenMergeOf(s crm.Stamp) *crm.Record {
	for _, m := range kn.unseenMerges {
		if m.Cell(crm.MergeStatus).Stamp.Rev == s.Rev {
			return m
		}
	}
	return nil
}

// sawValue is authorSaw for a field that is not a set. For such a field, a replica names exactly the local edit whose
// value the author saw. If the replica's own merge copied that value, the version therefore does not cover the merge.
func (kn *knowledge) sawValue(cur *crm.Cell, op *crm.Op) bool {
	m := kn.unseenMergeOf(cur.Stamp)
	if saw := kn.authorSaw(cur.Stamp, op); saw || m == nil || kn.redirectMerge != nil {
		return saw
	}
	named := func(c *crm.Cell) bool {
		return c != nil && c.Stamp.Node == kn.m.Node && c.Stamp.Seq == kn.baseVersion(op).Seq
	}
	status := m.Cell(crm.MergeStatus)
	ownMerge := status.Stamp.Node == kn.m.Node && status.Value.Str() == crm.StatusMerged
	// If the edit also set the survivor's earlier value, the author may have seen that one instead.
	return ownMerge && named(cur) && !named(m.Cell(cur.Field+crm.PriorCellsOffset))
}

// nodeSaw implements [Draft.Saw].
func (kn *knowledge) nodeSaw(s crm.Stamp) bool {
	return s.Node == kn.m.Node && !kn.m.Gap.Contains(s.Seq) || s.Rev == crm.Pending || s.Rev <= kn.knownRev()
}

// nodeHad reports whether the author's node had received the edit with stamp s. An op's record version covers
// only its own record, so for other records this is the best evidence of what the author knew.
func (kn *knowledge) nodeHad(s crm.Stamp) bool {
	return s.Derived() || kn.nodeSaw(s)
}

// markRestored records that the mutation restores the working copy r. The cell has a derived stamp, so that it
// does not count as an edit of r's values.
func (kn *knowledge) markRestored(r *crm.Record) {
	if !kn.Schema().EntityByID(r.Entity).System {
		r.SetCell(crm.Cell{Field: crm.FieldRestored, Value: crm.IntegerValue(int64(kn.m.Node)), Stamp: crm.Stamp{Rev: kn.env.Rev, HLC: kn.env.HLC}})
	}
}

// nodeHadRestore reports whether the author's node had the last restore or unmerge of r, if there was one. The mark
// has no Seq, so it counts as part of the mutation's gap.
func (kn *knowledge) nodeHadRestore(r *crm.Record) bool {
	c := r.Cell(crm.FieldRestored)
	return c == nil || c.Stamp.Rev == kn.env.Rev ||
		kn.nodeSaw(crm.Stamp{Rev: c.Stamp.Rev, Node: crm.NodeID(c.Value.Int()), Seq: kn.m.Gap.First})
}

// nodeHadValue is like nodeHad for a value of r. A merge gives the values that it copies its own revision. If the
// author's node made that merge, the value's original stamp is checked instead.
func (kn *knowledge) nodeHadValue(r *crm.Record, s crm.Stamp) (bool, error) {
	if kn.nodeHad(s) {
		return true, nil
	}
	merges, err := kn.mergesInto(r)
	for _, m := range merges {
		if at := m.Cell(crm.FieldCreatedAt).Stamp; at.Rev == s.Rev && at.Node == kn.m.Node {
			original := originalStamp(m, s)
			return original.Rev == crm.Pending || kn.nodeHad(original), nil
		}
	}
	return false, err
}

// mergesInto returns the merge records of the merges into r that were in effect before the mutation.
func (kn *knowledge) mergesInto(r *crm.Record) (out []*crm.Record, err error) {
	for m, err := range crm.MergesInto(kn.View, r.Ref()) {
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
func (kn *knowledge) noteCombined(r *crm.Record, f *crm.Field) {
	c := r.Cell(f.ID)
	if c != nil && kn.env.Rev != crm.Pending && !kn.nodeHad(c.Stamp) && c.Stamp.Rev > combinedRev(r) {
		kn.setDerived(r, crm.FieldCombinedRev, crm.IntegerValue(int64(c.Stamp.Rev)))
	}
}

// nodeHadCombined reports whether the author's node had received all concurrent changes that were combined in r's
// counters and sets, and all concurrent restores of r.
func (kn *knowledge) nodeHadCombined(r *crm.Record) bool { return combinedRev(r) <= kn.knownRev() }

func combinedRev(r *crm.Record) crm.Rev { return crm.Rev(r.Value(crm.FieldCombinedRev).Int()) }

// authorSaw reports whether op's author had seen the value stamped s, or this mutation set it. Derived
// values always count as seen.
func (kn *knowledge) authorSaw(s crm.Stamp, op *crm.Op) bool {
	if s.Derived() {
		return true
	}
	if kn.redirectMerge != nil {
		s = originalStamp(kn.redirectMerge, s)
	}
	version := kn.baseVersion(op)
	if kn.m.Gap.Contains(s.Seq) { // the version's Seq does not cover the edits of another copy of the disk
		version.Seq = 0
	}
	return s.SeenBy(kn.m.Node, version) && kn.unseenMergeOf(s) == nil || s.Node == kn.m.Node && s.Seq == kn.m.Seq
}
