package audit

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Entry records one action, whether performed or denied. Empty fields are omitted from its JSON line.
type Entry struct {
	Time    time.Time // millisecond precision
	Actor   string    // "" if unauthenticated
	Kind    string    // category for readers of the log, such as "read" or "edit"; "" for routine entries
	Action  string    // such as "list" or "account.patch"
	Route   string    // the route or command used
	Entity  string    // the entity named in the request; Records may belong to other entities
	Records []Record  // the records returned or changed, in response order
	Rows    int       // number of rows returned, if they are not listed in Records
	Request string    // request ID, as in the response
	Outcome string    // "" if the action was completed or started, otherwise the error code
	Reason  string    // as given by the actor
}

// Limits of an entry, with which it always fits in an [Excerpt].
const (
	maxEntryRecords = 1 << 16  // further records go in further entries
	maxEntryText    = 64 << 10 // bytes of a text field; the rest is cut off
)

func (e *Entry) texts() [8]*string {
	return [...]*string{&e.Actor, &e.Kind, &e.Action, &e.Route, &e.Entity, &e.Request, &e.Outcome, &e.Reason}
}

// weight approximates the bytes of the entry's line, which can be far more than those of its packed form.
func (e *Entry) weight() int {
	n := 200
	for _, s := range e.texts() {
		n += len(*s)
	}
	for _, r := range e.Records {
		n += len(r.Entity) + 40
	}
	return n
}

// A Record identifies a record, like [crm.RecordRef]. It holds the entity's name instead of its ID, so that
// the log can be read without the schema.
type Record struct {
	Entity string // "" if unknown, as for an op on an entity that does not exist
	ID     crm.RecordID
}

// String returns the record as in a JSON line: "entity:ID".
func (r Record) String() string { return r.Entity + ":" + r.ID.String() }

// timeLayout is RFC 3339 with milliseconds, in UTC.
const timeLayout = "2006-01-02T15:04:05.000Z"

// AppendLine appends the entry's JSON line, without a newline. The lines are the leaves of the Merkle
// tree, so their encoding must be identical in every release.
func (e *Entry) AppendLine(dst []byte) []byte {
	dst = append(dst, `{"time":"`...)
	dst = append(e.Time.UTC().AppendFormat(dst, timeLayout), '"')
	dst = appendMember(dst, `,"actor":`, e.Actor)
	dst = appendMember(dst, `,"kind":`, e.Kind)
	dst = appendMember(dst, `,"action":`, e.Action)
	dst = appendMember(dst, `,"route":`, e.Route)
	dst = appendMember(dst, `,"entity":`, e.Entity)
	for i, r := range e.Records {
		if i == 0 {
			dst = append(dst, `,"records":["`...)
		} else {
			dst = append(dst, `,"`...)
		}
		dst = append(appendEscaped(dst, r.Entity), ':')
		dst = append(appendID(dst, r.ID), '"')
	}
	if len(e.Records) > 0 {
		dst = append(dst, ']')
	}
	if e.Rows != 0 {
		dst = strconv.AppendInt(append(dst, `,"rows":`...), int64(e.Rows), 10)
	}
	dst = appendMember(dst, `,"request":`, e.Request)
	dst = appendMember(dst, `,"outcome":`, e.Outcome)
	dst = appendMember(dst, `,"reason":`, e.Reason)
	return append(dst, '}')
}

func appendID(dst []byte, id crm.RecordID) []byte {
	var b [36]byte
	hex.Encode(b[:8], id[:4])
	hex.Encode(b[9:13], id[4:6])
	hex.Encode(b[14:18], id[6:8])
	hex.Encode(b[19:23], id[8:10])
	hex.Encode(b[24:], id[10:])
	b[8], b[13], b[18], b[23] = '-', '-', '-', '-'
	return append(dst, b[:]...)
}

// appendMember appends a JSON member unless s is empty.
func appendMember(dst []byte, key, s string) []byte {
	if s == "" {
		return dst
	}
	dst = append(append(dst, key...), '"')
	return append(appendEscaped(dst, s), '"')
}

// appendEscaped appends the content of a JSON string. It does its own escaping, because the escaping in
// encoding/json has changed between Go releases.
func appendEscaped(dst []byte, s string) []byte {
	for _, c := range s { // invalid UTF-8 becomes U+FFFD
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', byte(c))
		case c < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, c)
		default:
			dst = utf8.AppendRune(dst, c)
		}
	}
	return dst
}
