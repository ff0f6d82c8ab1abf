package crm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

// mutationEncodingVersion is the first byte of an encoded Mutation.
const mutationEncodingVersion = 2

// Limits on an encoded Mutation, in bytes.
const (
	MaxEdit     = 64 << 10  // without the values of long text fields
	MaxMutation = 255 << 10 // with them
)

// EditLimit returns the size in bytes that an encoded mutation with this intent and these ops may have.
func EditLimit(s *Schema, intent string, ops []Op) int {
	if intent == IntentRedact || intent == IntentLoad { // they also write the copies of long texts, such as in review items
		return MaxMutation
	}
	limit := MaxEdit
	for i := range ops {
		e := s.EntityByID(ops[i].Entity)
		if e == nil {
			continue
		}
		for _, c := range ops[i].Cells {
			if f := e.FieldByID(c.Field); f != nil && f.IsLongText() {
				limit += c.Value.Len()
			}
		}
	}
	return min(limit, MaxMutation)
}

// ChainHash links a node's Mutations: the first 16 bytes of SHA-256(previous
// chain hash ‖ encoded Mutation). The first previous hash is zero.
type ChainHash [16]byte

// A Mutation is an atomic edit requested by a user. The node that acknowledges it assigns its sequence
// number, and the masters decide it exactly once.
type Mutation struct {
	Node        NodeID
	Timeline    uint64 // timeline of the revisions that the author saw; 0: unspecified, see Lineage.Clamp
	Incarnation Incarnation
	Seq         Seq
	Prev        ChainHash // chain hash of the node's previous mutation
	HLC         HLC
	UTCOffset   UTCOffset // of the author's time zone when the edit was made
	Actor       string
	Schema      Rev    // version of the schema the author worked under
	KnownRev    Rev    // latest revision that the author's replica had; 0: unspecified, as at a master
	Intent      string // name of the operation, such as "opportunity.advance"; used for the audit log and resubmission
	Ops         []Op
	Guards      []Guard
	Key         *RequestKey // nil: the request had no idempotency key
	Result      Result      // encoded only with a Key

	// Gap holds the node's earlier mutations that may come from another copy of its disk. The author's replica had
	// them only if KnownRev covers them. It is zero unless the disk was rolled back or cloned.
	Gap SeqRange

	// Original is zero unless the mutation was renumbered.
	Original Original

	// Definitions names the custom entities and fields in Ops and Guards. It is empty at a master, which resends nothing.
	Definitions []Definition
}

// An Original identifies a mutation as it was first saved. It is the same on every copy of a disk, however each
// copy has renumbered the mutation.
type Original struct {
	Seq   Seq
	Chain ChainHash // the node's chain hash after the mutation
}

func appendOriginal(dst []byte, o Original) []byte {
	return append(binary.AppendUvarint(dst, uint64(o.Seq)), o.Chain[:]...)
}

// original reads the Original of the mutation that now has the number seq.
func (d *decoder) original(seq Seq) Original {
	o := Original{Seq: Seq(d.uvarint())}
	copy(o.Chain[:], d.take(len(o.Chain)))
	if o.Seq == 0 || o.Seq >= seq {
		d.fail("edit %d was renumbered from %d", seq, o.Seq)
	}
	return o
}

// These flags in the first byte of an encoded Mutation say which optional fields follow the intent.
const (
	mutationHasGap         = 0x80
	mutationHasOriginal    = 0x40
	mutationHasDefinitions = 0x20
)

// A SeqRange is the sequence numbers from First to Last, inclusive. The zero value is empty.
type SeqRange struct{ First, Last Seq }

// IsEmpty reports whether r contains no sequence number.
func (r SeqRange) IsEmpty() bool { return r.First == 0 || r.Last < r.First }

// Contains reports whether seq is in r.
func (r SeqRange) Contains(seq Seq) bool { return !r.IsEmpty() && r.First <= seq && seq <= r.Last }

