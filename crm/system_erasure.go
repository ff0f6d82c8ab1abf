package crm

import (
	"fmt"
	"slices"
	"strings"
)

// EntityErasure is an erasure of personal data, and which nodes have applied it.
const EntityErasure EntityID = 14

// Fields of an erasure record. The record is replicated to every branch, so it must hold no personal data. Records are
// listed as "entity:id".
const (
	ErasureRecords      FieldID = 16 // records to erase
	ErasureReason       FieldID = 17
	ErasureRequestedAt  FieldID = 18
	ErasureNameRetained FieldID = 20 // records that keep only the name and address for sales documents
	ErasureCleaned      FieldID = 21 // records from which earlier edits removed mentions; see IntentRedact
	ErasureAcknowledged FieldID = 23 // numbers of the nodes that have applied the erasure
	ErasureAnonymized   FieldID = 24 // records kept for reporting, without personal data
	ErasurePartOf       FieldID = 26 // the request that this erasure carries out a part of
)

// Fields of the erasure record that stands for a person's request. It erases nothing itself. The masters update all
// but the first two after each search.
const (
	ErasurePerson      FieldID = 25 // the person's own records
	ErasureExcluded    FieldID = 29 // records that the user says are not the person's
	ErasureFindings    FieldID = 19 // what remains and why, written by package privacy
	ErasureDue         FieldID = 22 // date on which the last retention hold ends
	ErasureSearching   FieldID = 27 // another search follows when all branches have acknowledged the request
	ErasureSearchedAt  FieldID = 28
	ErasureKeptUntil   FieldID = 276 // until then the identifiers are kept for the second copy of a removed node
	ErasureSearchedRev FieldID = 277 // the last search covers what had arrived by this revision
)

// EntityErasureSearch holds a person's identifiers for as long as their erasure has to search for them. Only masters
// have it.
const EntityErasureSearch EntityID = 97

// ErasureSearchIdentifiers is the only field of [EntityErasureSearch]: encrypted JSON.
const ErasureSearchIdentifiers FieldID = 16

// EntityErasedEmail represents an email that an erasure has removed or changed, so that replies do not bring it back, all
// emails of an erased person's address, or the content of an erased file. It holds only hashes, and only masters have it.
// See docs/internals/design/0062-erasure.md.
const EntityErasedEmail EntityID = 237

// Fields of an erased email.
const (
	ErasedEmailMessageID   FieldID = 16
	ErasedEmailIdentifiers FieldID = 17 // separated by spaces
	ErasedEmailSubject     FieldID = 18
)

func erasureEntities() []*Entity {
	erasure := &Entity{ID: EntityErasure, Name: "erasure", Label: "Erasure", Plural: "Erasures",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"requested_at"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(ErasureRecords, "records", "Records", Choices).with(indexed),
			newField(ErasureReason, "reason", "Reason", Text).with(maxBytes(500)),
			newField(ErasureRequestedAt, "requested_at", "Requested", Instant).with(required).with(indexed),
			newField(ErasureFindings, "findings", "Remaining data", Text),
			newField(ErasureNameRetained, "named", "Records with name retained", Choices).with(indexed),
			newField(ErasureCleaned, "cleaned", "Records with mentions removed", Choices),
			newField(ErasureDue, "due", "Retention end date", Date).with(indexed),
			newField(ErasureAcknowledged, "acknowledged", "Acknowledged by", Choices),
			newField(ErasureAnonymized, "emptied", "Anonymized records", Choices).with(indexed),
			newField(ErasurePerson, "person", "Person", Choices).with(indexed),
			newField(ErasurePartOf, "part_of", "Part of", Text).with(indexed),
			newField(ErasureSearching, "searching", "Final search pending", Bool).with(indexed),
			newField(ErasureSearchedAt, "searched_at", "Last searched", Instant),
			newField(ErasureExcluded, "excluded", "Excluded records", Choices),
			newField(ErasureKeptUntil, "until", "Expires", Instant),
			newField(ErasureSearchedRev, "version", "Version", Integer),
		}}
	search := privateEntity(EntityErasureSearch, "erasure_search", "Erasure search", nil,
		newField(ErasureSearchIdentifiers, "identifiers", "Identifiers", Encrypted).with(maxBytes(MaxText)))
	search.Plural, search.Title = "Erasure searches", []string{"created_at"}
	search.properties.Erasable = true
	email := privateEntity(EntityErasedEmail, "erased_email", "Erased email", nil,
		newField(ErasedEmailMessageID, "message_id", "Message ID", Text).with(indexed).with(maxBytes(64)),
		newField(ErasedEmailIdentifiers, "identifiers", "Identifiers", Text).with(maxBytes(2000)),
		newField(ErasedEmailSubject, "subject", "Subject", Text).with(maxBytes(64)))
	return []*Entity{erasure, search, email}
}

