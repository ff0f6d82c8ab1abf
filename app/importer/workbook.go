package importer

import (
	"archive/zip"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/unicode/norm"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/bounded"
)

// Size limits of a workbook, in bytes. They protect the node from decompression bombs.
const (
	maxCompressed       = 128 << 20
	maxSheetXML         = 2 << 30
	maxSharedStringsXML = 256 << 20
	maxOtherXML         = 16 << 20 // for each other part
	maxSheetText        = 4 << 30  // for the cells of all rows; many cells can refer to one shared string

	maxSharedStrings     = 64 << 20 // in memory
	sharedStringOverhead = 32       // memory of a shared string, without its text
)

// Limits relative to the size of the file, so that a small upload cannot cause much work. Spreadsheet
// programs reach a compression ratio of about 20.
const (
	maxCompressionRatio = 100
	minUnpackedLimit    = 16 << 20 // bytes that a workbook of any size may unpack to
	maxTextRatio        = 10       // of the text in all rows to the limit on unpacked bytes
)

// largeSharedStrings is the memory for shared strings above which a workbook waits for its Limiter.
const largeSharedStrings = 8 << 20

// maxRowNumber is the highest row number that is used as a line number. With the rows that can follow it in
// maxSheetXML, line numbers stay within an int32.
const maxRowNumber = 1 << 30

// A limitError says which limit a workbook exceeds.
type limitError string

func (e limitError) Error() string { return string(e) }

func sizeError(format string, limit int64) error { return limitError(fmt.Sprintf(format, limit>>20)) }

// A workbook streams the rows of one sheet of an .xlsx file (ECMA-376 part 1, §18). It reads the XML itself,
// because the streaming reader of excelize reports neither the type nor the format of a cell.
type workbook struct {
	ctx          context.Context // ends reading
	name         string
	file         *randomAccess
	limiter      Limiter
	isLarge      bool                 // it has acquired limiter
	parts        map[string]*zip.File // by path in lower case
	date1904     bool
	uncalculated bool            // the program that wrote the file did not calculate its formulas
	formats      []*numberFormat // by cell style
	shared       []string
	warning      string

	unpackedBytes, maxUnpackedBytes int64 // of the parts that have been opened

	decoder   *xml.Decoder // of the sheet
	line      int
	textBytes int64 // of the rows so far
}

// openWorkbook reads the first visible sheet of a workbook. See numberFormat.text for the text of numbers
// and dates.
func openWorkbook(ctx context.Context, name string, r io.Reader, opts fileOptions) (*fileTable, error) {
	file, err := newRandomAccess(r, maxCompressed+1, opts.reopen)
	if err != nil {
		return nil, readError("read", name, err)
	}
	w := &workbook{ctx: ctx, name: name, file: file, limiter: opts.limiter, parts: map[string]*zip.File{}}
	if w.limiter == nil {
		w.limiter = defaultLimiter
	}
	if err := w.open(); err != nil {
		return nil, w.unreadable(errors.Join(err, w.close()))
	}
	t := &fileTable{comma: ',', close: w.close, workbook: w}
	row, err := nextNonEmpty(w.next)
	if errors.Is(err, io.EOF) {
		err = csvError(name, 1, 1, "the first sheet is empty; its first row must name the columns")
	}
	if err == nil {
		t.header, err = parseHeader(name, row)
	}
	if err != nil {
		return nil, errors.Join(err, t.release())
	}
	t.next = func() (fileRow, error) {
		row, err := nextNonEmpty(w.next)
		for len(row.cells) < len(t.header) { // the file omits empty cells
			row.cells = append(row.cells, "")
		}
		return t.fit(row), err
	}
	return t, nil
}

func (w *workbook) close() error {
	if w.isLarge {
		w.shared, w.isLarge = nil, false
		debug.FreeOSMemory() // or the heap would grow to a multiple of the strings before the next collection
		w.limiter.release()
	}
	return w.file.close()
}

