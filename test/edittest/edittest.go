// Package edittest builds encoded mutations for tests that feed the masters' log directly.
package edittest

import (
	"crypto/rand"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Writer creates a node's mutations with consecutive sequence numbers.
type Writer struct {
	Node        crm.NodeID
	Incarnation crm.Incarnation
	Seq         crm.Seq
	PrevHash    crm.ChainHash
	HLC         crm.HLC
}

// FirstWriter returns a Writer for the master that the timeline entry creates.
func FirstWriter() *Writer { return &Writer{Node: 1, Incarnation: 1} }

// Mutation returns the next mutation, encoded.
func (w *Writer) Mutation(ops ...crm.Op) []byte { return w.MutationOnTimeline(0, ops...) }

// MutationOnTimeline is like Mutation but also sets the timeline.
func (w *Writer) MutationOnTimeline(timeline uint64, ops ...crm.Op) []byte {
	w.Seq++
	w.HLC++
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Timeline:    timeline,
		Node:        w.Node,
		Incarnation: w.Incarnation,
		Seq:         w.Seq,
		Prev:        w.PrevHash,
		HLC:         w.HLC,
		Actor:       "ana",
		Intent:      "test",
		Ops:         ops,
	})
	w.PrevHash = crm.Chain(w.PrevHash, raw)
	return raw
}

// Redacted returns a redacted placeholder for the Writer's next edit.
func (w *Writer) Redacted(after crm.ChainHash) []byte {
	w.Seq++
	raw := crm.AppendRedacted(nil, crm.Redacted{Node: w.Node, Incarnation: w.Incarnation, Seq: w.Seq, Prev: w.PrevHash, After: after})
	w.PrevHash = after
	return raw
}

// TerritoryOp returns an op that creates a territory, which only masters may do.
func TerritoryOp(code string) crm.Op {
	return CreateOp(crm.EntityTerritory, map[crm.FieldID]crm.Value{crm.TerritoryCode: crm.TextValue(code), crm.TerritoryName: crm.TextValue(code)})
}

// CreateOp returns an op that creates a record with a random ID.
func CreateOp(e crm.EntityID, values map[crm.FieldID]crm.Value) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: crm.NewRecordID(time.Now(), rand.Reader)}
	for f, v := range values {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
	}
	return op
}

// ReplicaOp returns an op that creates the node record of an active replica.
func ReplicaOp(site string) crm.Op {
	return CreateOp(crm.EntityNode, map[crm.FieldID]crm.Value{
		crm.NodeSite:   crm.TextValue(site),
		crm.NodeRole:   crm.ChoiceValue("replica"),
		crm.NodeStatus: crm.ChoiceValue("active"),
	})
}

// PatchOp returns an op that sets a field regardless of its current value.
func PatchOp(e crm.EntityID, id crm.RecordID, f crm.FieldID, v crm.Value) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id, BaseVersion: crm.Version{Rev: crm.Pending - 1}, Cells: []crm.Input{{Field: f, Value: v}}}
}
