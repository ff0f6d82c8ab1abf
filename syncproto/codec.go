package syncproto

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
)

// A codec walks the fields of a frame. Each frame lists its fields once, in order, in its fields method.
// The mode selects whether the walk encodes, decodes or documents them, so the three cannot diverge.
// Limits apply to both encoding and decoding. The first error is kept, and later reads return zeros.
type codec struct {
	mode  mode
	kind  Kind
	b     []byte   // the output when encoding, the remaining input when decoding
	list  string   // name of the list being walked, or "" outside a list; lists do not nest
	index int      // index of the list element being walked
	rows  []docRow // the table built so far, when describing
	err   error
}

type mode uint8

const (
	encoding mode = iota
	decoding
	describing
)

// A docRow is a row of a frame's table in docs/internals/protocol.md.
type docRow struct{ field, form, bound string }

// fail records the first error, with the names of the frame and field. The names are formatted only on
// failure.
func (c *codec) fail(name, format string, args ...any) {
	if c.err != nil || c.mode == describing {
		return
	}
	item := c.kind.String() + "." + name
	if c.list != "" {
		item = fmt.Sprintf("%s.%s[%d].%s", c.kind, c.list, c.index, name)
	}
	op := "encode frame"
	if c.mode == decoding {
		op, c.b = "decode frame", nil
	}
	c.err = badFrame(op, item, fmt.Sprintf(format, args...), nil)
}

func (c *codec) describe(name, form, bound string) {
	if c.list != "" {
		name = c.list + "[]." + name
	}
	c.rows = append(c.rows, docRow{name, form, bound})
}

// take returns the next n bytes of the input, nil if it has fewer.
func (c *codec) take(name string, n int) []byte {
	if n > len(c.b) {
		c.fail(name, "need %d bytes, have %d", n, len(c.b))
		return nil
	}
	b := c.b[:n:n]
	c.b = c.b[n:]
	return b
}

func (c *codec) readUvarint(name string) uint64 {
	v, n := binary.Uvarint(c.b)
	if n <= 0 || n > 1 && c.b[n-1] == 0 {
		c.fail(name, "bad number")
		return 0
	}
	c.b = c.b[n:]
	return v
}

// uvarint encodes v or decodes a number, and returns the value. It fails if the value exceeds limit.
func (c *codec) uvarint(name string, v, limit uint64) uint64 {
	if c.mode == decoding {
		v = c.readUvarint(name)
	}
	if v > limit {
		c.fail(name, "%d exceeds the maximum of %d", v, limit)
		return 0
	}
	if c.mode == encoding {
		c.b = binary.AppendUvarint(c.b, v)
	}
	return v
}

// number walks a count, ID or position that may use the full range of its type.
func number[T ~uint16 | ~uint32 | ~uint64](c *codec, name string, v *T) {
	numberAtMost(c, name, v, ^T(0))
}

func numberAtMost[T ~uint16 | ~uint32 | ~uint64](c *codec, name string, v *T, limit T) {
	if c.mode == describing {
		c.describe(name, "uvarint", describeLimit(uint64(limit)))
		return
	}
	n := c.uvarint(name, uint64(*v), uint64(limit))
	if c.mode == decoding {
		*v = T(n)
	}
}

// describeLimit formats the limit of a number for the documentation.
func describeLimit(limit uint64) string {
	switch {
	case limit == uint64(crm.Pending-1):
		return "a committed revision, below 2^63 - 1"
	case limit&(limit+1) == 0:
		return fmt.Sprintf("%d bits", bits.Len64(limit))
	}
	return fmt.Sprintf("at most %d", limit)
}

// rev walks a committed revision, which is never crm.Pending.
func (c *codec) rev(name string, v *crm.Rev) { numberAtMost(c, name, v, crm.Pending-1) }

// maxMillis bounds times to what an HLC can hold.
const maxMillis = 1<<48 - 1

// time walks a timestamp field, in Unix milliseconds.
func (c *codec) time(name string, v *int64) {
	if c.mode == describing {
		c.describe(name, "uvarint", "Unix milliseconds, below 2^48")
		return
	}
	n := c.uvarint(name, uint64(*v), maxMillis)
	if c.mode == decoding {
		*v = int64(n)
	}
}

func (c *codec) signed(name string, v *int64) {
	switch c.mode {
	case describing:
		c.describe(name, "zigzag uvarint", "")
	case encoding:
		c.b = binary.AppendVarint(c.b, *v)
	case decoding:
		u := c.readUvarint(name)
		*v = int64(u>>1) ^ -int64(u&1)
	}
}

// octet encodes v or decodes one byte, and returns the value.
func (c *codec) octet(name string, v byte) byte {
	if c.mode == encoding {
		c.b = append(c.b, v)
	} else if b := c.take(name, 1); b != nil {
		return b[0]
	}
	return v
}

