package rebase

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A trackingView is a View that records the read set and the write set of one decision, as dependency
// keys.
//
// A decision reads records (present or absent), unique values (taken or free) and sets: the records that link to one
// record through one field, including deleted ones, the records under an account, and all records of an entity. Each of
// these is a subject and has an ID. A read is recorded as readKey(id) and a write as writeKey(id). Both are keys of
// entity 0, which has no records. A written record also adds its own key, which locates it in the overlay. It adds no
// readKey, because a write implies a read.
//
// Owned records are tracked through their set: changing an order line changes the set of the order's
// lines. An edit that sums all lines therefore adds one key instead of one per line.
//
// If the IDs of two subjects collide, more mutations are rebased than necessary, but never fewer.
type trackingView struct {
	*store.Reader
	records map[store.RecordKey]*crm.Record // records that the decision read; nil if absent
	members map[store.RecordKey]*crm.Record // records that it read through a set whose key covers their changes
	deps    map[store.RecordKey]bool        // dependency keys so far; the read keys of the entries in records are added later, by dependencyKeys
}

func newTrackingView(rd *store.Reader) *trackingView {
	return &trackingView{
		Reader:  rd,
		records: map[store.RecordKey]*crm.Record{},
		members: map[store.RecordKey]*crm.Record{},
		deps:    map[store.RecordKey]bool{},
	}
}

// reset clears the view for the next decision.
func (tv *trackingView) reset() {
	clear(tv.records)
	clear(tv.members)
	clear(tv.deps)
}

// Record tracks a read of the record, whether or not it exists.
func (tv *trackingView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	rec, err := tv.Reader.Record(e, id)
	tv.records[store.RecordKey{Entity: e, ID: id}] = rec
	return rec, err
}

// Lookup tracks a read of the unique value, whether or not it is taken.
func (tv *trackingView) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (crm.RecordID, bool, error) {
	tv.deps[readKey(valueID(e.ID, f.ID, v))] = true
	return tv.Reader.Lookup(e, f, v)
}

// Children tracks a read of the set of children, and of each child that is not owned.
func (tv *trackingView) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return tv.trackChildren(c, parent, tv.Reader.Children(c, parent))
}

// Having is like Children for a link. For another field, it tracks a read of the whole entity, because any record could
// get the value. Most such lookups are in entities that rarely change.
func (tv *trackingView) Having(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	if f.Kind == crm.Link {
		return tv.trackChildren(crm.Child{Entity: e, Field: f}, v.Link(), tv.Reader.Having(e, f, v))
	}
	return tv.trackSet(entityID(e.ID), tv.members, tv.Reader.Having(e, f, v))
}

// Latest tracks a read of the whole entity.
func (tv *trackingView) Latest(e *crm.Entity, x crm.Index, limit crm.Value) iter.Seq2[*crm.Record, error] {
	return tv.trackSet(entityID(e.ID), tv.members, tv.Reader.Latest(e, x, limit))
}

// Deleted is like Children for deleted children.
func (tv *trackingView) Deleted(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return tv.trackChildren(c, parent, tv.Reader.Deleted(c, parent))
}

func (tv *trackingView) trackChildren(c crm.Child, parent crm.RecordID, list iter.Seq2[*crm.Record, error]) iter.Seq2[*crm.Record, error] {
	records := tv.records
	if c.Entity.Owned {
		records = tv.members
	}
	return tv.trackSet(childrenID(c, parent), records, list)
}

// Under tracks a read of the set of records under root, and of each of them.
func (tv *trackingView) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return tv.trackSet(underRootID(root), tv.records, tv.Reader.Under(root))
}

func (tv *trackingView) trackSet(
	set crm.RecordID, records map[store.RecordKey]*crm.Record, list iter.Seq2[*crm.Record, error],
) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		tv.deps[readKey(set)] = true
		for rec, err := range list {
			if rec != nil {
				records[store.RecordKey{Entity: rec.Entity, ID: rec.ID}] = rec
			}
			if !yield(rec, err) || err != nil {
				return
			}
		}
	}
}

// trackWrite tracks a write of rec. A record that the decision did not read first is a review item that it
// created.
func (tv *trackingView) trackWrite(rec *crm.Record) {
	k := store.RecordKey{Entity: rec.Entity, ID: rec.ID}
	old, ok := tv.records[k]
	if !ok {
		old = tv.members[k]
	}
	for _, dep := range AppendChangeKeys(nil, tv.Schema(), old, rec) {
		tv.deps[dep] = true
	}
}

// dependencyKeys returns the read and write sets. Call it after all writes are tracked.
func (tv *trackingView) dependencyKeys() map[store.RecordKey]bool {
	for k := range tv.records {
		if !tv.deps[k] {
			tv.deps[readKey(k.ID)] = true
		}
	}
	return tv.deps
}

