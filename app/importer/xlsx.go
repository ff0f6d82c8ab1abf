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

// Size limits of a workbook, in bytes. They protect the node from decompression bombs.
const (
	maxCompressed   = 128 << 20
	maxUncompressed = 2 << 30   // uncompressed
	maxInMemory     = 256 << 20 // total of the parts that are decompressed into memory
	maxXMLInMemory  = 16 << 20  // a larger sheet or shared string table is decompressed to a temporary file
)

// openWorkbook reads the first sheet of a workbook. Date cells are read as dates, whatever their display
// format. Numbers keep their full precision, and the currency shown by their format. Large sheets are
// decompressed into tempDir.
func openWorkbook(name string, r io.Reader, tempDir string) (*fileTable, error) {
	unreadableError := func(err error) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "read workbook", Item: name, Message: "the workbook cannot be read; save it as .xlsx again, or as CSV: " + err.Error()}
	}
	compressed, err := io.ReadAll(io.LimitReader(r, maxCompressed+1))
	if err != nil {
		return nil, readError("read", name, err)
	}
	if memoryBytes, err := inMemoryBytes(compressed); err != nil {
		return nil, unreadableError(err)
	} else if memoryBytes > maxInMemory || len(compressed) > maxCompressed {
		return nil, &crm.Error{Code: crm.CodeTooLarge, Op: "read workbook", Item: name, Message: "the workbook is too large, or contains large images; save its first sheet as CSV and import that"}
	}
	f, err := excelize.OpenReader(bytes.NewReader(compressed), excelize.Options{UnzipSizeLimit: maxUncompressed, UnzipXMLSizeLimit: maxXMLInMemory, TmpDir: tempDir})
	if err != nil {
		return nil, unreadableError(err)
	}
	w := &workbook{name: name, f: f}
	sheet := f.GetSheetName(0)
	w.formatted, err = f.Rows(sheet)
	if err == nil {
		w.raw, err = f.Rows(sheet)
	}
	if err != nil {
		return nil, errors.Join(unreadableError(err), f.Close())
	}
	t := &fileTable{comma: ',', close: w.close}
	for t.header == nil { // skip empty rows above the header
		row, err := w.next()
		if errors.Is(err, io.EOF) {
			err = csvError(name, 1, 1, "the first sheet is empty; its first row must name the columns")
		}
		if err == nil && strings.Join(row.cells, "") != "" {
			t.header, err = parseHeader(name, row)
		}
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
	}
	t.next = func() (fileRow, error) { return w.nextRow(len(t.header)) }
	return t, nil
}

