package audit

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tradepost-crm/tradepost/crm"
)

// Entries are repetitive: a few users perform a few actions on the same records. A segment therefore
// stores each record and each entry template once, and refers to them by index afterwards. Records that
// appeared consecutively before, as in a list that is viewed again, are encoded as one run. An entry for a
// known record takes about 16 bytes.

// An entryTemplate holds the fields that most entries share with earlier ones.
type entryTemplate struct{ actor, kind, action, route, entity, outcome, reason string }

func templateOf(e *Entry) entryTemplate {
	return entryTemplate{e.Actor, e.Kind, e.Action, e.Route, e.Entity, e.Outcome, e.Reason}
}

func (k *entryTemplate) fields() [7]*string {
	return [7]*string{&k.actor, &k.kind, &k.action, &k.route, &k.entity, &k.outcome, &k.reason}
}

// fingerprintSize is the length of a fingerprint in bytes.
const fingerprintSize = 4

// fingerprintOf computes the fingerprint stored after an entry from its leaf hash and number. A reader can
// use it to recover the entry's original number or to detect an edit. The fingerprint only helps to find the
// changed entry; the proof of tampering comes from the Merkle tree.
func fingerprintOf(h tlog.Hash, number int64) uint32 {
	return binary.BigEndian.Uint32(h[:]) + uint32(number)
}

// A packer encodes the entries of one segment.
type packer struct {
	deltaState                               // state after the previous entry
	templateIndexes map[entryTemplate]uint64 // index of each template
	stringIndexes   map[string]uint64        // index of each entity name and each string used in a template
	idIndexes       map[Record]uint64
}

// deltaState is the state that the next entry is delta-encoded against.
type deltaState struct {
	time        int64 // Unix milliseconds
	request     string
	nextIDIndex uint64 // index after that of the most recently encoded record ID
}

func newPacker() *packer {
	return &packer{templateIndexes: map[entryTemplate]uint64{}, stringIndexes: map[string]uint64{}, idIndexes: map[Record]uint64{}}
}

// append encodes e and its fingerprint.
func (p *packer) append(dst []byte, e *Entry, fingerprint uint32) []byte {
	ms := e.Time.UnixMilli()
	dst = binary.AppendVarint(dst, ms-p.time)
	p.time = ms
	dst = p.appendTemplate(dst, templateOf(e))
	dst = binary.AppendVarint(dst, int64(e.Rows))
	prefixLen := 0
	for prefixLen < min(len(e.Request), len(p.request)) && e.Request[prefixLen] == p.request[prefixLen] {
		prefixLen++
	}
	dst = binary.AppendUvarint(dst, uint64(prefixLen))
	dst = appendString(dst, e.Request[prefixLen:])
	p.request = e.Request
	dst = binary.AppendUvarint(dst, uint64(len(e.Records)))
	for rest := e.Records; len(rest) > 0; {
		n := 0
		dst, n = p.appendRun(dst, rest)
		rest = rest[n:]
	}
	return binary.BigEndian.AppendUint32(dst, fingerprint)
}

func (p *packer) appendTemplate(dst []byte, k entryTemplate) []byte {
	if n, known := p.templateIndexes[k]; known {
		return binary.AppendUvarint(dst, n)
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.templateIndexes)))
	p.templateIndexes[k] = uint64(len(p.templateIndexes))
	for _, s := range k.fields() {
		dst = p.appendIndexedString(dst, *s)
	}
	return dst
}

// appendIndexedString encodes the index of s, followed by s if it is new.
func (p *packer) appendIndexedString(dst []byte, s string) []byte {
	if n, known := p.stringIndexes[s]; known {
		return binary.AppendUvarint(dst, n)
	}
	n := uint64(len(p.stringIndexes))
	p.stringIndexes[s] = n
	return appendString(binary.AppendUvarint(dst, n), s)
}

