package importer

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/crm"
)

// Bounds of a workbook, in bytes. It is small packed, and may be made to fill the node.
const (
	maxPacked    = 128 << 20
	maxWorkbook  = 2 << 30   // unpacked
	maxHeld      = 256 << 20 // of the parts that are unpacked into memory
	workbookRoom = 16 << 20  // of a sheet, and of the texts; a larger one goes to a file
)

// openWorkbook reads the first sheet of a workbook. What is written as a date there is
// read as one, whatever it looks like; a number has all its digits, and the currency that
// its format shows. Large sheets are unpacked in the directory room.
func openWorkbook(name string, r io.Reader, room string) (*fileTable, error) {
	bad := func(err error) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "read workbook", Item: name, Message: "not a workbook that can be read; save it as .xlsx again, or as CSV: " + err.Error()}
	}
	packed, err := io.ReadAll(io.LimitReader(r, maxPacked+1))
	if err != nil {
		return nil, unreadable("read", name, err)
	}
	if held, err := heldBytes(packed); err != nil {
		return nil, bad(err)
	} else if held > maxHeld || len(packed) > maxPacked {
		return nil, &crm.Error{Code: crm.CodeTooLarge, Op: "read workbook", Item: name, Message: "the workbook is too large, or has large pictures in it; save its first sheet as CSV and import that"}
	}
	f, err := excelize.OpenReader(bytes.NewReader(packed), excelize.Options{UnzipSizeLimit: maxWorkbook, UnzipXMLSizeLimit: workbookRoom, TmpDir: room})
	if err != nil {
		return nil, bad(err)
	}
	w := &workbook{name: name, f: f}
	sheet := f.GetSheetName(0)
	w.shown, err = f.Rows(sheet)
	if err == nil {
		w.raw, err = f.Rows(sheet)
	}
	if err != nil {
		return nil, errors.Join(bad(err), f.Close())
	}
	t := &fileTable{comma: ',', close: w.close}
	for t.header == nil { // empty rows may stand above it
		row, err := w.next()
		if errors.Is(err, io.EOF) {
			err = badCSV(name, 1, 1, "the first sheet is empty; its first row must name the columns")
		}
		if err == nil && strings.Join(row.cells, "") != "" {
			t.header, err = headerOf(name, row)
		}
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
	}
	t.next = func() (fileRow, error) { return w.below(len(t.header)) }
	return t, nil
}