// SubjectRef returns the "entity:id" reference that an erasure uses for a record.
func SubjectRef(e *Entity, id RecordID) string { return e.Name + ":" + id.String() }

// ParseSubject parses the output of SubjectRef.
func (s *Schema) ParseSubject(subjectRef string) (*Entity, RecordID, error) {
	name, id, _ := strings.Cut(subjectRef, ":")
	e := s.Entity(name)
	if e == nil {
		return nil, RecordID{}, &Error{Code: CodeUnknownEntity, Item: Clip(name), Message: "no such entity"}
	}
	record, err := ParseRecordID(id)
	if err != nil {
		return nil, RecordID{}, &Error{Code: CodeInvalid, Item: Clip(subjectRef), Message: err.Error()}
	}
	return e, record, nil
}

// KeysToDestroy returns the records whose field encryption keys the erasure destroys, which makes their
// earlier ciphertexts unreadable. Entities without encrypted fields are skipped, because each entry grows
// the keyring.
func (s *Schema) KeysToDestroy(erasure *Record) (out []RecordRef) {
	for _, f := range []FieldID{ErasureRecords, ErasureNameRetained, ErasureAnonymized} {
		for _, subjectRef := range erasure.Value(f).Set() {
			e, id, err := s.ParseSubject(subjectRef)
			if err == nil && slices.ContainsFunc(e.Fields, func(f *Field) bool { return f.Kind == Encrypted }) {
				out = append(out, e.Ref(id))
			}
		}
	}
	return out
}

// ErasurePending reports whether the node has yet to acknowledge the erasure. A node that joined after the
// erasure never had the data, and need not acknowledge it.
func ErasurePending(erasure, node *Record) bool {
	return node.Value(NodeStatus).Str() != "removed" && ErasureUnacknowledged(erasure, node)
}

// ErasureUnacknowledged is like [ErasurePending], but can also be true of a removed node.
func ErasureUnacknowledged(erasure, node *Record) bool {
	erasureCreated, nodeCreated := erasure.Cell(FieldCreatedAt), node.Cell(FieldCreatedAt)
	if erasureCreated == nil || nodeCreated == nil {
		return false
	}
	return (nodeCreated.Stamp.Rev < erasureCreated.Stamp.Rev || IsLostNode(node)) &&
		!slices.Contains(erasure.Value(ErasureAcknowledged).Set(), fmt.Sprint(node.Value(NodeNumber).Int()))
}

// ReadyToErase returns the last revision that may contain the erased data, and whether master should now
// apply the erasure. A master waits until all replicas have acknowledged the erasure, because edits that
// they have not sent yet could bring the data back to the masters. nodes must hold the records of all
// nodes.
func ReadyToErase(erasure *Record, nodes []*Record, master NodeID) (lastDataRev Rev, ready bool) {
	lastDataRev = erasure.Cell(FieldCreatedAt).Stamp.Rev
	acked := erasure.Cell(ErasureAcknowledged)
	pending := false
	for _, n := range nodes {
		number := n.Value(NodeNumber).Int()
		if n.Value(NodeRole).Str() == "master" {
			ready = ready || number == int64(master) && ErasurePending(erasure, n)
			continue
		}
		pending = pending || ErasurePending(erasure, n)
		if acked != nil {
			if i := slices.Index(acked.Value.Set(), fmt.Sprint(number)); i >= 0 {
				lastDataRev = max(lastDataRev, acked.Elems[i].Rev)
			}
		}
	}
	return lastDataRev, ready && !pending
}

// ErasureAckRequest returns the edit with which a node confirms that it has applied the erasures.
func ErasureAckRequest(node NodeID, erasures []RecordID) Request {
	req := Request{Actor: fmt.Sprintf("node-%d", node), Intent: "erasure.acknowledge"}
	for _, id := range erasures {
		req.Ops = append(req.Ops, Op{Kind: OpSetAdd, Entity: EntityErasure, Record: id, Cells: []Input{{ErasureAcknowledged, ChoicesValue(fmt.Sprint(node))}}})
	}
	return req
}
