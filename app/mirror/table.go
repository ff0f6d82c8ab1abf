package mirror

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/flat"
)

// maxIdentifier is the length in bytes to which PostgreSQL silently cuts a name.
const maxIdentifier = 63

var (
	systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}
	// columnTypes are spelled as format_type returns them. Other kinds are text.
	columnTypes = map[crm.Kind]string{crm.Integer: "bigint", crm.Decimal: "numeric", crm.Bool: "boolean", crm.Date: "date",
		crm.Instant: "timestamp with time zone", crm.Link: "uuid", crm.Choices: "text[]"}
)

// A table is the definition of an entity's table. Its first column is the ID.
type table struct {
	entity  crm.EntityID
	name    string
	columns []column
	version string // changes whenever the rows may change without an event
}

type column struct {
	flat.Column
	sqlType string
	key     string // identifies the field, its part and its type, also after a rename
}

// newTable returns the table of e. selection identifies which records it holds.
func newTable(e *crm.Entity, selection string) *table {
	t, inputs := &table{entity: e.ID, name: shorten(e.Name)}, []string{selection}
	for _, source := range flat.Columns(e, flat.Fields(e, false)) {
		c, f := column{Column: source, sqlType: cmp.Or(columnTypes[source.Kind], "text")}, source.Field
		if f.ID == crm.FieldIDField {
			c.sqlType = "uuid"
		}
		c.key = fmt.Sprintf("%d%s %s", f.ID, strings.TrimRight(c.Name[len(f.Name):], "_"), c.sqlType)
		for c.Name = shorten(c.Name); slices.Contains(systemColumns, c.Name) || t.hasColumn(c.Name); {
			c.Name = shorten(c.Name + "_")
		}
		t.columns, inputs = append(t.columns, c), append(inputs, c.key, c.Name)
		for _, s := range f.Settings {
			if s.Name != s.Key {
				inputs = append(inputs, s.Key, s.Name)
			}
		}
	}
	t.version = digest(inputs...)
	return t
}

func (t *table) hasColumn(name string) bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.Name == name })
}

// columnList returns the quoted names of the columns, each after the prefix.
func (t *table) columnList(prefix string) string {
	names := make([]string, len(t.columns))
	for i, c := range t.columns {
		names[i] = prefix + quote(c.Name)
	}
	return strings.Join(names, ",")
}

func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:8])
}

// shorten replaces the end of an ASCII name that is too long with a hash.
func shorten(name string) string {
	if len(name) <= maxIdentifier {
		return name
	}
	return name[:maxIdentifier-9] + "_" + digest(name)[:8]
}

// A row is a tuple in the binary format of COPY: the number of values, then each value after its length. Rows are
// encoded here and not by pgx, so that they need no memory of a read transaction, and no allocation for each value.
type row []byte

const (
	copyHeader  = "PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	copyTrailer = "\xff\xff"
	nullLength  = 1<<32 - 1
	epochDays   = 10_957 // PostgreSQL counts from 2000-01-01
	dayMillis   = 86_400_000

	// Dates are limited to the years 1 to 9999. Only a hostile branch can store others, which PostgreSQL may refuse.
	firstDay, lastDay = -719_162, 2_932_896
)

var be = binary.BigEndian

func (r row) id() crm.RecordID { return crm.RecordID(r[2+4:]) }

// values returns the row as binary parameters of a statement.
func (r row) values() [][]byte {
	out, rest := make([][]byte, be.Uint16(r)), r[2:]
	for i := range out {
		n := be.Uint32(rest)
		if rest = rest[4:]; n != nullLength {
			out[i], rest = rest[:n], rest[n:]
		}
	}
	return out
}

func (t *table) appendRow(dst []byte, rec *crm.Record) []byte {
	dst = append(be.AppendUint32(be.AppendUint16(dst, uint16(len(t.columns))), uint32(len(rec.ID))), rec.ID[:]...)
	for i := 1; i < len(t.columns); i++ {
		if c := &t.columns[i]; c.Field.ID >= crm.FirstField && rec.Cell(c.Field.ID) == nil { // most fields are empty
			dst = be.AppendUint32(dst, nullLength)
		} else {
			dst = appendValue(dst, c.Kind, c.Value(rec))
		}
	}
	return dst
}

func appendValue(dst []byte, kind crm.Kind, v crm.Value) []byte {
	if dst = be.AppendUint32(dst, nullLength); v.IsNull() {
		return dst
	}
	start := len(dst)
	switch kind {
	case crm.Integer:
		dst = be.AppendUint64(dst, uint64(v.Int()))
	case crm.Decimal:
		dst = appendNumeric(dst, v.Int(), v.Scale())
	case crm.Bool:
		dst = append(dst, byte(v.Int()))
	case crm.Date:
		dst = be.AppendUint32(dst, uint32(min(max(v.Int(), firstDay), lastDay)-epochDays))
	case crm.Instant:
		ms := min(max(v.Int(), firstDay*dayMillis), (lastDay+2)*dayMillis)
		dst = be.AppendUint64(dst, uint64((ms-epochDays*dayMillis)*1000))
	case crm.Link:
		id := v.Link()
		dst = append(dst, id[:]...)
	case crm.Choices:
		for _, n := range [...]int{1, 0, pgtype.TextOID, len(v.Set()), 1} { // dimensions, flags, type, length, first index
			dst = be.AppendUint32(dst, uint32(n))
		}
		for _, s := range v.Set() {
			dst = appendValue(dst, crm.Text, crm.TextValue(s))
		}
	default: // one text that PostgreSQL refuses would stop the mirror
		dst = append(dst, strings.ToValidUTF8(strings.ReplaceAll(v.Str(), "\x00", "\uFFFD"), "\uFFFD")...)
	}
	be.PutUint32(dst[start-4:], uint32(len(dst)-start))
	return dst
}

// appendNumeric appends unscaled × 10^-scale, with a scale of at most 12, as PostgreSQL's numeric_recv reads it: the
// number of digits, the exponent of the first, the sign and the scale, then the digits in base 10,000.
func appendNumeric(dst []byte, unscaled int64, scale uint8) []byte {
	abs, sign, unit := uint64(unscaled), uint64(0), uint64(1)
	if unscaled < 0 {
		abs, sign = -abs, 0x4000
	}
	for range scale {
		unit *= 10
	}
	whole, fraction := abs/unit, abs%unit*(1e12/unit)
	for _, n := range [...]uint64{8, 4, sign, uint64(scale)} {
		dst = be.AppendUint16(dst, uint16(n))
	}
	for _, n := range [...]uint64{whole / 1e16, whole / 1e12, whole / 1e8, whole / 1e4, whole, fraction / 1e8, fraction / 1e4, fraction} {
		dst = be.AppendUint16(dst, uint16(n%1e4))
	}
	return dst
}
