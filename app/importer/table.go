package importer

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/importer/vobject"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A fileTable presents a file as rows below a header.
type fileTable struct {
	name         string // set by analyzeFile
	header       []string
	comma        rune                    // the delimiter to use in the file of failed rows
	next         func() (fileRow, error) // returns io.EOF after the last row
	vobjectStats *vobjectStats           // nil unless this is a vCard or calendar file
	close        func() error            // nil if there is nothing to close
	csv          *csvReader              // nil unless this is a CSV file
	workbook     *workbook               // nil unless this is a workbook
}

// fit gives a row one cell per column, and marks it as malformed if it had more or fewer, or one that is too
// large. Surplus cells are appended to the last one, so that the file of failed rows has them.
func (t *fileTable) fit(row fileRow) fileRow {
	if i := slices.IndexFunc(row.cells, func(c string) bool { return len(c) > maxCellBytes }); i >= 0 && row.malformed == "" {
		row.malformed = fmt.Sprintf("the cell in column %d is larger than %d KiB; shorten it", i+1, maxCellBytes>>10)
	}
	if i := slices.IndexFunc(row.cells, isCut); i >= 0 && row.malformed == "" {
		row.malformed = fmt.Sprintf("the export cut the text in column %d; delete the column, or export as CSV", i+1)
	}
	n := len(t.header)
	if len(row.cells) == n {
		return row
	}
	row.malformed = cmp.Or(row.malformed, fmt.Sprintf("the row has %d cells, but the header has %d", len(row.cells), n))
	cells := make([]string, n)
	if copy(cells, row.cells); len(row.cells) > n {
		cells[n-1] = strings.TrimRight(strings.Join(row.cells[n-1:], string(t.comma)), string(t.comma))
	}
	row.cells, row.typed = cells, row.typed[:min(len(row.typed), n)]
	return row
}

// warnings returns what the user should know about how the rows so far were read.
func (t *fileTable) warnings() []string {
	switch {
	case t.csv != nil && t.csv.warning != "":
		return []string{t.csv.warning}
	case t.workbook != nil && t.workbook.warning != "":
		return []string{t.workbook.warning}
	}
	return nil
}

// limit makes the table end after n more rows.
func (t *fileTable) limit(n int) {
	next := t.next
	t.next = func() (fileRow, error) {
		if n--; n < 0 {
			return fileRow{}, io.EOF
		}
		return next()
	}
}

func (t *fileTable) release() error {
	if t.close == nil {
		return nil
	}
	return t.close()
}

// A fileRow is one row of a fileTable.
type fileRow struct {
	line    int   // line at which the row starts, from 1
	end     int64 // offset just past the row in the decoded text; but see hierarchy.reorder
	cells   []string
	err     *rowError // why the row cannot be imported
	dropped *rowError // errors for the invalid values that were dropped

	// typed marks the cells of a workbook that hold a number, an error or a formula without a value. Such a
	// number has a decimal point, whatever the text cells have. It may be shorter than cells.
	typed     []bool
	malformed string          // why the cells may not line up with the header
	recorded  recordedFormats // nil unless the row is from a file of failed rows

	values     []ruleValue // for each rule of the preset
	skipReason string      // why the preset skips the row
}

func (r fileRow) isTyped(column int) bool { return column < len(r.typed) && r.typed[column] }

func (r *fileRow) setTyped(column int) {
	for len(r.typed) <= column {
		r.typed = append(r.typed, false)
	}
	r.typed[column] = true
}

// nextNonEmpty returns the next non-empty row. Spreadsheets often end with empty rows.
func nextNonEmpty(next func() (fileRow, error)) (fileRow, error) {
	hasText := func(cell string) bool { return strings.TrimSpace(cell) != "" }
	for {
		if row, err := next(); err != nil || row.malformed != "" || slices.ContainsFunc(row.cells, hasText) {
			return row, err
		}
	}
}

// memoryBytes estimates the memory used by the cells and the errors.
func (r fileRow) memoryBytes() (n int) {
	for _, c := range r.cells {
		n += len(c) + 16
	}
	n += 40 * len(r.values)
	for _, e := range []*rowError{r.err, r.dropped} {
		if e != nil {
			n += len(e.text)
		}
	}
	return n
}

// fileOptions holds the settings that a file does not specify itself.
type fileOptions struct {
	csvOptions
	zone *time.Location // for calendar times without a time zone
	site string         // the importing site

	reopen  func() (io.ReadCloser, error) // reads a large workbook again
	limiter Limiter
	fixes   Fixes
	maxRows int // maximum number of rows to analyze; 0 analyzes all
}

// vobjectStats holds the counts and time zones that are collected while a vCard or calendar file is read.
type vobjectStats struct {
	skippedByType  map[string]int // counts of the items that do not belong in this table, by type
	nonEmptyCounts []int          // number of non-empty cells per column
	zones          vobject.Zones
}

