package importer

import (
	"fmt"
	"math/bits"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// readings is a set of ways to read a cell. Each cell of a column rules out the readings in which it is not
// valid. An ambiguous cell is imported only if those that remain agree on its value.
type readings uint8

const (
	dayFirst readings = 1 << iota
	monthFirst
	yearFirst
	decimalPoint
	decimalComma
	inPercent  // 15 is 15%
	asFraction // 0.15 is 15%

	dateOrders  = dayFirst | monthFirst | yearFirst
	separators  = decimalPoint | decimalComma
	units       = inPercent | asFraction
	allReadings = dateOrders | separators | units
)

// readingNames holds the name of each reading in an api.ImportSpec, by bit.
var readingNames = []string{api.DayFirst, api.MonthFirst, api.YearFirst, api.DecimalPoint, api.DecimalComma, api.InPercent, api.AsFraction}

// readingsNamed returns the readings with those names. Other names are ignored.
func readingsNamed(names ...string) (r readings) {
	for bit, known := range readingNames {
		for _, name := range names {
			if name == known {
				r |= 1 << bit
			}
		}
	}
	return r
}

func (r readings) single() bool { return bits.OnesCount8(uint8(r)) == 1 }

func (r readings) names() (out []string) {
	for bit, name := range readingNames {
		if r&(1<<bit) != 0 {
			out = append(out, name)
		}
	}
	return out
}

// name returns the name of the only reading, or "" if there is not exactly one.
func (r readings) name() string {
	if !r.single() {
		return ""
	}
	return r.names()[0]
}

// overriddenBy returns r with each kind of reading replaced that other has a member of.
func (r readings) overriddenBy(other readings) readings {
	for _, kind := range []readings{dateOrders, separators, units} {
		if other&kind != 0 {
			r = r&^kind | other&kind
		}
	}
	return r
}

// fileFormats describes how a file writes its values.
type fileFormats struct {
	columns        []readings // by column index
	currency       string     // for amounts without one, and for symbols that several currencies share
	currencyTarget *target    // overrides currency for its row; nil if there is none
	zone           *time.Location
	today          time.Time // midnight UTC of the current date in zone
	decoded        bool      // the file was converted from an encoding other than UTF-8
}

// cellOptions holds the settings needed to parse a cell. The zero value parses text like the API does.
type cellOptions struct {
	*fileFormats
	fileHash  string   // used to derive ids for rows without a key
	specified readings // set by the user; a cell that contradicts them is invalid

	companyCurrency string // decides what a symbol means if nothing else does

	rowCurrency string   // the row's cell in the currency column
	readings    readings // of the cell's column
	typed       bool     // see fileRow.typed
}

// forCell returns the options for a cell of a row.
func (o cellOptions) forCell(m *mapping, row fileRow, column int) cellOptions {
	o = o.forRow(m, row)
	if m.schema != nil {
		o.companyCurrency = money.CompanyCurrency(m.schema)
	}
	o.readings, o.typed = o.columns[column], row.isTyped(column)
	return o
}

// forConstant returns the options for a value of --set, which does not follow the conventions of a column.
func (o cellOptions) forConstant(m *mapping, row fileRow) cellOptions {
	o = o.forRow(m, row)
	o.readings, o.specified = (dateOrders | decimalPoint | inPercent).overriddenBy(o.specified&^units), 0
	return o
}

func (o cellOptions) forRow(m *mapping, row fileRow) cellOptions {
	if o.currencyTarget != nil {
		o.rowCurrency = m.textFor(row, *o.currencyTarget)
	}
	return o
}

// cellError returns the error for a cell whose text is s.
func cellError(s, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Message: fmt.Sprintf("%q ", crm.Clip(s)) + fmt.Sprintf(format, args...)}
}

// check returns an error if a cell has no value that any field could store. It does not quote the text,
// because the field may be encrypted.
func (o cellOptions) check(s string) error {
	message := ""
	switch {
	case o.fileFormats == nil || s == "":
	case !utf8.ValidString(s):
		message = "the text is not UTF-8; correct it, or set the file's encoding, as in --encoding windows-1252"
	case o.decoded && strings.ContainsRune(s, utf8.RuneError):
		message = "the text is not valid in the file's encoding; correct it, or set another encoding with --encoding"
	case !o.typed:
	case s[0] == '#':
		message = "the cell holds the spreadsheet error " + crm.Clip(s) + "; correct its formula, or clear it"
	case s[0] == '=':
		message = "the formula has no cached value; open the workbook in a spreadsheet program, recalculate it and save it"
	case strings.Contains(s, "E+"):
		message = lostDigitsMessage
	}
	if message == "" {
		return nil
	}
	return &crm.Error{Code: crm.CodeInvalid, Message: message}
}

const lostDigitsMessage = "a spreadsheet has rounded this long number; format the column as text, and enter the number again"

// roundedNumber matches a long number as a spreadsheet writes it to a CSV file.
var roundedNumber = regexp.MustCompile(`^\d[.,]\d+E\+\d\d$`)

// parse returns the value that a cell means for a field, or an error if it has none or more than one.
func (o cellOptions) parse(f *crm.Field, s string) (crm.Value, error) {
	switch s = strings.TrimSpace(s); {
	case o.fileFormats == nil || s == "":
	case f.Kind == crm.Integer || f.Kind == crm.Decimal:
		return o.parseNumber(f, s)
	case f.Kind == crm.Date || f.Kind == crm.Instant:
		return o.parseTime(f, s)
	case f.Kind == crm.Bool:
		if b, ok := preset.ParseBool(s); ok {
			return crm.BoolValue(b), nil
		}
	case (f.Kind == crm.Phone || f.Unique) && strings.Contains(s, "E+") && roundedNumber.MatchString(s):
		return crm.Value{}, &crm.Error{Code: crm.CodeInvalid, Message: lostDigitsMessage}
	}
	return f.ParseText(s)
}