// enum walks a one-byte field with the values 1 to last.
func enum[T ~uint8](c *codec, name string, v *T, last T) {
	if c.mode == describing {
		c.describe(name, "1 byte", fmt.Sprintf("1 to %d", last))
		return
	}
	n := T(c.octet(name, byte(*v)))
	if n < 1 || n > last {
		c.fail(name, "%d is not in the range 1 to %d", n, last)
	}
	if c.mode == decoding {
		*v = n
	}
}

func (c *codec) flag(name string, v *bool) {
	if c.mode == describing {
		c.describe(name, "1 byte", "0 or 1")
		return
	}
	n := byte(0)
	if *v {
		n = 1
	}
	if n = c.octet(name, n); n > 1 {
		c.fail(name, "%d is neither 0 nor 1", n)
	}
	if c.mode == decoding {
		*v = n == 1
	}
}

// fixed walks a field of exactly len(v) bytes.
func (c *codec) fixed(name string, v []byte) {
	switch c.mode {
	case describing:
		c.describe(name, fmt.Sprintf("%d bytes", len(v)), "")
	case encoding:
		c.b = append(c.b, v...)
	case decoding:
		copy(v, c.take(name, len(v)))
	}
}

// bytes walks a field of minLen to limit bytes. The decoded slice aliases the input.
func (c *codec) bytes(name string, v *[]byte, minLen, limit int) {
	if c.mode == describing {
		c.describe(name, "uvarint length, bytes", describeSize(minLen, limit))
		return
	}
	n := int(c.uvarint(name, uint64(len(*v)), uint64(limit)))
	if n < minLen {
		c.fail(name, "%d bytes is below the minimum of %d", n, minLen)
	}
	if c.mode == encoding {
		c.b = append(c.b, *v...)
	} else if *v = nil; n > 0 {
		*v = c.take(name, n)
	}
}

func describeSize(minLen, limit int) string {
	if minLen > 0 {
		return fmt.Sprintf("%d to %d bytes", minLen, limit)
	}
	return fmt.Sprintf("at most %d bytes", limit)
}

// text walks a UTF-8 field.
func (c *codec) text(name string, v *string, limit int) {
	if c.mode == describing {
		c.describe(name, "uvarint length, UTF-8", describeSize(0, limit))
		return
	}
	n := int(c.uvarint(name, uint64(len(*v)), uint64(limit)))
	if c.mode == encoding {
		c.b = append(c.b, *v...)
	} else {
		*v = string(c.take(name, n))
	}
	if !utf8.ValidString(*v) {
		c.fail(name, "text is not UTF-8")
	}
}

// message walks a human-readable string. Encoding truncates it and strips invalid UTF-8, so that the text
// of an error cannot break a session.
func (c *codec) message(name string, v *string) {
	if c.mode == encoding {
		s := *v
		if len(s) > maxMessage {
			s = s[:maxMessage]
		}
		s = strings.ToValidUTF8(s, "")
		v = &s
	}
	c.text(name, v, maxMessage)
}

// code walks an error code.
func (c *codec) code(name string, v *crm.Code) {
	s := string(*v)
	c.text(name, &s, maxName)
	if c.mode == decoding {
		*v = crm.Code(s)
	}
}

// walkList walks a list: its count, then the fields of every element. size is the minimum encoded size of
// an element, in bytes, and is used to check the count against the remaining input.
func walkList[T any](c *codec, name string, v *[]T, limit, size int, element func(*T)) {
	if c.mode == describing {
		c.describe(name, "uvarint count, elements", fmt.Sprintf("at most %d", limit))
		c.list = name
		element(new(T))
		c.list = ""
		return
	}
	n := int(c.uvarint(name, uint64(len(*v)), uint64(limit)))
	if c.mode == decoding {
		if n > len(c.b)/size {
			c.fail(name, "count %d is more than %d bytes can hold", n, len(c.b))
		}
		if *v = nil; n > 0 && c.err == nil {
			*v = make([]T, n)
		}
	}
	c.list = name
	for i := range *v {
		if c.index = i; c.err == nil {
			element(&(*v)[i])
		}
	}
	c.list = ""
}

// outcome walks a crm.Outcome, using the encoding and limits of package crm.
func (c *codec) outcome(name string, v *crm.Outcome) {
	switch c.mode {
	case describing:
		c.describe(name, "outcome", "docs/internals/storage-format.md")
	case encoding:
		c.b = crm.AppendOutcome(c.b, *v)
	case decoding:
		o, rest, err := crm.DecodeOutcome(c.b)
		if err != nil {
			c.fail(name, "%v", err)
			return
		}
		*v, c.b = o, rest
	}
}
