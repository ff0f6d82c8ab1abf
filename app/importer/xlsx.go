package importer

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/crm"
)

// A workbookWriter writes records to the first sheet of a new workbook.
type workbookWriter struct {
	columns
	f      *excelize.File
	out    *excelize.StreamWriter
	row    int
	styles map[string]int // style IDs by number format
	zone   *time.Location
}

func newWorkbookWriter(c columns, zone *time.Location) (*workbookWriter, error) {
	f := excelize.NewFile()
	w := &workbookWriter{columns: c, f: f, styles: map[string]int{}, zone: zone}
	var err error
	if w.out, err = f.NewStreamWriter("Sheet1"); err != nil {
		return nil, err
	}
	header := make([]any, 0, len(c.fields))
	for _, name := range c.header() {
		header = append(header, name)
	}
	return w, w.add(header)
}

func (w *workbookWriter) add(cells []any) error {
	w.row++
	return w.out.SetRow(fmt.Sprintf("A%d", w.row), cells)
}

// Add writes a record. Numbers and dates use native cell types, and text never becomes a formula.
func (w *workbookWriter) Add(rec *crm.Record) error {
	cells := make([]any, 0, len(w.fields))
	for _, f := range w.fields {
		v := f.Display(rec.Value(f.ID))
		if f.Kind == crm.Address {
			for _, s := range addressValues(v) {
				cells = append(cells, escapeForImport(s))
			}
			continue
		}
		cell, err := w.cell(f, v)
		if err != nil {
			return err
		}
		cells = append(cells, cell)
		if w.hasTitle(f) {
			title, err := w.title(f, v)
			if err != nil {
				return err
			}
			cells = append(cells, escapeForImport(title))
		}
	}
	return w.add(cells)
}

// cutMarker ends a cell that holds only the start of a text.
const cutMarker = " [cut: export as CSV for the full text]"

func isCut(cell string) bool { return strings.HasSuffix(cell, cutMarker) }

// fitCell cuts a text that is too long for a spreadsheet, which counts UTF-16 code units.
func fitCell(text string) string {
	if len(text) <= excelize.TotalCellChars {
		return text
	}
	units := utf16.Encode([]rune(text))
	if len(units) <= excelize.TotalCellChars {
		return text
	}
	return string(utf16.Decode(units[:excelize.TotalCellChars-len(cutMarker)])) + cutMarker
}

// maxExactDigits is the number of digits that a spreadsheet stores exactly.
const maxExactDigits = 15

func (w *workbookWriter) cell(f *crm.Field, v crm.Value) (any, error) {
	format := ""
	var value any
	switch {
	case v.IsNull():
		return nil, nil
	case v.Kind() == crm.Bool:
		return v.Bool(), nil
	case v.Kind() == crm.Date:
		format, value = "yyyy-mm-dd", v.Time()
	case v.Kind() == crm.Instant:
		local := v.Time().In(w.zone)
		_, offset := local.Zone()
		// A date cell has no time zone, so its format shows the offset, and an import reads it from there.
		format = `yyyy-mm-dd hh:mm:ss" UTC` + strings.TrimSuffix(local.Format("Z07:00"), "Z") + `"`
		value = local.UTC().Add(time.Duration(offset) * time.Second)
	case (v.Kind() == crm.Integer || v.Kind() == crm.Decimal) && len(v.Number()) <= maxExactDigits:
		n, err := strconv.ParseFloat(v.Number(), 64)
		_, decimals, ok := strings.Cut(v.Number(), ".")
		if err != nil || !ok && v.Currency() == "" && !resemblesFraction(f, v) {
			return n, err
		}
		format, value = "#,##0", n
		if ok {
			format += "." + strings.Repeat("0", len(decimals))
		}
		if v.Currency() != "" {
			format += `" ` + v.Currency() + `"`
		}
		if resemblesFraction(f, v) {
			format += `"%"`
		}
	default:
		return fitCell(escapeForImport(cellText(v))), nil
	}
	style, ok := w.styles[format]
	if !ok {
		var err error
		if style, err = w.f.NewStyle(&excelize.Style{CustomNumFmt: &format}); err != nil {
			return nil, err
		}
		w.styles[format] = style
	}
	return excelize.Cell{StyleID: style, Value: value}, nil
}

// Close writes the workbook.
func (w *workbookWriter) Close(dst io.Writer) error {
	err := w.out.Flush()
	if err == nil {
		_, err = w.f.WriteTo(dst)
	}
	return errors.Join(err, w.f.Close())
}
