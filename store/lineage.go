package store

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// metaLineage names the meta entry that holds the lineage, encoded by crm.AppendLineage.
const metaLineage = "lineage"

// Lineage returns the lineage of the file's timeline, which is needed to interpret revisions of earlier
// timelines. It has no forks if it was never set.
func (tx *Tx) Lineage() (crm.Lineage, error) {
	if tx.lineage == nil { // every decision needs it
		l, err := tx.db.lineage.get(&tx.transaction, tx.readLineage)
		if err != nil {
			return l, err
		}
		tx.lineage = &l
	}
	l := *tx.lineage
	l.Forks = slices.Clone(l.Forks)
	return l, nil
}

func (tx *Tx) readLineage() (crm.Lineage, error) {
	timeline, err := tx.Timeline()
	if err != nil {
		return crm.Lineage{}, err
	}
	b, err := tx.Meta(metaLineage)
	if err != nil || b == nil {
		return crm.Lineage{Timeline: timeline}, err
	}
	l, err := crm.DecodeLineage(b)
	if err != nil {
		return l, tx.f.kv.CorruptError(metaLineage, err)
	}
	if l.Timeline != timeline {
		return crm.Lineage{Timeline: timeline}, nil // SetTimeline changed the timeline, so its forks are unknown
	}
	return l, nil
}

// SetLineage stores the lineage and sets the file's timeline to l.Timeline.
func (tx *Tx) SetLineage(l crm.Lineage) error {
	if err := tx.SetTimeline(l.Timeline); err != nil {
		return err
	}
	return tx.SetMeta(metaLineage, crm.AppendLineage(nil, l))
}

// Lineage returns the lineage of the base.
func (r *Reader) Lineage() (crm.Lineage, error) { return r.base.Lineage() }

// Rev returns the revision of the base; see [Tx.Rev].
func (r *Reader) Rev() (crm.Rev, error) { return r.base.Rev() }

// NodeState returns the replication state of a node, and whether it has one.
func (r *Reader) NodeState(n crm.NodeID) (NodeState, bool, error) { return r.base.Node(n) }

// Version returns the record version of rec as read from this Reader. It includes the base's timeline and,
// if rec has pending edits, this node's incarnation.
func (r *Reader) Version(rec *crm.Record) crm.Version {
	v := rec.VersionAt(r.timeline)
	if v.Seq != 0 {
		v.Incarnation = r.incarnation
	}
	return v
}

// OmitIncarnation leaves the incarnation out of record versions, so that the Seq in a version is not taken
// as proof that the user saw this node's edits. Use it when this node has committed edits that are in
// neither the base nor the journal.
func (r *Reader) OmitIncarnation() { r.incarnation = 0 }

// Version returns the record version of the committed record rec.
func (tx *Tx) Version(rec *crm.Record) (crm.Version, error) {
	timeline, err := tx.Timeline()
	return rec.VersionAt(timeline), err
}
