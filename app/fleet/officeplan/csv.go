package officeplan

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tradepost-crm/tradepost/crm"
)

// A column is a kind of value in a list of offices.
type column string

const (
	cityColumn    column = "city"
	peopleColumn  column = "people"
	countryColumn column = "country"
	costColumn    column = "monthly cost"

	unreliableColumn column = "unreliable"
	natColumn        column = "nat"
	mastersColumn    column = "masters"
	headOfficeColumn column = "head office"
	cloudColumn      column = "cloud"
	urlColumn        column = "url"
)

// columnsByHeader is keyed by the letters of a folded header.
var columnsByHeader = map[string]column{
	"city": cityColumn, "town": cityColumn,
	"people": peopleColumn, "headcount": peopleColumn, "employees": peopleColumn, "staff": peopleColumn, "users": peopleColumn,
	"country": countryColumn, "countrycode": countryColumn,
	"cost": costColumn, "monthlycost": costColumn, "costpermonth": costColumn, "costmonth": costColumn,
	"unreliable": unreliableColumn, "unreliablelink": unreliableColumn,
	"nat": natColumn, "behindnat": natColumn,
	"masters": mastersColumn, "master": mastersColumn, "mastersallowed": mastersColumn, "masterallowed": mastersColumn,
	"headoffice": headOfficeColumn, "hq": headOfficeColumn,
	"cloud": cloudColumn, "cloudregion": cloudColumn,
	"url": urlColumn, "urls": urlColumn,
}

// placeHeaders name the city if no other column does. Otherwise they are the office's own name, which is ignored.
var placeHeaders = []string{"office", "branch", "location", "site"}

// These match the header or a value of an unknown column that was probably meant as a mark. Ignoring it would give
// a plan that the user has tried to rule out.
var (
	markLikeHeader = regexp.MustCompile(`(?i)unrel|reliab|offline|\bmasters?\b|\bnat\b`)
	markLikeValue  = regexp.MustCompile(`(?i)unreliable|(?-i:\bNAT\b)|^(nat|cloud|satellite|poor)$`)
)

// A row holds the trimmed cells of one line.
type row struct {
	line  int
	cells map[column]string
}

// readRows splits a spreadsheet export into rows. It skips empty rows, and returns the headers that it does
// not know.
func readRows(data []byte) (rows []row, ignored []string, problems Problems) {
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) {
		return nil, nil, Problems{{1, "this is a workbook: save the sheet as CSV"}}
	}
	r := newCSVReader(decode(data))
	var columns []column
	for {
		cells, err := r.Read()
		if err == io.EOF {
			return rows, ignored, problems
		}
		if bad, ok := errors.AsType[*csv.ParseError](err); ok {
			problems = append(problems, Problem{bad.StartLine, bad.Err.Error()})
			continue
		}
		for len(cells) > 0 && strings.TrimSpace(cells[len(cells)-1]) == "" {
			cells = cells[:len(cells)-1]
		}
		switch line, _ := r.FieldPos(0); {
		case len(cells) == 0:
		case columns == nil:
			if columns, ignored, err = readHeader(cells); err != nil {
				return nil, nil, append(problems, Problem{line, err.Error()})
			}
		case len(cells) > len(columns):
			message := fmt.Sprintf("%d values for %d columns: put quotes around a value that contains %q",
				len(cells), len(columns), r.Comma)
			problems = append(problems, Problem{line, message})
		default:
			next := row{line, map[column]string{}}
			for i, cell := range cells {
				next.cells[columns[i]] = strings.TrimSpace(cell)
				if value := next.cells[columns[i]]; columns[i] == "" && markLikeValue.MatchString(value) {
					message := fmt.Sprintf("%q is in an unknown column: write yes in a column named unreliable, nat or cloud instead", value)
					problems = append(problems, Problem{line, message})
				}
			}
			rows = append(rows, next)
		}
	}
}

// decode converts the encodings that spreadsheets write: UTF-8 or UTF-16 with a byte order mark, UTF-8, or
// else Windows-1252.
func decode(data []byte) string {
	fallback := textunicode.UTF8.NewDecoder()
	if !utf8.Valid(data) {
		fallback = charmap.Windows1252.NewDecoder()
	}
	text, _, _ := transform.Bytes(textunicode.BOMOverride(fallback), data) // the decoders replace invalid bytes
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))
}

// separatorHint matches the first line that Excel accepts, such as "sep=;".
var separatorHint = regexp.MustCompile(`^sep=.`)

// newCSVReader returns a reader for the separator that is most frequent in the first line.
func newCSVReader(text string) *csv.Reader {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	r := csv.NewReader(strings.NewReader(separatorHint.ReplaceAllString(text, "")))
	r.Comma = slices.MaxFunc([]rune{',', ';', '\t'}, func(a, b rune) int { return strings.Count(first, string(a)) - strings.Count(first, string(b)) })
	r.FieldsPerRecord, r.TrimLeadingSpace = -1, r.Comma != '\t'
	return r
}

func readHeader(cells []string) (columns []column, ignored []string, err error) {
	for _, cell := range cells {
		name, _, _ := strings.Cut(crm.FoldText(cell), "(") // a unit, as in "Monthly cost (EUR)"
		c := columnsByHeader[strings.Join(strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }), "")]
		if c == "" && markLikeHeader.MatchString(cell) {
			return nil, nil, fmt.Errorf(`unknown column %q: name it "unreliable", "nat" or "masters", with yes or no in each line`, cell)
		}
		if c == "" {
			ignored = append(ignored, strconv.Quote(cell))
		} else if slices.Contains(columns, c) {
			return nil, nil, fmt.Errorf("two columns give the %s: remove or rename %q", c, cell)
		}
		columns = append(columns, c)
	}
	isPlace := func(cell string) bool { return slices.Contains(placeHeaders, crm.FoldText(strings.TrimSpace(cell))) }
	if i := slices.IndexFunc(cells, isPlace); i >= 0 && !slices.Contains(columns, cityColumn) {
		columns[i] = cityColumn
		ignored = slices.DeleteFunc(ignored, func(header string) bool { return header == strconv.Quote(cells[i]) })
	}
	if !slices.Contains(columns, cityColumn) || !slices.Contains(columns, peopleColumn) {
		return nil, nil, fmt.Errorf(`the first line must name the columns "city" and "people", but it has %.40q`, cells[:min(len(cells), 8)])
	}
	return columns, ignored, nil
}

// numberFormat matches a sign, an integer whose thousands may be separated, and up to two decimals. A
// separator before exactly three digits always separates thousands.
var numberFormat = regexp.MustCompile(`^(-?)([1-9]\d{0,2}(?:[.,'’ \x{a0}\x{202f}]\d{3}){1,2}|\d{1,9})(?:[.,](\d{1,2}))?$`)

// parseNumber parses a number as spreadsheets write it in most locales, such as "1,200.50" or "1.200,50".
func parseNumber(s string) (float64, bool) {
	m := numberFormat.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	digits := strings.Join(strings.FieldsFunc(m[2], func(r rune) bool { return !unicode.IsDigit(r) }), "")
	v, err := strconv.ParseFloat(m[1]+digits+"."+m[3], 64)
	return v, err == nil
}