// Extend returns the smallest range that contains both r and other.
func (r SeqRange) Extend(other SeqRange) SeqRange {
	switch {
	case other.IsEmpty():
		return r
	case r.IsEmpty():
		return other
	}
	return SeqRange{min(r.First, other.First), max(r.Last, other.Last)}
}

// OpKind says what an op does. Numbers are stored and sent: never renumber.
type OpKind uint8

// The kinds of op.
const (
	OpCreate     OpKind = 1 // Cells are the initial values
	OpPatch      OpKind = 2 // Cells are set; Null clears
	OpDelete     OpKind = 3
	OpRestore    OpKind = 4 // restores a deleted record as it was
	OpSetAdd     OpKind = 5 // one cell: the Choices to add
	OpSetRemove  OpKind = 6 // one cell: the Choices to remove
	OpCounterAdd OpKind = 7 // one cell: the delta
	OpTransition OpKind = 8 // two cells of one field: from, to
	OpFill       OpKind = 9 // Cells are set only in empty fields; a missing record is created
)

// MayCreate reports whether an op of this kind creates its record if it does not exist.
func (k OpKind) MayCreate() bool { return k == OpCreate || k == OpFill }

var opNames = [...]string{"", "create", "patch", "delete", "restore", "set-add", "set-remove", "counter-add", "transition", "fill"}

// String returns the name used in the API and in review items.
func (k OpKind) String() string {
	if int(k) < len(opNames) {
		return opNames[k]
	}
	return "op(?)"
}

// An Op changes one record.
type Op struct {
	Kind        OpKind
	Entity      EntityID
	Record      RecordID
	BaseVersion Version // the record version that the author saw; in a Mutation, narrowed to what its node can verify
	Cells       []Input
	Undoes      EditID // the edit whose change this op reverts; see UndoLog
}

// opUndoes is set in the encoded kind of an Op if Undoes follows the kind.
const opUndoes = 0x80

// Creates reports whether applying the op to v would create a record.
func (op *Op) Creates(v View) (bool, error) {
	if op.Kind != OpFill {
		return op.Kind == OpCreate, nil
	}
	r, err := v.Record(op.Entity, op.Record)
	return r == nil, err
}

// An Input is a field and the value requested for it.
type Input struct {
	Field FieldID
	Value Value
}

// GuardKind is the type of condition that a guard checks. Numbers are stored and sent.
type GuardKind uint8

// The kinds of guard.
const (
	GuardEquals  GuardKind = 1 // the field has the value
	GuardExists  GuardKind = 2 // the record exists
	GuardAbsent  GuardKind = 3 // the record does not exist
	GuardAtLeast GuardKind = 4 // the field's number is at least the value
	GuardAtMost  GuardKind = 5 // the field's number is at most the value
)

// A Guard is a precondition on decided state, checked before any op of the mutation. If it is false, the
// whole mutation is rejected.
type Guard struct {
	Kind   GuardKind
	Entity EntityID
	Record RecordID
	Field  FieldID
	Value  Value
}

// AppendMutation appends the canonical encoding of m. See docs/internals/storage-format.md.
func AppendMutation(dst []byte, m *Mutation) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint64(append(dst, mutationEncodingVersion), m.Timeline)
	dst = binary.AppendUvarint(dst, uint64(m.Node))
	dst = binary.AppendUvarint(dst, uint64(m.Incarnation))
	dst = binary.AppendUvarint(dst, uint64(m.Seq))
	dst = append(dst, m.Prev[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.HLC))
	dst = appendString(dst, m.Actor)
	dst = binary.AppendUvarint(dst, uint64(m.Schema))
	dst = binary.AppendUvarint(dst, uint64(m.KnownRev))
	dst = binary.AppendVarint(dst, int64(m.UTCOffset))
	dst = appendString(dst, m.Intent)
	if !m.Gap.IsEmpty() {
		dst[start] |= mutationHasGap
		dst = binary.AppendUvarint(dst, uint64(m.Gap.First))
		dst = binary.AppendUvarint(dst, uint64(m.Gap.Last))
	}
	if m.Original.Seq != 0 {
		dst[start] |= mutationHasOriginal
		dst = appendOriginal(dst, m.Original)
	}
	if len(m.Definitions) > 0 {
		dst[start] |= mutationHasDefinitions
		dst = AppendDefinitions(dst, m.Definitions)
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.Ops)))
	for i := range m.Ops {
		dst = appendOp(dst, &m.Ops[i])
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.Guards)))
	for _, g := range m.Guards {
		dst = append(dst, byte(g.Kind))
		dst = binary.AppendUvarint(dst, uint64(g.Entity))
		dst = append(dst, g.Record[:]...)
		dst = AppendValue(binary.AppendUvarint(dst, uint64(g.Field)), g.Value)
	}
	if m.Key != nil {
		dst = appendKeyAndResult(dst, m.Key, m.Result, m.Ops)
	}
	return dst
}