// AppendChangeKeys appends the dependency keys of a record change: the record's own key, its write key,
// and the write keys of the sets and unique values that the change affects. Either old or updated may be
// nil.
func AppendChangeKeys(deps []store.RecordKey, s *crm.Schema, old, updated *crm.Record) []store.RecordKey {
	rec := updated
	if rec == nil {
		rec = old
	}
	deps = append(deps, store.RecordKey{Entity: rec.Entity, ID: rec.ID}, writeKey(rec.ID), writeKey(entityID(rec.Entity)))
	for _, id := range affectedSubjects(s.EntityByID(rec.Entity), old, updated) {
		deps = append(deps, writeKey(id))
	}
	return deps
}

// affectedSubjects returns the subject IDs of the sets that the record joined or left, and of the unique
// values that it took or freed. e may be nil.
func affectedSubjects(e *crm.Entity, old, updated *crm.Record) (out []crm.RecordID) {
	if a, b := rootOf(old), rootOf(updated); a != b {
		out = appendSubjects(out, underRootID, a, b)
	}
	if e == nil {
		return out
	}
	changesSets := e.Owned || old == nil || updated == nil || old.Deleted != updated.Deleted
	for _, f := range e.Fields {
		if f.Kind == crm.Link {
			children := func(parent crm.RecordID) crm.RecordID { return childrenID(crm.Child{Entity: e, Field: f}, parent) }
			if a, b := linkOf(old, f), linkOf(updated, f); a != b || changesSets {
				out = appendSubjects(out, children, a, b)
			}
		}
		if !f.Unique {
			continue
		}
		a, b := liveValue(old, f), liveValue(updated, f)
		if a.Equal(b) {
			continue
		}
		for _, v := range []crm.Value{a, b} {
			if !v.IsNull() {
				out = append(out, valueID(e.ID, f.ID, v))
			}
		}
	}
	return out
}

func appendSubjects(out []crm.RecordID, subject func(crm.RecordID) crm.RecordID, ids ...crm.RecordID) []crm.RecordID {
	for i, id := range ids {
		if !id.IsZero() && !slices.Contains(ids[:i], id) {
			out = append(out, subject(id))
		}
	}
	return out
}

// rootOf returns the root that the record is under, or zero if there is none.
func rootOf(r *crm.Record) crm.RecordID {
	if r == nil || r.Deleted || r.Root == r.ID {
		return crm.RecordID{}
	}
	return r.Root
}

func linkOf(r *crm.Record, f *crm.Field) crm.RecordID {
	if r == nil {
		return crm.RecordID{}
	}
	return r.Value(f.ID).Link()
}

func liveValue(r *crm.Record, f *crm.Field) crm.Value {
	if r == nil || r.Deleted {
		return crm.Value{}
	}
	return r.Value(f.ID)
}

// writeBit distinguishes a subject's write key from its read key. It is a variant bit that is 0 in every
// UUID that RFC 9562 defines.
const writeBit = 0x40

// readKey returns the dependency key for a read of the subject.
func readKey(id crm.RecordID) store.RecordKey {
	id[8] &^= writeBit
	return store.RecordKey{ID: id}
}

// writeKey returns the dependency key for a write of the subject.
func writeKey(id crm.RecordID) store.RecordKey {
	id[8] |= writeBit
	return store.RecordKey{ID: id}
}

func isWriteKey(k store.RecordKey) bool { return k.Entity == 0 && k.ID[8]&writeBit != 0 }

// valueID returns the subject ID of the records that have a value.
func valueID(e crm.EntityID, f crm.FieldID, v crm.Value) crm.RecordID {
	b := binary.BigEndian.AppendUint16(append(make([]byte, 0, 64), "value"...), uint16(e))
	return subjectID(crm.AppendKey(binary.BigEndian.AppendUint16(b, uint16(f)), v))
}

// childrenID returns the subject ID of the records that link to parent through c, including deleted ones.
func childrenID(c crm.Child, parent crm.RecordID) crm.RecordID {
	return valueID(c.Entity.ID, c.Field.ID, crm.LinkValue(parent))
}

// entityID returns the subject ID of all records of an entity.
func entityID(e crm.EntityID) (id crm.RecordID) {
	binary.BigEndian.PutUint16(id[:], uint16(e))
	return id
}

// timestampsSubject stands for the times that the masters correct. Writes to it are not tracked, so a mutation that read
// it is rebased on every change.
var timestampsSubject = subjectID([]byte("timestamps"))

// underRootID returns the subject ID of the live records under a root.
func underRootID(root crm.RecordID) crm.RecordID {
	return subjectID(append([]byte("under"), root[:]...))
}

func subjectID(b []byte) crm.RecordID {
	sum := sha256.Sum256(b)
	return crm.RecordID(sum[:16])
}