// heldBytes returns how much memory the parts of a workbook take that are unpacked there.
func heldBytes(packed []byte) (n uint64, err error) {
	if len(packed) > maxPacked {
		return 0, nil
	}
	z, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	if err != nil {
		return 0, err
	}
	for _, part := range z.File {
		name := strings.ToLower(strings.ReplaceAll(part.Name, `\`, "/"))
		toFile := name == "xl/sharedstrings.xml" || strings.HasPrefix(name, "xl/worksheets/sheet")
		if !toFile || part.UncompressedSize64 <= workbookRoom {
			n += min(part.UncompressedSize64, maxHeld+1)
		}
	}
	return n, nil
}

// A workbook goes through the rows of a sheet twice at once: as they are shown, and as
// they are.
type workbook struct {
	name       string
	f          *excelize.File
	shown, raw *excelize.Rows
	line       int
}

func (w *workbook) close() error { return errors.Join(w.shown.Close(), w.raw.Close(), w.f.Close()) }

func (w *workbook) next() (fileRow, error) {
	if !w.shown.Next() || !w.raw.Next() {
		if err := errors.Join(w.shown.Error(), w.raw.Error()); err != nil {
			return fileRow{}, unreadable("read", w.name, err)
		}
		return fileRow{}, io.EOF
	}
	w.line++
	cells, err := w.shown.Columns()
	raw, rerr := w.raw.Columns(excelize.Options{RawCellValue: true})
	if err := errors.Join(err, rerr); err != nil {
		return fileRow{}, unreadable("read", w.name, err)
	}
	for i := range min(len(cells), len(raw)) {
		cells[i] = cellOf(cells[i], raw[i])
	}
	return fileRow{line: w.line, end: int64(w.line), cells: cells}, nil
}

// below returns the next row that is not empty, with a cell for each column: the file
// leaves out the last ones of a row if they are empty.
func (w *workbook) below(columns int) (fileRow, error) {
	row, err := filled(w.next)
	if err != nil {
		return row, err
	}
	for len(row.cells) < columns {
		row.cells = append(row.cells, "")
	}
	for len(row.cells) > columns && row.cells[len(row.cells)-1] == "" {
		row.cells = row.cells[:len(row.cells)-1]
	}
	return row, nil
}

// lastDay is the number of 9999-12-31.
const lastDay = 2958465

// cellOf returns what a cell says, from what is shown and what is stored.
func cellOf(shown, raw string) string {
	n, err := strconv.ParseFloat(raw, 64)
	if err != nil || shown == raw {
		return shown
	}
	if t, err := excelize.ExcelDateToTime(n, false); err == nil && n >= 1 && n <= lastDay && showsDate(shown, t) {
		if t = t.Round(time.Second); t.Equal(t.Truncate(24 * time.Hour)) {
			return t.Format(time.DateOnly)
		}
		return t.Format(time.DateTime)
	}
	number := strconv.FormatFloat(n, 'f', -1, 64)
	if i := strings.LastIndexByte(shown, ' '); i >= 0 && len(shown)-i == 4 && strings.Trim(shown[i+1:], "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return padded(number, shown[:i]) + shown[i:]
	}
	return padded(number, shown)
}

// padded returns the number with the noughts at its end that are shown.
func padded(number, shown string) string {
	if strings.Trim(shown, "0123456789.,-") != "" {
		return number
	}
	_, decimals, _ := strings.Cut(shown, ".")
	_, has, ok := strings.Cut(number, ".")
	if len(decimals) <= len(has) {
		return number
	}
	if !ok {
		number += "."
	}
	return number + decimals[len(has):]
}

// showsDate reports whether a text shows day and year of t, and is not just a number.
func showsDate(s string, t time.Time) bool {
	if strings.Trim(s, "0123456789.,%-+()E ") == "" && strings.Count(s, "-") != 2 && strings.Count(s, ".") != 2 {
		return false
	}
	return strings.Contains(s, t.Format("06")) && strings.Contains(s, strconv.Itoa(t.Day()))
}

// A workbookWriter writes records into the first sheet of a new workbook.
type workbookWriter struct {
	columns
	f      *excelize.File
	out    *excelize.StreamWriter
	row    int
	styles map[string]int // by number format
}

func newWorkbook(c columns) (*workbookWriter, error) {
	f := excelize.NewFile()
	w := &workbookWriter{columns: c, f: f, styles: map[string]int{}}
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

// Add writes a record. Numbers and dates become those of the spreadsheet, a text never
// becomes a formula.
func (w *workbookWriter) Add(rec *crm.Record) error {
	cells := make([]any, 0, len(w.fields))
	for _, f := range w.fields {
		v := rec.Value(f.ID)
		if f.Kind == crm.Address {
			for _, s := range partsOf(v) {
				cells = append(cells, marked(s))
			}
			continue
		}
		cell, err := w.cell(v)
		if err != nil {
			return err
		}
		cells = append(cells, cell)
		if w.hasTitle(f) {
			title, err := w.title(f, v)
			if err != nil {
				return err
			}
			cells = append(cells, marked(title))
		}
	}
	return w.add(cells)
}

// exact is the most digits that a spreadsheet keeps of a number.
const exact = 15

func (w *workbookWriter) cell(v crm.Value) (any, error) {
	format := ""
	var is any
	switch {
	case v.IsNull():
		return nil, nil
	case v.Kind() == crm.Bool:
		return v.Bool(), nil
	case v.Kind() == crm.Date:
		format, is = "yyyy-mm-dd", v.Time()
	case v.Kind() == crm.Instant:
		format, is = "yyyy-mm-dd hh:mm:ss", v.Time()
	case (v.Kind() == crm.Integer || v.Kind() == crm.Decimal) && len(v.Number()) <= exact:
		n, err := strconv.ParseFloat(v.Number(), 64)
		_, decimals, ok := strings.Cut(v.Number(), ".")
		if err != nil || !ok && v.Currency() == "" {
			return n, err
		}
		format, is = "#,##0", n
		if ok {
			format += "." + strings.Repeat("0", len(decimals))
		}
		if v.Currency() != "" {
			format += `" ` + v.Currency() + `"`
		}
	default:
		return marked(v.String()), nil
	}
	style, ok := w.styles[format]
	if !ok {
		var err error
		if style, err = w.f.NewStyle(&excelize.Style{CustomNumFmt: &format}); err != nil {
			return nil, err
		}
		w.styles[format] = style
	}
	return excelize.Cell{StyleID: style, Value: is}, nil
}

// Close writes the workbook.
func (w *workbookWriter) Close(to io.Writer) error {
	err := w.out.Flush()
	if err == nil {
		_, err = w.f.WriteTo(to)
	}
	return errors.Join(err, w.f.Close())
}