// inMemoryBytes returns the total size of the parts that would be decompressed into memory.
func inMemoryBytes(compressed []byte) (n uint64, err error) {
	if len(compressed) > maxCompressed {
		return 0, nil
	}
	z, err := zip.NewReader(bytes.NewReader(compressed), int64(len(compressed)))
	if err != nil {
		return 0, err
	}
	for _, part := range z.File {
		name := strings.ToLower(strings.ReplaceAll(part.Name, `\`, "/"))
		toFile := name == "xl/sharedstrings.xml" || strings.HasPrefix(name, "xl/worksheets/sheet")
		if !toFile || part.UncompressedSize64 <= maxXMLInMemory {
			n += min(part.UncompressedSize64, maxInMemory+1)
		}
	}
	return n, nil
}

// A workbook iterates over a sheet's formatted and raw values in parallel.
type workbook struct {
	name           string
	f              *excelize.File
	formatted, raw *excelize.Rows
	line           int
}

func (w *workbook) close() error { return errors.Join(w.formatted.Close(), w.raw.Close(), w.f.Close()) }

func (w *workbook) next() (fileRow, error) {
	if !w.formatted.Next() || !w.raw.Next() {
		if err := errors.Join(w.formatted.Error(), w.raw.Error()); err != nil {
			return fileRow{}, readError("read", w.name, err)
		}
		return fileRow{}, io.EOF
	}
	w.line++
	cells, err := w.formatted.Columns()
	raw, rerr := w.raw.Columns(excelize.Options{RawCellValue: true})
	if err := errors.Join(err, rerr); err != nil {
		return fileRow{}, readError("read", w.name, err)
	}
	for i := range min(len(cells), len(raw)) {
		cells[i] = cellText(cells[i], raw[i])
	}
	return fileRow{line: w.line, end: int64(w.line), cells: cells}, nil
}

// nextRow returns the next non-empty row with one cell per column. The file omits trailing empty cells.
func (w *workbook) nextRow(columns int) (fileRow, error) {
	row, err := nextNonEmpty(w.next)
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

// maxDateSerial is the Excel serial number of 9999-12-31.
const maxDateSerial = 2958465

// cellText returns a cell's text, given its formatted and raw values.
func cellText(formatted, raw string) string {
	n, err := strconv.ParseFloat(raw, 64)
	if err != nil || formatted == raw {
		return formatted
	}
	if t, err := excelize.ExcelDateToTime(n, false); err == nil && n >= 1 && n <= maxDateSerial && showsDate(formatted, t) {
		if t = t.Round(time.Second); t.Equal(t.Truncate(24 * time.Hour)) {
			return t.Format(time.DateOnly)
		}
		return t.Format(time.DateTime)
	}
	number := strconv.FormatFloat(n, 'f', -1, 64)
	if i := strings.LastIndexByte(formatted, ' '); i >= 0 && len(formatted)-i == 4 && strings.Trim(formatted[i+1:], "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return padDecimals(number, formatted[:i]) + formatted[i:]
	}
	return padDecimals(number, formatted)
}

// padDecimals pads number with the trailing zeros of its formatted value.
func padDecimals(number, formatted string) string {
	if strings.Trim(formatted, "0123456789.,-") != "" {
		return number
	}
	_, decimals, _ := strings.Cut(formatted, ".")
	_, numberDecimals, ok := strings.Cut(number, ".")
	if len(decimals) <= len(numberDecimals) {
		return number
	}
	if !ok {
		number += "."
	}
	return number + decimals[len(numberDecimals):]
}

// showsDate reports whether s contains the day and year of t and is not a plain number.
func showsDate(s string, t time.Time) bool {
	if strings.Trim(s, "0123456789.,%-+()E ") == "" && strings.Count(s, "-") != 2 && strings.Count(s, ".") != 2 {
		return false
	}
	return strings.Contains(s, t.Format("06")) && strings.Contains(s, strconv.Itoa(t.Day()))
}

// A workbookWriter writes records to the first sheet of a new workbook.
type workbookWriter struct {
	columns
	f      *excelize.File
	out    *excelize.StreamWriter
	row    int
	styles map[string]int // style IDs by number format
}

func newWorkbookWriter(c columns) (*workbookWriter, error) {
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

// Add writes a record. Numbers and dates use native cell types, and text never becomes a formula.
func (w *workbookWriter) Add(rec *crm.Record) error {
	cells := make([]any, 0, len(w.fields))
	for _, f := range w.fields {
		v := rec.Value(f.ID)
		if f.Kind == crm.Address {
			for _, s := range addressValues(v) {
				cells = append(cells, escapeForImport(s))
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
			cells = append(cells, escapeForImport(title))
		}
	}
	return w.add(cells)
}

// maxExactDigits is the number of digits that a spreadsheet stores exactly.
const maxExactDigits = 15

func (w *workbookWriter) cell(v crm.Value) (any, error) {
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
		format, value = "yyyy-mm-dd hh:mm:ss", v.Time()
	case (v.Kind() == crm.Integer || v.Kind() == crm.Decimal) && len(v.Number()) <= maxExactDigits:
		n, err := strconv.ParseFloat(v.Number(), 64)
		_, decimals, ok := strings.Cut(v.Number(), ".")
		if err != nil || !ok && v.Currency() == "" {
			return n, err
		}
		format, value = "#,##0", n
		if ok {
			format += "." + strings.Repeat("0", len(decimals))
		}
		if v.Currency() != "" {
			format += `" ` + v.Currency() + `"`
		}
	default:
		return escapeForImport(v.String()), nil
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
