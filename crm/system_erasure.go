package crm

import (
	"fmt"
	"slices"
	"strings"
)

// Fields of an erasure, which names nobody: every branch has it.
const (
	ErasureRecords      FieldID = 16 // what is forgotten, "entity:id" each
	ErasureReason       FieldID = 17
	ErasureRequestedAt  FieldID = 18
	ErasureHolds        FieldID = 19 // what stays, why and until when, as package privacy writes it
	ErasureNamed        FieldID = 20 // whose name and address papers still need, and nothing else of them, "entity:id" each
	ErasureCleaned      FieldID = 21 // what stays as this Mutation leaves it, and not as it was before, "entity:id" each
	ErasureDue          FieldID = 22 // day from which on nothing of the person is held
	ErasureAcknowledged FieldID = 23 // numbers of the nodes that have none of it any more
	ErasureEmptied      FieldID = 24 // what stays to be counted, with nothing about a person, "entity:id" each
)

func erasureEntity() *Entity {
	return &Entity{ID: EntityErasure, Name: "erasure", Label: "Erasure", Plural: "Erasures", Home: HomeShared, System: true, Title: []string{"requested_at"},
		Fields: []*Field{
			field(ErasureRecords, "records", "Records", Choices).with(indexed), field(ErasureReason, "reason", "Reason", Text).with(longest(500)),
			field(ErasureRequestedAt, "requested_at", "Asked for", Instant).with(required).with(indexed), field(ErasureHolds, "holds", "Holds", Text),
			field(ErasureNamed, "named", "Name kept", Choices).with(indexed), field(ErasureCleaned, "cleaned", "Cleaned", Choices),
			field(ErasureDue, "due", "Hold ends", Date).with(indexed), field(ErasureAcknowledged, "acknowledged", "Acknowledged by", Choices),
			field(ErasureEmptied, "emptied", "Emptied", Choices).with(indexed)}}
}

// SubjectText names a record as an erasure does.
func SubjectText(e *Entity, id RecordID) string { return e.Name + ":" + id.String() }

// ParseSubject reads what SubjectText has written.
func (s *Schema) ParseSubject(text string) (*Entity, RecordID, error) {
	name, id, _ := strings.Cut(text, ":")
	e := s.Entity(name)
	if e == nil {
		return nil, RecordID{}, &Error{Code: CodeUnknownEntity, Item: Clip(name), Message: "no such entity"}
	}
	record, err := ParseRecordID(id)
	if err != nil {
		return nil, RecordID{}, &Error{Code: CodeInvalid, Item: Clip(text), Message: err.Error()}
	}
	return e, record, nil
}

// Forgotten returns the records whose keys of sealed fields an erasure destroys: nothing that was
// sealed in them before can be revealed again. Those of entities without such fields are left out:
// a keyring grows with each.
func (s *Schema) Forgotten(erasure *Record) (out []RecordID) {
	for _, f := range []FieldID{ErasureRecords, ErasureNamed, ErasureEmptied} {
		for _, text := range erasure.Value(f).Set() {
			name, id, _ := strings.Cut(text, ":")
			if e := s.Entity(name); e != nil && !slices.ContainsFunc(e.Fields, func(f *Field) bool { return f.Kind == Sealed }) {
				continue
			}
			if r, err := ParseRecordID(id); err == nil {
				out = append(out, r)
			}
		}
	}
	return out
}

// Owes reports whether the node, whose record that is, has yet to say that it has forgotten what
// the erasure names. One that came later never had it.
func Owes(erasure, node *Record) bool {
	since, made := erasure.Cell(FieldCreatedAt), node.Cell(FieldCreatedAt)
	return since != nil && made != nil && made.Stamp.Rev < since.Stamp.Rev && node.Value(NodeStatus).Str() != "removed" &&
		!slices.Contains(erasure.Value(ErasureAcknowledged).Set(), fmt.Sprint(node.Value(NodeNumber).Int()))
}

// Forgettable returns the Rev from which on nothing of whom the erasure names is decided, as far as
// is known, and whether the master owes the erasure. It does so once no replica does: what that has
// yet to send comes through the masters. Nodes are the records of all nodes.
func Forgettable(erasure *Record, nodes []*Record, master NodeID) (since Rev, owes bool) {
	since = erasure.Cell(FieldCreatedAt).Stamp.Rev
	said := erasure.Cell(ErasureAcknowledged)
	pending := false
	for _, n := range nodes {
		number := n.Value(NodeNumber).Int()
		if n.Value(NodeRole).Str() == "master" {
			owes = owes || number == int64(master) && Owes(erasure, n)
			continue
		}
		pending = pending || Owes(erasure, n)
		if said != nil {
			if i := slices.Index(said.Value.Set(), fmt.Sprint(number)); i >= 0 {
				since = max(since, said.Elems[i].Rev)
			}
		}
	}
	return since, owes && !pending
}

// Acknowledgement is the edit by which a node says that it has forgotten what erasures name.
func Acknowledgement(node NodeID, erasures []RecordID) Request {
	req := Request{Actor: fmt.Sprintf("node-%d", node), Intent: "erasure.acknowledge"}
	for _, id := range erasures {
		req.Ops = append(req.Ops, Op{Kind: OpSetAdd, Entity: EntityErasure, Record: id, Cells: []Input{{ErasureAcknowledged, ChoicesValue(fmt.Sprint(node))}}})
	}
	return req
}
