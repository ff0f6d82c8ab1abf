package crm

import (
	"encoding/binary"
	"fmt"
	"time"
)

// KeyTTL is how long a node remembers an idempotency key.
const KeyTTL = 24 * time.Hour

// The codes of idempotency keys.
const (
	CodeKeyReused Code = "idempotency_key_reused" // the key was used for a different request
	CodeKeyInUse  Code = "idempotency_key_in_use" // another attempt with the key committed first
)

// KeyInUse returns the error of an edit whose idempotency key an earlier edit holds.
func KeyInUse(op string) *Error {
	return &Error{Code: CodeKeyInUse, Op: op, Message: "another attempt with this idempotency key committed first; send the request again to get its outcome"}
}

// A KeyID identifies one edit of a request that has an idempotency key. It is a hash of the key,
// the actor and the edit's position in the request.
type KeyID [16]byte

// A RequestKey is the stored form of an idempotency key. See docs/design/0016-idempotency-keys.md.
type RequestKey struct {
	ID          KeyID
	Fingerprint [16]byte // a MAC of the request
	Root        uint32   // the encryption root that also keys the MAC; 0: none
}

// A RecordRef names a record.
type RecordRef struct {
	Entity EntityID
	ID     RecordID
}

// A Result is what a use case needs to answer a request, also when the request is retried. It
// holds ids and flags, never field values.
type Result struct {
	Records []RecordRef // the records that the answer shows
	Created bool        // the answer reports a creation
	More    bool        // another edit of the same request follows
}

// A KeyRecord is what a node stores of an edit with an idempotency key.
type KeyRecord struct {
	RequestKey
	Receipt       // its Outcome is not stored
	Rev     Rev   // at which the edit was decided; 0 at a replica
	Expires int64 // Unix milliseconds
}

// KeyRecord returns what to store of m, which must have a Key, if it is taken at the given time
// in Unix milliseconds.
func (m *Mutation) KeyRecord(rev Rev, atMillis int64) *KeyRecord {
	return &KeyRecord{*m.Key, Receipt{Node: m.Node, Seq: m.Seq, Intent: m.Intent, Result: m.Result}, rev, atMillis + KeyTTL.Milliseconds()}
}

// AppendKeyRecord appends the encoding of k, drawn in docs/format.md.
func AppendKeyRecord(dst []byte, k *KeyRecord) []byte {
	for _, n := range []uint64{uint64(k.Expires), uint64(k.Node), uint64(k.Seq), uint64(k.Rev)} {
		dst = binary.AppendUvarint(dst, n)
	}
	return appendKeyed(appendString(dst, k.Intent), &k.RequestKey, k.Result, nil)
}

// DecodeKeyRecord decodes what AppendKeyRecord wrote. It never panics on damaged input.
func DecodeKeyRecord(b []byte) (*KeyRecord, error) {
	d := decoder{s: string(b)}
	k := &KeyRecord{Expires: int64(d.uvarint())}
	k.Node, k.Seq, k.Rev, k.Intent = NodeID(d.uint32()), Seq(d.uvarint()), Rev(d.uvarint()), d.string()
	k.RequestKey, k.Result = d.keyed(nil)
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

// appendKeyed appends a key and its result. A record that an op names is written as the number of
// that op, so that a key adds little to a large Mutation.
func appendKeyed(dst []byte, k *RequestKey, r Result, ops []Op) []byte {
	dst = binary.AppendUvarint(append(append(dst, k.ID[:]...), k.Fingerprint[:]...), uint64(k.Root))
	var flags byte
	if r.Created {
		flags |= resultCreated
	}
	if r.More {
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

// opNumbers returns for each record the number, from 1, of the last op that names it.
func opNumbers(ops []Op) map[RecordRef]uint64 {
	numbers := make(map[RecordRef]uint64, len(ops))
	for i := range ops {
		numbers[RecordRef{ops[i].Entity, ops[i].Record}] = uint64(i + 1)
	}
	return numbers
}

// keyed reads what appendKeyed wrote, and refuses any other encoding of the same values.
func (d *decoder) keyed(ops []Op) (k RequestKey, r Result) {
	copy(k.ID[:], d.take(len(k.ID)))
	copy(k.Fingerprint[:], d.take(len(k.Fingerprint)))
	k.Root = d.uint32()
	flags := d.byte()
	if flags&^(resultCreated|resultMore) != 0 {
		d.fail("result flags %d", flags)
	}
	r.Created, r.More = flags&resultCreated != 0, flags&resultMore != 0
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
			d.fail("the result names op %d", n)
		}
		r.Records = append(r.Records, ref)
	}
	return k, r
}
