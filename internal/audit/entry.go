package audit

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Entry is one thing that somebody did, or was refused. Empty fields are left out
// of its line.
type Entry struct {
	Time    time.Time      // to the millisecond
	Actor   string         // who; "" if nobody was recognised
	Kind    string         // category for readers of the log, such as "look" or "edit"; "": routine
	Action  string         // what: "list", "account.patch"
	Way     string         // the route or command by which it came
	Entity  string         // of the records
	Records []crm.RecordID // that were shown or changed, in the order shown
	Rows    int            // that were shown, where they are more or other than Records
	Request string         // id of the request, as in the answer
	Outcome string         // "" if it was done or begun, else the code of the refusal
	Reason  string         // as given by the actor
}

// timeLayout is RFC 3339 with milliseconds, in UTC.
const timeLayout = "2006-01-02T15:04:05.000Z"

// AppendLine appends the entry's line, without the end of line. The lines are
// what the tree is made of, so equal entries make equal lines in every release.
func (e *Entry) AppendLine(dst []byte) []byte {
	dst = append(dst, `{"time":"`...)
	dst = append(e.Time.UTC().AppendFormat(dst, timeLayout), '"')
	dst = appendText(dst, `,"actor":`, e.Actor)
	dst = appendText(dst, `,"kind":`, e.Kind)
	dst = appendText(dst, `,"action":`, e.Action)
	dst = appendText(dst, `,"way":`, e.Way)
	dst = appendText(dst, `,"entity":`, e.Entity)
	for i, id := range e.Records {
		if i == 0 {
			dst = append(dst, `,"records":["`...)
		} else {
			dst = append(dst, `,"`...)
		}
		dst = append(appendID(dst, id), '"')
	}
	if len(e.Records) > 0 {
		dst = append(dst, ']')
	}
	if e.Rows != 0 {
		dst = strconv.AppendInt(append(dst, `,"rows":`...), int64(e.Rows), 10)
	}
	dst = appendText(dst, `,"request":`, e.Request)
	dst = appendText(dst, `,"outcome":`, e.Outcome)
	dst = appendText(dst, `,"reason":`, e.Reason)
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

// appendText appends a member unless it is empty. It does not leave the escapes to
// encoding/json, which has changed its mind about them before.
func appendText(dst []byte, key, s string) []byte {
	if s == "" {
		return dst
	}
	dst = append(append(dst, key...), '"')
	for _, c := range s { // a byte that is no UTF-8 comes as U+FFFD
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', byte(c))
		case c < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, c)
		default:
			dst = utf8.AppendRune(dst, c)
		}
	}
	return append(dst, '"')
}

// ParseLine reads what AppendLine wrote.
func ParseLine(line []byte) (Entry, error) {
	var in struct {
		Time                                                       time.Time
		Actor, Kind, Action, Way, Entity, Request, Outcome, Reason string
		Records                                                    []string
		Rows                                                       int
	}
	if err := json.Unmarshal(line, &in); err != nil {
		return Entry{}, fmt.Errorf("read audit entry: %w", err)
	}
	e := Entry{Time: in.Time, Actor: in.Actor, Kind: in.Kind, Action: in.Action, Way: in.Way, Entity: in.Entity, Rows: in.Rows, Request: in.Request, Outcome: in.Outcome, Reason: in.Reason}
	for _, text := range in.Records {
		id, err := crm.ParseRecordID(text)
		if err != nil {
			return Entry{}, fmt.Errorf("read audit entry: %w", err)
		}
		e.Records = append(e.Records, id)
	}
	return e, nil
}
