package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxGridBytes limits the memory for the cells of a Grid. It allows about 1.5 million short cells.
const maxGridBytes = 32 << 20

// A Grid is a CSV file or a worksheet in memory, for a caller that derives its fields from the columns.
type Grid struct {
	Header   []string
	Warnings []string

	rows []fileRow
	opts cellOptions
}

// ReadGrid reads a file with at most maxRows rows. encoding and decimals are as in api.ImportSpec. The error is a
// [crm.Error]; a malformed row fails the whole file.
func ReadGrid(ctx context.Context, file []byte, encoding, decimals string, maxRows int) (*Grid, error) {
	reopen := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil }
	opts := fileOptions{csvOptions: csvOptions{encoding: encoding}, reopen: reopen}
	t, err := openTable(ctx, "file", "a table", bytes.NewReader(file), opts, nil)
	if err != nil {
		return nil, err
	}
	defer t.release()
	g := &Grid{Header: t.header, opts: cellOptions{fileFormats: &fileFormats{decoded: encoding != "", zone: time.UTC}, specified: readingsNamed(decimals)}}
	for size := 0; ; {
		row, err := t.next()
		switch size += row.memoryBytes(); {
		case errors.Is(err, io.EOF):
			g.Warnings = t.warnings()
			return g, nil
		case err != nil:
			return nil, err
		case row.malformed != "":
			return nil, &crm.Error{Code: crm.CodeInvalid, Item: fmt.Sprint("line ", row.line), Message: row.malformed}
		case len(g.rows) == maxRows || size > maxGridBytes:
			message := fmt.Sprintf("the file has more than %d rows or too many cells; "+
				"remove the rows and columns that you do not need", maxRows)
			return nil, &crm.Error{Code: crm.CodeTooLarge, Item: "file", Message: message}
		}
		row.cells, row.typed = slices.Clone(row.cells), slices.Clone(row.typed)
		g.rows = append(g.rows, row)
	}
}

// Len returns the number of rows below the header.
func (g *Grid) Len() int { return len(g.rows) }

// Line returns the line of the file at which a row starts.
func (g *Grid) Line(row int) int { return g.rows[row].line }

// missingNumbers lists what statistical tables write instead of a number that is not available.
var missingNumbers = []string{"", "NA", "N/A", "n/a", "NaN", "NULL", "-", ":", ".."}

// IsNumeric reports whether a column has numbers and no other values. A code with a leading zero is not a number.
func (g *Grid) IsNumeric(column int) (numeric bool) {
	for _, row := range g.rows {
		s := strings.TrimSpace(row.cells[column])
		if slices.Contains(missingNumbers, s) {
			continue
		}
		n, ok := scanNumber(s)
		if !ok || n.separators() == 0 || n.before+n.after != "" && !row.isTyped(column) || len(s) > 1 && s[0] == '0' && isDigits(s[:2]) {
			return false
		}
		numeric = true
	}
	return numeric
}

// Values parses a column as values of f, by row. The error names the first invalid or ambiguous cell.
func (g *Grid) Values(column int, f *crm.Field) (out []crm.Value, err error) {
	opts, numeric := g.opts, f.Kind == crm.Decimal || f.Kind == crm.Integer
	opts.readings = allReadings
	for _, row := range g.rows {
		if n, ok := scanNumber(strings.TrimSpace(row.cells[column])); ok && !row.isTyped(column) {
			opts.readings &^= separators &^ n.separators()
		}
	}
	opts.readings = opts.readings.overriddenBy(opts.specified)
	out = make([]crm.Value, len(g.rows))
	for i, row := range g.rows {
		s := strings.TrimSpace(row.cells[column])
		if numeric && slices.Contains(missingNumbers, s) {
			continue
		}
		opts.typed = row.isTyped(column)
		if err = opts.check(s); err == nil {
			out[i], err = opts.parse(f, unescapeFormula(s))
		}
		if err == nil {
			err = f.CheckInput(out[i])
		}
		if err != nil {
			e := (&mapping{header: g.Header}).rowError(row, column, err)
			return nil, &crm.Error{Code: e.code, Item: fmt.Sprint("line ", row.line), Message: e.text}
		}
	}
	return out, nil
}
