package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A FileProfile is what a survey tells people of a file.
type FileProfile struct {
	Rows      int            `json:"rows"`
	SHA256    string         `json:"sha256"`
	Encoding  string         `json:"encoding,omitempty"`
	Delimiter string         `json:"delimiter,omitempty"`
	Dates     string         `json:"dates,omitempty"`
	Decimals  string         `json:"decimals,omitempty"`
	Doubtful  bool           `json:"dates_doubtful,omitempty"` // nothing in the file shows whether its dates have the day or the month first
	Program   string         `json:"program,omitempty"`        // that has written the file
	Key       string         `json:"key,omitempty"`            // that tells the rows apart; "": their place in the file does
	Columns   []ImportColumn `json:"columns"`
	Guesses   []string       `json:"guesses,omitempty"`  // sentences about what may be wrong
	LeftOut   []ImportOther  `json:"left_out,omitempty"` // items of a file of cards that are no rows
	Homeless  []ImportOther  `json:"homeless,omitempty"` // columns of one that have something in them and no field
}

// A ImportColumn is a column of the file, and the paths of the fields that it fills.
type ImportColumn struct {
	Header string   `json:"header"`
	Paths  []string `json:"paths"`                                        // none: the column is left out
	By     string   `json:"by,omitempty" enum:"asked,program,name,alias"` // how that is known: asked, program, name (of the field), or alias
	Sample string   `json:"sample,omitempty"`                             // the first cell that has something in it
}

// An ImportOther is something that an import leaves out.
type ImportOther struct {
	What  string `json:"what"`
	Count int    `json:"count"`
	Taker string `json:"taker,omitempty"` // the entity whose import takes it
}

// Counts says what became of rows.
type Counts struct {
	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Failed    int `json:"failed"`
	Skipped   int `json:"skipped"`                 // left out by --skip and --skip-empty
	Partial   int `json:"partial,omitempty"`       // of the first three: without a value that cannot be used
	Linked    int `json:"created_links,omitempty"` // further records, made because rows link to them
	Alike     int `json:"alike,omitempty"`         // of Created: may be there twice now
	Pending   int `json:"pending"`                 // rows that await the masters; the other counts include them, and may still change
}

// Rows returns how many rows are counted.
func (n Counts) Rows() int { return n.Created + n.Updated + n.Unchanged + n.Failed + n.Skipped }

// Add adds the counts of m.
func (n *Counts) Add(m Counts) { n.add(m, 1) }

// Subtract subtracts the counts of m.
func (n *Counts) Subtract(m Counts) { n.add(m, -1) }

func (n *Counts) add(m Counts, sign int) {
	n.Created += sign * m.Created
	n.Updated += sign * m.Updated
	n.Unchanged += sign * m.Unchanged
	n.Failed += sign * m.Failed
	n.Skipped += sign * m.Skipped
	n.Partial += sign * m.Partial
	n.Linked += sign * m.Linked
	n.Alike += sign * m.Alike
	n.Pending += sign * m.Pending
}

// The modes of an import.
const (
	ImportCreate = "create" // a row whose key exists fails, unless it says nothing else
	ImportUpsert = "upsert"
	ImportUpdate = "update" // a row whose key does not exist fails
)

// The orders in which a date may name day, month and year.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
	YearFirst  = "ymd"
)

// The marks before the decimals of a number.
const (
	DecimalPoint = "point"
	DecimalComma = "comma"
)

// A ImportSpec says what becomes of the rows of a file, as the flags of `tradepost import`
// do. What is empty is found out from the file, or is the default.
type ImportSpec struct {
	Entity         string   `json:"entity"`
	Map            []string `json:"map,omitempty"`       // Header=path; the path "" leaves the column out
	MapValue       []string `json:"map_value,omitempty"` // Header:cell=value
	Set            []string `json:"set,omitempty"`       // path=value
	IgnoreUnmapped bool     `json:"ignore_unmapped,omitempty"`
	Key            string   `json:"key,omitempty"`
	KeyFrom        []string `json:"key_from,omitempty"`     // headers
	SkipEmpty      []string `json:"skip_empty,omitempty"`   // headers
	Skip           []string `json:"skip,omitempty"`         // Header=cell, where * stands for anything
	SkipDoubles    bool     `json:"skip_doubles,omitempty"` // rows whose customer is there under another key, beyond doubt
	CreateLinks    []string `json:"create_links,omitempty"` // paths of links

	Mode      string `json:"mode,omitempty"`      // "" is Upsert
	Currency  string `json:"currency,omitempty"`  // ISO 4217, of amounts that name none
	Encoding  string `json:"encoding,omitempty"`  // as IANA names it
	Delimiter string `json:"delimiter,omitempty"` // one character, or tab
	Dates     string `json:"dates,omitempty"`     // dmy, mdy or ymd
	Decimals  string `json:"decimals,omitempty"`  // point or comma
	Zone      string `json:"zone,omitempty"`      // of calendar times that name none; "" is UTC
}