// openTable opens a file as rows of an entity. For a vCard or calendar file, prior holds the results of an
// earlier pass, if any.
func openTable(ctx context.Context, name, entity string, r io.Reader, opts fileOptions, prior *vobjectStats) (*fileTable, error) {
	buffered := bufio.NewReaderSize(cancelableReader{ctx, r}, HeadBytes)
	head, err := buffered.Peek(HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, readError("read", name, err)
	}
	fileKind, err := kindOf(name, head)
	if err != nil {
		return nil, err
	}
	r = buffered
	switch fileKind {
	case kindWorkbook:
		return openWorkbook(ctx, name, r, opts)
	case kindCSV:
		s, err := openCSV(name, r, opts.csvOptions)
		if err != nil {
			return nil, err
		}
		t := &fileTable{header: s.header, comma: []rune(s.delimiter)[0], csv: s}
		isEscaped := isOwnFile(s.header)
		t.next = func() (fileRow, error) {
			row, err := nextNonEmpty(s.next)
			if !isEscaped {
				keepQuotes(row.cells)
			}
			return t.fit(row), err
		}
		return t, nil
	}
	columns := vobject.Table(entity).Columns()
	if columns == nil {
		return nil, usageError(name, "a vCard file holds contacts and accounts, a calendar holds activities; neither holds records of %s", entity)
	}
	decoded, err := decode(name, r, opts.encoding)
	// Only UTF-16 applies to the whole file. Any other encoding is the default for values without a CHARSET.
	if err == nil && !strings.HasPrefix(strings.ToLower(opts.encoding), "utf-16") {
		decoded, err = decode(name, r, "")
	}
	if err != nil {
		return nil, err
	}
	opt := vobject.Options{Charset: opts.encoding, Zone: opts.zone, Site: opts.site}
	if prior != nil {
		opt.Zones = prior.zones
	}
	cards := vobject.NewReader(decoded, vobject.Table(entity), opt)
	stats := &vobjectStats{skippedByType: map[string]int{}, nonEmptyCounts: make([]int, len(columns)), zones: cards.Zones()}
	t := &fileTable{header: columns, comma: ',', vobjectStats: stats}
	t.next = func() (fileRow, error) { return t.vobjectStats.next(name, cards) }
	return t, nil
}

// next returns the next item that belongs in the table. Its cells are escaped as in a CSV file, so that
// failed rows can be corrected as CSV.
func (s *vobjectStats) next(name string, cards *vobject.Reader) (fileRow, error) {
	for {
		it, err := cards.Next()
		if err != nil && !errors.Is(err, io.EOF) {
			err = readError("read", name, err)
		}
		if err != nil {
			return fileRow{}, err
		}
		row := fileRow{line: it.Line, end: it.End, cells: slices.Clone(it.Cells)}
		switch {
		case it.SkippedType != "":
			s.skippedByType[it.SkippedType]++
			continue
		case it.Err != nil:
			row.err = &rowError{it.Err.Line, crm.CodeInvalid, "", it.Err.Text, nil}
		}
		for _, e := range it.Dropped {
			row.dropped = row.dropped.join(&rowError{e.Line, crm.CodeInvalid, "", e.Text, nil})
		}
		for i, c := range row.cells {
			if row.cells[i] = EscapeFormula(c, crm.Phone); c != "" {
				s.nonEmptyCounts[i]++
			}
		}
		return row, nil
	}
}

// skippedItems counts the skipped items by type, and names the entity that each type can be imported into.
func (s *vobjectStats) skippedItems() []api.SkippedContent {
	var out []api.SkippedContent
	mostFirst := func(a, b string) int { return cmp.Or(s.skippedByType[b]-s.skippedByType[a], strings.Compare(a, b)) }
	for _, itemType := range slices.SortedFunc(maps.Keys(s.skippedByType), mostFirst) {
		out = append(out, api.SkippedContent{Name: itemType, Count: s.skippedByType[itemType], Entity: entityForItem[itemType]})
	}
	return out
}

// noRowsMessage describes a file that has no rows for the entity.
func (s *vobjectStats) noRowsMessage(entity string) string {
	if len(s.skippedByType) == 0 {
		return "the file contains no vCards or calendar entries"
	}
	var out []string
	for _, o := range s.skippedItems() {
		out = append(out, o.Text("FILE"))
	}
	return "the file contains no " + entity + " records; it contains only " + strings.Join(out, "; ")
}

// unmappedColumns returns the non-empty columns that have no field.
func (s *vobjectStats) unmappedColumns(m *mapping) []api.SkippedContent {
	var out []api.SkippedContent
	for i, n := range s.nonEmptyCounts {
		if n > 0 && slices.Contains(m.unmapped, m.header[i]) {
			out = append(out, api.SkippedContent{Name: strings.TrimSuffix(m.header[i], "?"), Count: n})
		}
	}
	return out
}

// entityForItem maps each type of skipped item to the entity that it can be imported into.
var entityForItem = map[string]string{
	"cards": "contact", "cards of people": "contact", "cards of companies": "account",
	"events": "activity", "tasks": "activity", "journal entries": "activity",
}

// An analysis is the result of reading a whole file once before the import.
type analysis struct {
	hash         string // hex SHA-256 of the file's bytes
	rows         int
	vobjectStats *vobjectStats
}

// analyzeFile reads the file once. It calls onHeader after the header and onRow for each row. A file that
// cannot be parsed is rejected here, before anything is imported.
func analyzeFile(ctx context.Context, name, entity string, r io.Reader, opts fileOptions,
	onHeader func(*fileTable) error, onRow func(fileRow)) (analysis, error) {
	h := sha256.New()
	tee := io.TeeReader(r, h)
	t, err := openTable(ctx, name, entity, tee, opts, nil)
	if err != nil {
		return analysis{}, err
	}
	defer t.release()
	t.name = name
	t.restoreFormats()
	t.applyFixes(opts.fixes)
	result := analysis{vobjectStats: t.vobjectStats}
	if err := onHeader(t); err != nil {
		return result, err
	}
	for {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return result, err
		}
		if result.rows == opts.maxRows && opts.maxRows > 0 {
			return result, nil
		}
		result.rows++
		onRow(row)
	}
	if _, err := io.Copy(io.Discard, tee); err != nil {
		return result, readError("read", name, err)
	}
	result.hash = hex.EncodeToString(h.Sum(nil))
	return result, nil
}