func appendOp(dst []byte, op *Op) []byte {
	if op.Undoes == (EditID{}) {
		dst = append(dst, byte(op.Kind))
	} else {
		dst = binary.AppendUvarint(append(dst, byte(op.Kind)|opUndoes), uint64(op.Undoes.Node))
		dst = binary.AppendUvarint(dst, uint64(op.Undoes.Seq))
	}
	dst = binary.AppendUvarint(dst, uint64(op.Entity))
	dst = append(dst, op.Record[:]...)
	dst = binary.AppendUvarint(dst, uint64(op.BaseVersion.Rev))
	dst = binary.AppendUvarint(dst, uint64(op.BaseVersion.Seq))
	dst = binary.AppendUvarint(dst, uint64(len(op.Cells)))
	for _, c := range op.Cells {
		dst = AppendValue(binary.AppendUvarint(dst, uint64(c.Field)), c.Value)
	}
	return dst
}

// DecodeMutation decodes what AppendMutation wrote. It never panics on corrupt input.
func DecodeMutation(b []byte) (*Mutation, error) {
	if len(b) > MaxMutation {
		return nil, fmt.Errorf("mutation: %w: %d bytes is more than %d", errCorrupt, len(b), MaxMutation)
	}
	d := decoder{s: string(b)}
	version := d.mutationVersion()
	m := &Mutation{Timeline: d.uint64(), Node: NodeID(d.uint32()), Incarnation: Incarnation(d.uint32()), Seq: Seq(d.uvarint())}
	copy(m.Prev[:], d.take(len(m.Prev)))
	m.HLC, m.Actor, m.Schema = HLC(d.uint64()), d.string(), Rev(d.uvarint())
	m.KnownRev, m.UTCOffset, m.Intent = Rev(d.uvarint()), d.utcOffset(), d.string()
	if version&mutationHasGap != 0 {
		m.Gap = SeqRange{Seq(d.uvarint()), Seq(d.uvarint())}
		if m.Gap.IsEmpty() || m.Gap.Last >= m.Seq {
			d.fail("gap from %d to %d before edit %d", m.Gap.First, m.Gap.Last, m.Seq)
		}
	}
	if version&mutationHasOriginal != 0 {
		m.Original = d.original(m.Seq)
	}
	if version&mutationHasDefinitions != 0 {
		m.Definitions = d.definitions()
	}
	m.Ops = d.ops(m)
	m.Guards = d.guards()
	if len(d.s) > 0 {
		m.Key = new(RequestKey)
		*m.Key, m.Result = d.keyAndResult(m.Ops)
	}
	if err := d.finish(); err != nil {
		return nil, fmt.Errorf("mutation: %w", err)
	}
	return m, nil
}

func (d *decoder) mutationVersion() byte {
	v := d.byte()
	switch {
	case v&^(mutationHasGap|mutationHasOriginal|mutationHasDefinitions) == mutationEncodingVersion:
	case v == redactedMarker:
		d.fail("the content was redacted")
	default:
		d.fail("encoding version %d is not %d", v, mutationEncodingVersion)
	}
	return v
}

