package audit

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// Entries repeat themselves: few people do few things to the same records. So a
// segment says each record id once and each kind of entry once, and afterwards by
// number; ids that followed each other before, as in a list that is looked at
// again, are one run. An entry of a record that was seen before is about 16 bytes.

// A kind is what most entries have in common with earlier ones.
type kind struct{ actor, category, action, way, entity, outcome, reason string }

func kindOf(e *Entry) kind {
	return kind{e.Actor, e.Kind, e.Action, e.Way, e.Entity, e.Outcome, e.Reason}
}

func (k *kind) fields() [7]*string {
	return [7]*string{&k.actor, &k.category, &k.action, &k.way, &k.entity, &k.outcome, &k.reason}
}

// printSize is the length of a print in bytes.
const printSize = 4

// printOf makes the print that stands behind an entry, of its leaf hash and its number.
// So who reads the entry learns which number it had, or that it was edited. The print
// only says where to look: that something was changed, the tree proves.
func printOf(h tlog.Hash, number int64) uint32 {
	return binary.BigEndian.Uint32(h[:]) + uint32(number)
}

// A packer writes the entries of one segment.
type packer struct {
	last                    // of the entries so far
	kinds map[kind]uint64   // to its number
	texts map[string]uint64 // that stand in kinds
	ids   map[crm.RecordID]uint64
}

// last is what the next entry is told as a difference to.
type last struct {
	time    int64 // Unix milliseconds
	request string
	next    uint64 // number after that of the record that was named last
}

func newPacker() *packer {
	return &packer{kinds: map[kind]uint64{}, texts: map[string]uint64{}, ids: map[crm.RecordID]uint64{}}
}

// append appends e and its print.
func (p *packer) append(dst []byte, e *Entry, print uint32) []byte {
	ms := e.Time.UnixMilli()
	dst = binary.AppendVarint(dst, ms-p.time)
	p.time = ms
	dst = p.appendKind(dst, kindOf(e))
	dst = binary.AppendVarint(dst, int64(e.Rows))
	same := 0
	for same < min(len(e.Request), len(p.request)) && e.Request[same] == p.request[same] {
		same++
	}
	dst = binary.AppendUvarint(dst, uint64(same))
	dst = appendString(dst, e.Request[same:])
	p.request = e.Request
	dst = binary.AppendUvarint(dst, uint64(len(e.Records)))
	for rest := e.Records; len(rest) > 0; {
		n := 0
		dst, n = p.appendRun(dst, rest)
		rest = rest[n:]
	}
	return binary.BigEndian.AppendUint32(dst, print)
}

func (p *packer) appendKind(dst []byte, k kind) []byte {
	if n, known := p.kinds[k]; known {
		return binary.AppendUvarint(dst, n)
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.kinds)))
	p.kinds[k] = uint64(len(p.kinds))
	for _, s := range k.fields() {
		n, known := p.texts[*s]
		if !known {
			n = uint64(len(p.texts))
			p.texts[*s] = n
		}
		dst = binary.AppendUvarint(dst, n)
		if !known {
			dst = appendString(dst, *s)
		}
	}
	return dst
}

