package importer

import (
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// formatsColumn is the column in which a file of failed rows records how the original file was read. A few
// rows alone may not show it. Every row has its own copy, so that rows can be sorted or deleted.
const formatsColumn = "import_formats"

// recordedFormats is a cell of formatsColumn, which is encoded like the query of a URL. Besides the keys
// below, the name of a reading lists the headers of the columns that are read in that way.
type recordedFormats url.Values

const (
	zoneKey      = "zone"
	currencyKey  = "currency"
	mixedKey     = "mixed"     // headers of the columns whose formats are contradictory
	typedPrefix  = "typed."    // followed by a header: the text of a typed cell, which stays typed until it is changed
	malformedKey = "malformed" // checksum of the cells of a malformed row, which fails until it is changed
)

func (r recordedFormats) get(key string) string { return url.Values(r).Get(key) }

// readingsOf returns the readings that are recorded for a column.
func (r recordedFormats) readingsOf(header string) (out readings) {
	for _, name := range readingNames {
		if slices.Contains(r[name], header) {
			out |= readingsNamed(name)
		}
	}
	return out
}

// apply returns a column's possible readings, with the recorded ones taking precedence.
func (r recordedFormats) apply(header string, possible readings) readings {
	if slices.Contains(r[mixedKey], header) {
		return possible & units
	}
	return possible.overriddenBy(r.readingsOf(header))
}

// recordFormats returns the cell of formatsColumn for a failed row.
func (p *Plan) recordFormats(row fileRow) string {
	v, o, header := url.Values{}, p.cellOpts, p.mapping.header
	for _, e := range p.evidence {
		kind := separators
		if e.field.Kind == crm.Date || e.field.Kind == crm.Instant {
			kind = dateOrders
		}
		if o.columns[e.column]&kind == 0 {
			v.Add(mixedKey, header[e.column])
		}
		for _, kind := range []readings{kind, units} {
			if name := (o.columns[e.column] & kind).name(); name != "" {
				v.Add(name, header[e.column])
			}
		}
		if e.field.Kind == crm.Instant {
			v.Set(zoneKey, o.zone.String())
		}
	}
	if o.currency != "" {
		v.Set(currencyKey, o.currency)
	}
	for _, i := range p.mappedColumns {
		if row.isTyped(i) {
			v.Set(typedPrefix+header[i], row.cells[i])
		}
	}
	if row.malformed != "" {
		v.Set(malformedKey, checksum(header, row))
	}
	return v.Encode()
}

// checksum identifies the content of a row's original columns.
func checksum(header []string, row fileRow) string {
	h := crc32.NewIEEE()
	for i, name := range header {
		if !isGenerated(header, name) {
			fmt.Fprintf(h, "%s\x00", strings.TrimSpace(row.cells[i]))
		}
	}
	return fmt.Sprintf("%08x", h.Sum32())
}

// restoreFormats applies formatsColumn, if the table has it, to all rows read from now on.
func (t *fileTable) restoreFormats() {
	column, next := slices.Index(t.header, formatsColumn), t.next
	if column < 0 {
		return
	}
	t.next = func() (fileRow, error) {
		row, err := next()
		if err != nil || row.malformed != "" || row.cells[column] == "" {
			return row, err
		}
		v, err := url.ParseQuery(row.cells[column])
		if err != nil {
			row.malformed = "the cell in " + formatsColumn + " was changed; restore it, or clear it"
			return row, nil
		}
		row.recorded = recordedFormats(v)
		for i, h := range t.header {
			if text := v.Get(typedPrefix + h); text != "" && text == row.cells[i] {
				row.setTyped(i)
			}
		}
		if sum := v.Get(malformedKey); sum != "" && sum == checksum(t.header, row) {
			row.malformed = fmt.Sprintf("the row was malformed in the original file and has not changed; "+
				"correct it, or remove %s=%s from %s if it is right",
				malformedKey, sum, formatsColumn)
		}
		return row, nil
	}
}

// failedRowsPrefix returns the text that a file of failed rows starts with. That file is always UTF-8. It has
// a byte order mark if a spreadsheet program or the original --encoding could otherwise misread it.
func (p *Plan) failedRowsPrefix() string {
	if p.Encoding != "" || p.fromSpreadsheet {
		return byteOrderMark
	}
	return ""
}

// byteOrderMark marks a text file as Unicode.
const byteOrderMark = "\ufeff"