// Validate judges what needs no file. Errors name the flag.
func (s ImportSpec) Validate() error {
	if !slices.Contains([]string{"", ImportCreate, ImportUpsert, ImportUpdate}, s.Mode) {
		return invalidFlag("--mode", "%q is not create, upsert or update", s.Mode)
	}
	probe := crm.Field{Name: "--currency", Kind: crm.Decimal, Money: true}
	if s.Currency != "" && probe.Check(crm.DecimalValue(1, 0, s.Currency)) != nil {
		return invalidFlag("--currency", "%q is not an ISO 4217 code such as EUR", s.Currency)
	}
	if !slices.Contains([]string{"", DayFirst, MonthFirst, YearFirst}, s.Dates) {
		return invalidFlag("--dates", "%q is not dmy, mdy or ymd", s.Dates)
	}
	if !slices.Contains([]string{"", DecimalPoint, DecimalComma}, s.Decimals) {
		return invalidFlag("--decimals", "%q is not point or comma", s.Decimals)
	}
	if _, err := time.LoadLocation(s.Zone); err != nil {
		return invalidFlag("--zone", "%q is no time zone known here, such as Europe/Oslo", s.Zone)
	}
	return nil
}

func invalidFlag(flag, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: flag, Message: fmt.Sprintf(format, args...)}
}

// Text says what was left out of the named file, and what takes it.
func (o ImportOther) Text(file string) string {
	text := fmt.Sprintf("%s: %d", o.What, o.Count)
	if o.Taker != "" {
		text += fmt.Sprintf(" (tradepost import %s %s takes them)", o.Taker, file)
	}
	return text
}

// ImportUndone says what an Undo has done.
type ImportUndone struct {
	Deleted  int `json:"deleted"`
	Restored int `json:"restored"` // records that have their old values again
	Left     int `json:"left"`
}

// An ImportRequest starts, surveys or previews an import.
type ImportRequest struct {
	ImportSpec
	DryRun bool `json:"dry_run,omitempty" doc:"Only count what would be done"`
}

// An ImportPreview is what the first rows of a file would do.
type ImportPreview struct {
	Found FileProfile  `json:"found"`
	Items []PreviewRow `json:"items"`
}

// InvalidRows are rows of a file that failed, or would fail.
type InvalidRows struct {
	Header []string     `json:"header"`
	Items  []InvalidRow `json:"items"`
}

// Corrections replace cells of a file.
type Corrections struct {
	Cells []Correction `json:"cells"`
}

// A PreviewRow is what one row of a file would do.
type PreviewRow struct {
	Line    int      `json:"line"`
	Fate    string   `json:"fate" enum:"created,updated,unchanged,failed,skipped"`
	Cells   []string `json:"cells"`             // by the columns of the FileProfile
	Fields  Fields   `json:"fields,omitempty"`  // that the row gives its record; a link has only a title
	Changed []string `json:"changed,omitempty"` // fields that an update changes
	Columns []string `json:"columns,omitempty"` // headers of the cells that are wrong
	Message string   `json:"message,omitempty"` // what is wrong
}

// An InvalidRow is a row that failed, or would fail.
type InvalidRow struct {
	Line    int      `json:"line"`
	Code    crm.Code `json:"code"`
	Message string   `json:"message"`
	Columns []string `json:"columns"` // headers of the cells that are wrong, as far as that is known
	Cells   []string `json:"cells"`   // by the header
}

// A Correction replaces one cell of a file.
type Correction struct {
	Line   int    `json:"line"`
	Column string `json:"column" doc:"Its header"`
	Cell   string `json:"cell"`
}