// appendRun appends as many of ids as go in one run, and says how many: new ones,
// or such that had numbers in a row.
func (p *packer) appendRun(dst []byte, ids []crm.RecordID) ([]byte, int) {
	first, known := p.ids[ids[0]]
	n := 1
	if known {
		for n < len(ids) {
			if at, ok := p.ids[ids[n]]; !ok || at != first+uint64(n) {
				break
			}
			n++
		}
		dst = binary.AppendUvarint(dst, uint64(n)<<1)
		dst = binary.AppendVarint(dst, int64(first-p.next))
		p.next = first + uint64(n)
		return dst, n
	}
	p.ids[ids[0]] = uint64(len(p.ids))
	for ; n < len(ids); n++ {
		if _, ok := p.ids[ids[n]]; ok {
			break
		}
		p.ids[ids[n]] = uint64(len(p.ids))
	}
	dst = binary.AppendUvarint(dst, uint64(n)<<1|1)
	for _, id := range ids[:n] {
		dst = append(dst, id[:]...)
	}
	p.next = uint64(len(p.ids))
	return dst, n
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// An unpacker reads the entries of one segment.
type unpacker struct {
	last
	kinds []kind
	texts []string
	ids   []crm.RecordID
	bytes []byte // what is left of the batch
	bad   bool
}

var errPacked = errors.New("the bytes are no entry")

// entry reads the next entry and the print behind it. The records are in e's own
// memory, which is used again.
func (u *unpacker) entry(e *Entry) (print uint32, err error) {
	u.time += u.varint()
	k := u.kind()
	e.Time = time.UnixMilli(u.time).UTC()
	e.Actor, e.Kind, e.Action, e.Way, e.Entity, e.Outcome, e.Reason = k.actor, k.category, k.action, k.way, k.entity, k.outcome, k.reason
	e.Rows = int(u.varint())
	same := u.uvarint(uint64(len(u.request)))
	rest := u.take(u.uvarint(math.MaxInt32))
	if same < uint64(len(u.request)) || len(rest) > 0 {
		u.request = u.request[:same] + string(rest)
	}
	e.Request = u.request
	e.Records = e.Records[:0]
	for left := u.uvarint(math.MaxInt32); left > 0 && !u.bad; {
		run := u.uvarint(math.MaxInt32)
		n := run >> 1
		if n == 0 || n > left {
			u.bad = true
			break
		}
		e.Records = append(e.Records, u.run(n, run&1 == 1)...)
		left -= n
	}
	tail := u.take(printSize)
	if u.bad || u.time < minTime || u.time > maxTime {
		return 0, errPacked
	}
	return binary.BigEndian.Uint32(tail), nil
}

// Times that RFC 3339 can write: of the years 0 to 9999.
const minTime, maxTime = -62167219200000, 253402300799999

func (u *unpacker) run(n uint64, fresh bool) []crm.RecordID {
	if fresh {
		raw := u.take(n * 16)
		for ; len(raw) > 0; raw = raw[16:] {
			u.ids = append(u.ids, crm.RecordID(raw[:16]))
		}
		u.next = uint64(len(u.ids))
	} else {
		u.next += uint64(u.varint()) + n
	}
	if u.bad || u.next > uint64(len(u.ids)) || n > u.next {
		u.bad = true
		return nil
	}
	return u.ids[u.next-n : u.next]
}

func (u *unpacker) kind() kind {
	n := u.uvarint(uint64(len(u.kinds)))
	if n < uint64(len(u.kinds)) || u.bad {
		return u.kindAt(n)
	}
	var k kind
	for _, s := range k.fields() {
		at := u.uvarint(uint64(len(u.texts)))
		if at == uint64(len(u.texts)) && !u.bad {
			u.texts = append(u.texts, string(u.take(u.uvarint(math.MaxInt32))))
		}
		if u.bad {
			return k
		}
		*s = u.texts[at]
	}
	u.kinds = append(u.kinds, k)
	return k
}

func (u *unpacker) kindAt(n uint64) kind {
	if u.bad {
		return kind{}
	}
	return u.kinds[n]
}

func (u *unpacker) varint() int64 {
	v, n := binary.Varint(u.bytes)
	return v * int64(u.skip(n))
}

// uvarint reads a number that is at most most.
func (u *unpacker) uvarint(most uint64) uint64 {
	v, n := binary.Uvarint(u.bytes)
	if v > most {
		n = 0
	}
	return v * u.skip(n)
}

// skip returns 1, or 0 when there was nothing to read.
func (u *unpacker) skip(n int) uint64 {
	if n <= 0 || u.bad {
		u.bad = true
		return 0
	}
	u.bytes = u.bytes[n:]
	return 1
}

func (u *unpacker) take(n uint64) []byte {
	if u.bad || n > uint64(len(u.bytes)) {
		u.bad = true
		return nil
	}
	out := u.bytes[:n]
	u.bytes = u.bytes[n:]
	return out
}

// remember makes a packer that goes on where u has come to.
func (u *unpacker) remember() *packer {
	p := newPacker()
	p.last = u.last
	for i, k := range u.kinds {
		p.kinds[k] = uint64(i)
	}
	for i, s := range u.texts {
		p.texts[s] = uint64(i)
	}
	for i, id := range u.ids {
		p.ids[id] = uint64(i)
	}
	return p
}
