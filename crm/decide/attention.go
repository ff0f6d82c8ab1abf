package decide

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"

	"github.com/tradepost-crm/tradepost/crm"
)

// note starts an attention record about r, or about no record if r is nil. Its
// id follows from the Mutation and the op, so that every master makes the same.
func (d *decider) note(kind string, op int, about *crm.Record) *crm.Record {
	n := &crm.Record{Entity: crm.EntityAttention, Stamp: d.stamp, Schema: d.Schema().Version, Entered: d.env.Rev, Territory: d.env.Home}
	n.ID = d.noteID(op)
	d.tell(n, crm.FieldCreatedAt, crm.InstantMillis(d.env.HLC.Millis()))
	d.tell(n, crm.FieldCreatedBy, crm.TextValue(d.m.Actor))
	d.tell(n, crm.AttentionKind, crm.ChoiceValue(kind))
	d.tell(n, crm.AttentionStatus, crm.ChoiceValue("open"))
	d.tell(n, crm.AttentionNode, crm.IntegerValue(int64(d.m.Node)))
	d.tell(n, crm.AttentionSeq, crm.IntegerValue(int64(d.m.Seq)))
	d.tell(n, crm.AttentionActor, crm.TextValue(d.m.Actor))
	d.tell(n, crm.AttentionIntent, crm.TextValue(d.m.Intent))
	d.notes, d.about = append(d.notes, n), append(d.about, about)
	return n
}

// placeNotes puts each note where the Mutation leaves the record that it is
// about, so that who holds the one holds the other.
func (d *decider) placeNotes() {
	for i, n := range d.notes {
		r := d.about[i]
		if r == nil {
			continue
		}
		if w := d.work[r.ID]; w != nil {
			r = w
		}
		n.Root, n.Territory = r.Root, r.Territory
		if r.Territory == crm.Shared && d.env.Home != 0 && d.Schema().EntityByID(r.Entity).Home != crm.HomeShared {
			n.Territory = d.env.Home
		}
		d.tell(n, crm.AttentionAccount, crm.LinkValue(r.Root))
	}
}

// noteID hashes the Mutation's number, the op's and the count of notes so far.
func (d *decider) noteID(op int) crm.RecordID {
	b := []byte("tradepost attention v1")
	for _, n := range []uint64{uint64(d.m.Node), uint64(d.m.Seq), uint64(int64(op)), uint64(len(d.notes))} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return crm.HashID(sha256.Sum256(b))
}

func (d *decider) fieldNote(kind string, i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op) *crm.Record {
	n := d.note(kind, i, r)
	d.subject(n, op)
	d.tell(n, crm.AttentionField, crm.TextValue(f.Name))
	return n
}

// subject names the record an op is about.
func (d *decider) subject(n *crm.Record, op *crm.Op) {
	if e := d.Schema().EntityByID(op.Entity); e != nil {
		d.tell(n, crm.AttentionEntity, crm.TextValue(e.Name))
	}
	d.tell(n, crm.AttentionRecord, crm.TextValue(op.Record.String()))
}

func (d *decider) tell(n *crm.Record, f crm.FieldID, v crm.Value) {
	if !v.IsNull() {
		n.SetCell(crm.Cell{Field: f, Value: v, Stamp: d.stamp})
	}
}

func side(v crm.Value, s crm.Stamp) crm.Value {
	raw, err := v.MarshalJSON()
	if err != nil {
		panic("crm: a value does not encode: " + err.Error())
	}
	x := crm.Side{Value: raw, Actor: s.Actor, Node: s.Node}
	if s.HLC != 0 {
		at := s.HLC.Time()
		x.At = &at
	}
	b, err := json.Marshal(x)
	if err != nil {
		panic("crm: a side does not encode: " + err.Error())
	}
	return crm.TextValue(string(b))
}

func opsText(s *crm.Schema, ops []crm.Op) crm.Value {
	b, err := json.Marshal(crm.FormatOps(s, ops))
	if err != nil {
		panic("crm: ops do not encode: " + err.Error())
	}
	return crm.TextValue(string(b))
}