func (d *decoder) utcOffset() UTCOffset {
	minutes := d.varint()
	if minutes < -maxUTCOffset || minutes > maxUTCOffset {
		d.fail("UTC offset of %d minutes", minutes)
	}
	return UTCOffset(minutes)
}

// ops reads the ops of m.
func (d *decoder) ops(m *Mutation) []Op {
	n := d.count(20)
	out := make([]Op, 0, n)
	for range n {
		op := Op{Kind: OpKind(d.byte())}
		if op.Kind&opUndoes != 0 {
			op.Kind, op.Undoes = op.Kind&^opUndoes, EditID{NodeID(d.uint32()), Seq(d.uvarint())}
			if op.Undoes == (EditID{}) {
				d.fail("the op undoes no edit")
			}
		}
		op.Entity, op.Record = EntityID(d.uint16()), d.id()
		op.BaseVersion = Version{Timeline: uint32(m.Timeline), Rev: Rev(d.uvarint()), Seq: Seq(d.uvarint())}
		if op.BaseVersion.Seq != 0 {
			op.BaseVersion.Node = m.Node
		}
		if op.Kind < OpCreate || op.Kind > OpFill {
			d.fail("op kind %d", op.Kind)
		}
		cells := d.count(2)
		op.Cells = slices.Grow(op.Cells, min(cells, 64)) // the count is not trusted yet
		for range cells {
			op.Cells = append(op.Cells, Input{FieldID(d.uint16()), d.value()})
		}
		out = append(out, op)
	}
	return out
}

func (d *decoder) guards() []Guard {
	var out []Guard
	for range d.count(20) {
		g := Guard{Kind: GuardKind(d.byte()), Entity: EntityID(d.uint16()), Record: d.id(), Field: FieldID(d.uint16()), Value: d.value()}
		if g.Kind < GuardEquals || g.Kind > GuardAtMost {
			d.fail("guard kind %d", g.Kind)
		}
		out = append(out, g)
	}
	return out
}

// uint16 reads an entity or field id.
func (d *decoder) uint16() uint16 {
	n := d.uvarint()
	if n > 1<<16-1 {
		d.fail("number %d is over 65535", n)
	}
	return uint16(n)
}

// uint32 reads the number of a node or of an incarnation.
func (d *decoder) uint32() uint32 {
	n := d.uvarint()
	if n > 1<<32-1 {
		d.fail("number %d is over 32 bits", n)
	}
	return uint32(n)
}

// Chain returns the chain hash of an encoded mutation, given the chain hash of the node's previous
// mutation.
func Chain(prev ChainHash, encoded []byte) ChainHash {
	h := sha256.New()
	h.Write(prev[:])
	h.Write(encoded)
	var out ChainHash
	copy(out[:], h.Sum(nil))
	return out
}

// SetKnownRev records in each create op the latest revision that the node had. The masters use it to
// distinguish a record that was knowingly created again from one that was created concurrently.
func (m *Mutation) SetKnownRev(rev Rev) {
	for i := range m.Ops {
		if op := &m.Ops[i]; op.Kind == OpCreate {
			op.BaseVersion = Version{Timeline: uint32(m.Timeline), Rev: rev}
		}
	}
}

// HasMerge reports whether the mutation contains an op that merges records.
func (m *Mutation) HasMerge() bool {
	return slices.ContainsFunc(m.Ops, func(op Op) bool { return !op.MergeSurvivorID().IsZero() })
}

// Draft returns the record that a create op would produce, without defaults.
func (op *Op) Draft() *Record {
	r := &Record{Entity: op.Entity, ID: op.Record}
	for _, c := range op.Cells {
		r.SetCell(Cell{Field: c.Field, Value: c.Value})
	}
	return r
}

// IntentReencrypt is the intent of the edits with which the masters re-encrypt values under newer keys.
// These edits carry no user input.
const IntentReencrypt = "field.reencrypt"
