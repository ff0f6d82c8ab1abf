package crm

import (
	"encoding/binary"
	"fmt"
	"time"
)

// IdempotencyKeyTTL is how long a node remembers an idempotency key.
const IdempotencyKeyTTL = 24 * time.Hour

// Error codes for requests that have an idempotency key.
const (
	CodeKeyReused Code = "idempotency_key_reused" // the key was used for a different request
	CodeKeyInUse  Code = "idempotency_key_in_use" // another attempt with the key committed first
)

// KeyInUseError returns the error for an edit whose idempotency key was already used by an earlier edit.
func KeyInUseError(op string) *Error {
	return &Error{Code: CodeKeyInUse, Op: op, Message: "another attempt with this idempotency key committed first; send the request again to get its outcome"}
}

// A KeyID identifies one edit of a request that has an idempotency key. It is a hash of the key, the actor
// and the edit's position in the request.
type KeyID [16]byte

// A RequestKey is the stored form of an idempotency key. See docs/internals/design/0016-idempotency-keys.md.
type RequestKey struct {
	ID            KeyID
	Fingerprint   [16]byte // a MAC of the request
	RootKeyNumber uint32   // number of the root key from which the MAC key is derived; 0: no root key was used
}

// A Result is what a use case needs to build its response, including for a retried request. It holds ids
// and flags, never field values.
type Result struct {
	Records      []RecordRef // the records in the response
	Created      bool        // the response reports a creation
	HasMoreEdits bool        // another edit of the same request follows
}

// An IdempotencyEntry is what a node stores about an edit that has an idempotency key.
type IdempotencyEntry struct {
	RequestKey
	Receipt       // its Outcome is not stored
	Rev     Rev   // revision at which the edit was decided; 0 at a replica
	Expires int64 // Unix milliseconds
}

// IdempotencyEntry returns the entry to store for m, which must have a Key. atMillis is the time at which
// the edit was accepted, in Unix milliseconds.
func (m *Mutation) IdempotencyEntry(rev Rev, atMillis int64) *IdempotencyEntry {
	return &IdempotencyEntry{*m.Key, Receipt{Node: m.Node, Seq: m.Seq, Intent: m.Intent, Result: m.Result}, rev, atMillis + IdempotencyKeyTTL.Milliseconds()}
}

// AppendIdempotencyEntry appends the encoding of k. See docs/internals/storage-format.md.
func AppendIdempotencyEntry(dst []byte, k *IdempotencyEntry) []byte {
	for _, n := range []uint64{uint64(k.Expires), uint64(k.Node), uint64(k.Seq), uint64(k.Rev)} {
		dst = binary.AppendUvarint(dst, n)
	}
	return appendKeyAndResult(appendString(dst, k.Intent), &k.RequestKey, k.Result, nil)
}

// DecodeIdempotencyEntry decodes what AppendIdempotencyEntry wrote. It never panics on corrupt input.
func DecodeIdempotencyEntry(b []byte) (*IdempotencyEntry, error) {
	d := decoder{s: string(b)}
	k := &IdempotencyEntry{Expires: int64(d.uvarint())}
	k.Node, k.Seq, k.Rev, k.Intent = NodeID(d.uint32()), Seq(d.uvarint()), Rev(d.uvarint()), d.string()
	k.RequestKey, k.Result = d.keyAndResult(nil)
	if err := d.finish(); err != nil {
		return nil, fmt.Errorf("idempotency key: %w", err)
	}
	return k, nil
}

// The flags of an encoded Result.
const (
	resultCreated = 1 << iota
	resultMore
)

// appendKeyAndResult appends the encoding of k and r. To save space, a record in r that also appears in ops
// is encoded as the op's 1-based index. Any other record is encoded as 0, followed by its entity and id.
func appendKeyAndResult(dst []byte, k *RequestKey, r Result, ops []Op) []byte {
	dst = binary.AppendUvarint(append(append(dst, k.ID[:]...), k.Fingerprint[:]...), uint64(k.RootKeyNumber))
	var flags byte
	if r.Created {
		flags |= resultCreated
	}
	if r.HasMoreEdits {
		flags |= resultMore
	}
	numbers := opNumbers(ops)
	dst = binary.AppendUvarint(append(dst, flags), uint64(len(r.Records)))
	for _, ref := range r.Records {
		if dst = binary.AppendUvarint(dst, numbers[ref]); numbers[ref] == 0 {
			dst = append(binary.AppendUvarint(dst, uint64(ref.Entity)), ref.ID[:]...)
		}
	}
	return dst
}

// opNumbers maps each record to the 1-based position of the last op that refers to it.
func opNumbers(ops []Op) map[RecordRef]uint64 {
	numbers := make(map[RecordRef]uint64, len(ops))
	for i := range ops {
		numbers[RecordRef{ops[i].Entity, ops[i].Record}] = uint64(i + 1)
	}
	return numbers
}

// keyAndResult reads what appendKeyAndResult wrote, and refuses any other encoding of the same values.
func (d *decoder) keyAndResult(ops []Op) (k RequestKey, r Result) {
	copy(k.ID[:], d.take(len(k.ID)))
	copy(k.Fingerprint[:], d.take(len(k.Fingerprint)))
	k.RootKeyNumber = d.uint32()
	flags := d.byte()
	if flags&^(resultCreated|resultMore) != 0 {
		d.fail("result flags %d", flags)
	}
	r.Created, r.HasMoreEdits = flags&resultCreated != 0, flags&resultMore != 0
	numbers := opNumbers(ops)
	for range d.count(1) {
		var ref RecordRef
		n := d.uvarint()
		if n == 0 {
			ref = RecordRef{EntityID(d.uint16()), d.id()}
		} else if n <= uint64(len(ops)) {
			ref = RecordRef{ops[n-1].Entity, ops[n-1].Record}
		}
		if numbers[ref] != n {
			d.fail("invalid op index %d in result", n)
		}
		r.Records = append(r.Records, ref)
	}
	return k, r
}