func (w *workbook) unreadable(err error) error {
	if _, fromStorage := errors.AsType[*crm.Error](err); fromStorage || isCanceled(err) {
		return err
	}
	if limit, ok := errors.AsType[limitError](err); ok {
		message := "the workbook is too large: " + string(limit) + "; save its first sheet as CSV and import that"
		return &crm.Error{Code: crm.CodeTooLarge, Op: "read workbook", Item: w.name, Message: message}
	}
	message := "the workbook cannot be read; save it as .xlsx again, or as CSV: " + err.Error()
	return &crm.Error{Code: crm.CodeInvalid, Op: "read workbook", Item: w.name, Message: message}
}

// open reads the parts that the sheet depends on, and opens the sheet.
func (w *workbook) open() error {
	if w.file.size > maxCompressed {
		return sizeError("the file is larger than %d MiB", maxCompressed)
	}
	w.maxUnpackedBytes = max(minUnpackedLimit, maxCompressionRatio*w.file.size)
	parts, err := bounded.ZIPFiles(w.file, w.file.size)
	if errors.Is(err, bounded.ErrDirectory) {
		return limitError("it has too many parts")
	}
	if err != nil {
		return err
	}
	for _, part := range parts {
		w.parts[strings.ToLower(path.Join("/", strings.ReplaceAll(part.Name, `\`, "/")))] = part
	}
	root, err := w.relationships("/")
	if err != nil {
		return err
	}
	main := root.find("officeDocument", "")
	related, err := w.relationships(main)
	if err != nil {
		return err
	}
	sheet, err := w.readWorkbook(main, related)
	if err != nil {
		return err
	}
	if err := errors.Join(w.readStyles(related.find("styles", "")), w.readSharedStrings(related.find("sharedStrings", ""))); err != nil {
		return err
	}
	w.decoder, err = w.openPart(sheet, maxSheetXML)
	return err
}

// openPart opens a part of the archive. Package zip fails if a part exceeds its declared size.
func (w *workbook) openPart(name string, limit int64) (*xml.Decoder, error) {
	part := w.parts[strings.ToLower(name)]
	switch {
	case part == nil:
		return nil, fmt.Errorf("the part %q is missing", name)
	case part.UncompressedSize64 > uint64(limit):
		return nil, sizeError("a part unpacks to more than %d MiB", limit)
	}
	if w.unpackedBytes += int64(part.UncompressedSize64); w.unpackedBytes > w.maxUnpackedBytes {
		return nil, sizeError("it unpacks to more than %d MiB, the limit for a file of its size", w.maxUnpackedBytes)
	}
	r, err := part.Open() // it holds only memory, so it need not be closed
	return newXMLDecoder(cancelableReader{w.ctx, r}), err
}

func (w *workbook) decodePart(name string, v any) error {
	d, err := w.openPart(name, maxOtherXML)
	if err != nil {
		return err
	}
	return d.Decode(v)
}

// relationships lists the parts that a part refers to.
type relationships struct {
	dir   string
	Items shortList[struct {
		ID     string `xml:"Id,attr"`
		Type   string `xml:"Type,attr"`
		Target string `xml:"Target,attr"`
	}] `xml:"Relationship"`
}

func (w *workbook) relationships(part string) (r relationships, err error) {
	dir, file := path.Split(part)
	r.dir = dir
	err = w.decodePart(dir+"_rels/"+file+".rels", &r)
	for i := range r.Items {
		r.Items[i].Type = path.Base(r.Items[i].Type)
	}
	return r, err
}

// find returns the path of the part with a type and, unless id is "", an id. It returns "" if there is none.
func (r relationships) find(partType, id string) string {
	for _, item := range r.Items {
		switch {
		case item.Type != partType || id != "" && item.ID != id:
		case path.IsAbs(item.Target):
			return item.Target
		default:
			return path.Join(r.dir, item.Target)
		}
	}
	return ""
}

// readWorkbook reads the workbook's settings, and returns the path of its first visible worksheet.
func (w *workbook) readWorkbook(part string, related relationships) (string, error) {
	var book struct {
		Properties struct {
			Date1904 bool `xml:"date1904,attr"`
		} `xml:"workbookPr"`
		Calculation struct {
			OnLoad bool `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
		Sheets shortList[struct {
			Name  string `xml:"name,attr"`
			State string `xml:"state,attr"`
			ID    string `xml:"id,attr"`
		}] `xml:"sheets>sheet"`
	}
	if err := w.decodePart(part, &book); err != nil {
		return "", err
	}
	w.date1904, w.uncalculated = book.Properties.Date1904, book.Calculation.OnLoad
	for _, s := range book.Sheets {
		if s.State != "" && s.State != "visible" {
			continue
		}
		if sheet := related.find("worksheet", s.ID); sheet != "" {
			if len(book.Sheets) > 1 {
				w.warning = fmt.Sprintf("the workbook has %d sheets; only the first visible one, %q, is read", len(book.Sheets), s.Name)
			}
			return sheet, nil
		}
	}
	return "", errors.New("it has no visible sheet")
}

func (w *workbook) readStyles(part string) error {
	if part == "" {
		return nil
	}
	type format struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var styles struct {
		Custom shortList[format] `xml:"numFmts>numFmt"`
		Cells  styleList[format] `xml:"cellXfs>xf"`
	}
	if err := w.decodePart(part, &styles); err != nil {
		return err
	}
	byID := map[int]*numberFormat{}
	for _, f := range styles.Custom {
		byID[f.ID] = parseNumberFormat(f.Code)
	}
	for _, f := range styles.Cells {
		if byID[f.ID] == nil {
			byID[f.ID] = parseNumberFormat(builtinFormat(f.ID))
		}
		w.formats = append(w.formats, byID[f.ID])
	}
	return nil
}

func (w *workbook) readSharedStrings(part string) error {
	if w.parts[strings.ToLower(part)] == nil { // a cell that refers to a missing string is an error
		return nil
	}
	d, err := w.openPart(part, maxSharedStringsXML)
	if err != nil {
		return err
	}
	for size := 0; ; {
		if _, err := nextElement(d, "si"); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		c, err := readCellContent(d)
		if err != nil {
			return err
		}
		text := decodeText(c.text)
		if size += len(text) + sharedStringOverhead; size > maxSharedStrings {
			return sizeError("it has more than %d MiB of distinct text", maxSharedStrings)
		}
		if size > largeSharedStrings && !w.isLarge {
			if err := w.limiter.acquire(w.ctx); err != nil {
				return err
			}
			w.isLarge = true
		}
		w.shared = append(w.shared, text)
	}
}

// nextElement skips to the start of the next element with a name.
func nextElement(d *xml.Decoder, name string) (xml.StartElement, error) {
	for {
		token, err := d.Token()
		if start, ok := token.(xml.StartElement); err != nil || ok && start.Name.Local == name {
			return start, err
		}
	}
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// cellContent is the content of a cell or a shared string.
type cellContent struct {
	value, formula, text string
	hasValue, hasFormula bool
}

// readCellContent reads up to the end of the current element.
func readCellContent(d *xml.Decoder) (c cellContent, err error) {
	var value, formula, text []byte
	for depth, element := 1, ""; depth > 0; {
		token, err := d.Token()
		if err != nil {
			return c, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			if element = t.Name.Local; element == "rPh" { // a pronunciation guide, which is not part of the text
				if err := d.Skip(); err != nil {
					return c, err
				}
				continue
			}
			c.hasValue, c.hasFormula = c.hasValue || element == "v", c.hasFormula || element == "f"
			depth++
		case xml.EndElement:
			depth, element = depth-1, ""
		case xml.CharData:
			switch element {
			case "v":
				value = append(value, t...)
			case "f":
				formula = append(formula, t...)
			case "t":
				text = append(text, t...)
			}
			if len(value)+len(formula)+len(text) > maxCellBytes {
				return c, limitError(fmt.Sprintf("a cell is larger than %d KiB", maxCellBytes>>10))
			}
		}
	}
	c.value, c.formula, c.text = string(value), string(formula), string(text)
	return c, nil
}

var escapedCharacter = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// decodeText decodes the characters that XML cannot hold, such as _x000D_, and normalizes text like that of
// a CSV file.
func decodeText(s string) string {
	if strings.Contains(s, "_x") {
		s = escapedCharacter.ReplaceAllStringFunc(s, func(code string) string {
			r, _ := strconv.ParseUint(code[2:6], 16, 16) // the pattern admits only hex digits
			return string(rune(r))
		})
	}
	return norm.NFC.String(s)
}

// next returns the next row up to its last non-empty cell, or io.EOF.
func (w *workbook) next() (fileRow, error) {
	row, err := w.readRow()
	w.textBytes += int64(row.memoryBytes())
	switch limit := min(maxSheetText, maxTextRatio*w.maxUnpackedBytes); {
	case w.textBytes > limit:
		return row, w.unreadable(sizeError("its rows have more than %d MiB of text", limit))
	case err != nil && !errors.Is(err, io.EOF):
		return row, w.unreadable(err)
	}
	return row, err
}

func (w *workbook) readRow() (fileRow, error) {
	start, err := nextElement(w.decoder, "row")
	if err != nil {
		return fileRow{}, err
	}
	number, _ := strconv.Atoi(attribute(start, "r")) // the number is optional
	if w.line++; number > w.line && number <= maxRowNumber {
		w.line = number
	}
	row := fileRow{line: w.line, end: int64(w.line)}
	for column, size := 0, 0; ; {
		token, err := w.decoder.Token()
		if _, atEnd := token.(xml.EndElement); err != nil || atEnd {
			return row, err
		}
		cell, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		column++
		if ref := attribute(cell, "r"); ref != "" {
			if n, _, err := excelize.CellNameToCoordinates(ref); err == nil && n >= 1 && n <= excelize.MaxColumns {
				column = n
			} else if row.malformed == "" {
				row.malformed = fmt.Sprintf("the cell reference %q is not valid; check that each value is in the right column", crm.Clip(ref))
			}
		}
		content, err := readCellContent(w.decoder)
		if err != nil {
			return row, err
		}
		if column > excelize.MaxColumns {
			row.malformed = "the row has a cell beyond the last column of a sheet"
			continue
		}
		text, typed := w.cellText(cell, content)
		if size += len(text); size > maxRowBytes {
			row.malformed = longRow
			continue
		}
		if strings.TrimSpace(text) == "" {
			w.textBytes += int64(len(text))
			continue
		}
		for len(row.cells) < column {
			row.cells = append(row.cells, "")
		}
		if row.cells[column-1] = text; typed {
			row.setTyped(column - 1)
		}
	}
}

// cellText returns the text of a cell. See fileRow.typed.
func (w *workbook) cellText(cell xml.StartElement, c cellContent) (text string, typed bool) {
	cellType, value := attribute(cell, "t"), strings.TrimSpace(c.value)
	missing := value == "" && c.text == "" && !(cellType == "str" && c.hasValue)
	if c.hasFormula && (missing || w.uncalculated && value == "0") { // libraries that cannot calculate store 0
		return EscapeFormula("="+c.formula, crm.Text), true
	}
	switch {
	case missing:
		return "", false
	case cellType == "inlineStr" || cellType == "str":
		return decodeText(cmp.Or(c.text, c.value)), false
	case cellType == "s":
		return w.sharedString(value)
	case cellType == "b":
		return strings.ToUpper(strconv.FormatBool(value == "1" || value == "true")), false
	case cellType == "e":
		return "#" + strings.TrimPrefix(value, "#"), true
	case cellType == "d":
		return value, false
	}
	format := &numberFormat{}
	if style, _ := strconv.Atoi(attribute(cell, "s")); style >= 0 && style < len(w.formats) { // the default style is 0
		format = w.formats[style]
	}
	return format.text(value, w.date1904)
}

func (w *workbook) sharedString(index string) (text string, typed bool) {
	i, err := strconv.Atoi(index)
	if err != nil || i < 0 || i >= len(w.shared) {
		return "#REF!", true
	}
	return w.shared[i], false
}