// appendRun encodes the longest prefix of ids that forms one run and returns its length. A run consists
// either of new records of one entity or of known records with consecutive indexes.
func (p *packer) appendRun(dst []byte, ids []Record) ([]byte, int) {
	first, known := p.idIndexes[ids[0]]
	n := 1
	if known {
		for n < len(ids) {
			if at, ok := p.idIndexes[ids[n]]; !ok || at != first+uint64(n) {
				break
			}
			n++
		}
		dst = binary.AppendUvarint(dst, uint64(n)<<1)
		dst = binary.AppendVarint(dst, int64(first-p.nextIDIndex))
		p.nextIDIndex = first + uint64(n)
		return dst, n
	}
	p.idIndexes[ids[0]] = uint64(len(p.idIndexes))
	for ; n < len(ids); n++ {
		if _, ok := p.idIndexes[ids[n]]; ok || ids[n].Entity != ids[0].Entity {
			break
		}
		p.idIndexes[ids[n]] = uint64(len(p.idIndexes))
	}
	dst = binary.AppendUvarint(dst, uint64(n)<<1|1)
	dst = p.appendIndexedString(dst, ids[0].Entity)
	for _, r := range ids[:n] {
		dst = append(dst, r.ID[:]...)
	}
	p.nextIDIndex = uint64(len(p.idIndexes))
	return dst, n
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// An unpacker decodes the entries of one segment.
type unpacker struct {
	deltaState
	templates   []entryTemplate
	strings     []string
	ids         []Record
	unreadBatch []byte // unread part of the batch
	malformed   bool
}

var errMalformedEntry = errors.New("malformed entry")

// readEntry decodes the next entry into e and returns its fingerprint. It reuses the memory of e.Records.
func (u *unpacker) readEntry(e *Entry) (fingerprint uint32, err error) {
	u.time += u.varint()
	k := u.readTemplate()
	e.Time = time.UnixMilli(u.time).UTC()
	e.Actor, e.Kind, e.Action, e.Route, e.Entity, e.Outcome, e.Reason = k.actor, k.kind, k.action, k.route, k.entity, k.outcome, k.reason
	e.Rows = int(u.varint())
	prefixLen := u.uvarint(uint64(len(u.request)))
	rest := u.take(u.uvarint(math.MaxInt32))
	if prefixLen < uint64(len(u.request)) || len(rest) > 0 {
		u.request = u.request[:prefixLen] + string(rest)
	}
	e.Request = u.request
	e.Records = e.Records[:0]
	for remaining := u.uvarint(maxEntryRecords); remaining > 0 && !u.malformed; {
		run := u.uvarint(math.MaxInt32)
		n := run >> 1
		if n == 0 || n > remaining {
			u.malformed = true
			break
		}
		e.Records = append(e.Records, u.readRun(n, run&1 == 1)...)
		remaining -= n
	}
	tail := u.take(fingerprintSize)
	if u.malformed || u.time < minTime || u.time > maxTime {
		return 0, errMalformedEntry
	}
	return binary.BigEndian.Uint32(tail), nil
}

// The range that RFC 3339 can represent (years 0 to 9999), in Unix milliseconds.
const minTime, maxTime = -62167219200000, 253402300799999

func (u *unpacker) readRun(n uint64, isNew bool) []Record {
	if isNew {
		entity := u.readIndexedString()
		raw := u.take(n * 16)
		for ; len(raw) > 0; raw = raw[16:] {
			u.ids = append(u.ids, Record{entity, crm.RecordID(raw[:16])})
		}
		u.nextIDIndex = uint64(len(u.ids))
	} else {
		u.nextIDIndex += uint64(u.varint()) + n
	}
	if u.malformed || u.nextIDIndex > uint64(len(u.ids)) || n > u.nextIDIndex {
		u.malformed = true
		return nil
	}
	return u.ids[u.nextIDIndex-n : u.nextIDIndex]
}

func (u *unpacker) readTemplate() entryTemplate {
	n := u.uvarint(uint64(len(u.templates)))
	if n < uint64(len(u.templates)) || u.malformed {
		return u.templateAt(n)
	}
	var k entryTemplate
	for _, s := range k.fields() {
		if *s = u.readIndexedString(); u.malformed {
			return k
		}
	}
	u.templates = append(u.templates, k)
	return k
}

func (u *unpacker) readIndexedString() string {
	at := u.uvarint(uint64(len(u.strings)))
	if at == uint64(len(u.strings)) && !u.malformed {
		u.strings = append(u.strings, string(u.take(u.uvarint(math.MaxInt32))))
	}
	if u.malformed {
		return ""
	}
	return u.strings[at]
}

func (u *unpacker) templateAt(n uint64) entryTemplate {
	if u.malformed {
		return entryTemplate{}
	}
	return u.templates[n]
}

func (u *unpacker) varint() int64 {
	v, n := binary.Varint(u.unreadBatch)
	return v * int64(u.skip(n))
}

// uvarint reads a number that must not exceed limit.
func (u *unpacker) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(u.unreadBatch)
	if v > limit {
		n = 0
	}
	return v * u.skip(n)
}

// skip consumes n bytes and returns 1. If n is not positive or decoding has already failed, it marks the
// input as malformed and returns 0. Callers multiply the decoded value by the result, so that it is 0
// after a failure.
func (u *unpacker) skip(n int) uint64 {
	if n <= 0 || u.malformed {
		u.malformed = true
		return 0
	}
	u.unreadBatch = u.unreadBatch[n:]
	return 1
}

func (u *unpacker) take(n uint64) []byte {
	if u.malformed || n > uint64(len(u.unreadBatch)) {
		u.malformed = true
		return nil
	}
	out := u.unreadBatch[:n]
	u.unreadBatch = u.unreadBatch[n:]
	return out
}

// toPacker returns a packer that continues from u's current state.
func (u *unpacker) toPacker() *packer {
	p := newPacker()
	p.deltaState = u.deltaState
	for i, k := range u.templates {
		p.templateIndexes[k] = uint64(i)
	}
	for i, s := range u.strings {
		p.stringIndexes[s] = uint64(i)
	}
	for i, id := range u.ids {
		p.idIndexes[id] = uint64(i)
	}
	return p
}
