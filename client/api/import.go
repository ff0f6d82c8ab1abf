package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A FileProfile is the result of analyzing an import file.
type FileProfile struct {
	Rows                 int              `json:"rows"`
	SHA256               string           `json:"sha256"`
	Encoding             string           `json:"encoding,omitempty"`
	Delimiter            string           `json:"delimiter,omitempty"`
	Dates                string           `json:"dates,omitempty"`                 // "" unless one order applies to the whole file
	Decimals             string           `json:"decimals,omitempty"`              // "" unless one separator applies to the whole file
	Zone                 string           `json:"zone,omitempty"`                  // the time zone of times without a UTC offset
	DatesAmbiguous       bool             `json:"dates_ambiguous,omitempty"`       // rows fail because the file does not show the order of day, month and year
	DecimalsAmbiguous    bool             `json:"decimals_ambiguous,omitempty"`    // rows fail because the file does not show the decimal separator
	PercentagesAmbiguous bool             `json:"percentages_ambiguous,omitempty"` // rows fail because the file does not show whether 0.15 is 15% or 0.15%
	SourceSystem         string           `json:"source_system,omitempty"`         // the system that exported the file
	Key                  string           `json:"key,omitempty"`                   // the field that identifies rows; "" if rows are identified by line number
	Columns              []ImportColumn   `json:"columns"`
	CreatesLinks         bool             `json:"creates_links,omitempty"`    // missing linked records are created
	Warnings             []string         `json:"warnings,omitempty"`         // warnings about settings that were guessed
	SkippedItems         []SkippedContent `json:"skipped_items,omitempty"`    // items of a vCard or calendar file that are not imported
	UnmappedColumns      []SkippedContent `json:"unmapped_columns,omitempty"` // non-empty columns of a vCard or calendar file that have no matching field
}

// An ImportColumn is a column of the file and the paths of the fields that it maps to.
type ImportColumn struct {
	Header string   `json:"header"`
	Paths  []string `json:"paths"` // empty if the column is ignored
	// How the column was matched: by an explicit mapping, a preset, the field's name or an alias.
	MatchedBy string `json:"matched_by,omitempty" enum:"explicit,preset,name,alias"`
	Sample    string `json:"sample,omitempty"` // the first non-empty cell
}

// SkippedContent counts one kind of content that an import skips.
type SkippedContent struct {
	Name   string `json:"name"`
	Count  int    `json:"count"`
	Entity string `json:"entity,omitempty"` // the entity that it can be imported into
}

// JobCounts counts rows by outcome.
type JobCounts struct {
	Created            int `json:"created"`
	Updated            int `json:"updated"`
	Unchanged          int `json:"unchanged"`
	Failed             int `json:"failed"`
	Skipped            int `json:"skipped"`                       // excluded by --skip or --skip-empty
	Partial            int `json:"partial,omitempty"`             // created, updated or unchanged rows from which an invalid value was dropped
	Linked             int `json:"created_links,omitempty"`       // additional records created because rows link to them
	PossibleDuplicates int `json:"possible_duplicates,omitempty"` // created rows that may duplicate an existing record
	// Rows that the masters have not committed yet. They are included in the other counts, which may therefore
	// still change.
	Pending int `json:"pending"`
}

// Rows returns the total number of rows.
func (n JobCounts) Rows() int { return n.Created + n.Updated + n.Unchanged + n.Failed + n.Skipped }

// Add adds the counts of m.
func (n *JobCounts) Add(m JobCounts) { n.add(m, 1) }

// Subtract subtracts the counts of m.
func (n *JobCounts) Subtract(m JobCounts) { n.add(m, -1) }

func (n *JobCounts) add(m JobCounts, sign int) {
	n.Created += sign * m.Created
	n.Updated += sign * m.Updated
	n.Unchanged += sign * m.Unchanged
	n.Failed += sign * m.Failed
	n.Skipped += sign * m.Skipped
	n.Partial += sign * m.Partial
	n.Linked += sign * m.Linked
	n.PossibleDuplicates += sign * m.PossibleDuplicates
	n.Pending += sign * m.Pending
}

// The modes of an import.
const (
	ImportCreate = "create" // a row whose key already exists fails, unless its values equal those of the existing record
	ImportUpsert = "upsert"
	ImportUpdate = "update" // a row whose key does not exist fails
)

// CreateNoLinks, as the only element of ImportSpec.CreateLinks, turns off the creation of linked records.
const CreateNoLinks = "none"

// The orders of day, month and year in a date.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
	YearFirst  = "ymd"
)

// The decimal separators.
const (
	DecimalPoint = "point"
	DecimalComma = "comma"
)

// The ways to write a percentage without a percent sign.
const (
	InPercent  = "percent"  // 15 is 15%
	AsFraction = "fraction" // 0.15 is 15%
)

// An ImportSpec configures an import, like the flags of `tradepost import`. Empty settings are detected
// from the file or take their default.
type ImportSpec struct {
	Entity  string   `json:"entity,omitempty"`  // "" for an archive
	Answers []string `json:"answers,omitempty"` // answers to the questions of an ImportPlan, each as "ID=answer"
	// Column mappings, each as "Header=path" with a field path. "A+B=path" joins columns, and an empty path
	// ignores the column.
	Map            []string `json:"map,omitempty"`
	MapValue       []string `json:"map_value,omitempty"` // replacements for cell values, each as "Header:cell=value"
	Set            []string `json:"set,omitempty"`       // field values for every row, each as "path=value"
	IgnoreUnmapped bool     `json:"ignore_unmapped,omitempty"`
	Key            string   `json:"key,omitempty"`
	KeyFrom        []string `json:"key_from,omitempty"`        // headers of the columns whose cells are joined to form the key
	SkipEmpty      []string `json:"skip_empty,omitempty"`      // headers; a row is skipped if one of these cells is empty
	Skip           []string `json:"skip,omitempty"`            // conditions for skipping a row, each as "Header=cell", where * is a wildcard
	SkipDuplicates bool     `json:"skip_duplicates,omitempty"` // skip rows that definitely duplicate a record with another key
	// Paths of links whose missing targets are created, or "none"; by default, the accounts in a column such as Company.
	CreateLinks []string `json:"create_links,omitempty"`

	Mode      string `json:"mode,omitempty"`      // "" means ImportUpsert
	Currency  string `json:"currency,omitempty"`  // ISO 4217 code for amounts without a currency, and for symbols such as $
	Encoding  string `json:"encoding,omitempty"`  // IANA name
	Delimiter string `json:"delimiter,omitempty"` // one character, or tab
	Dates     string `json:"dates,omitempty"`     // dmy, mdy or ymd
	Decimals  string `json:"decimals,omitempty"`  // point or comma
	Zone      string `json:"zone,omitempty"`      // IANA time zone of times without a UTC offset

	Percentages string `json:"percentages,omitempty"`  // percent or fraction
	DefaultZone string `json:"default_zone,omitempty"` // used if Zone is empty and the file is not a file of failed rows that names one; "" is UTC
}

// Validate checks the settings that do not depend on the file. Errors name the flag.
func (s ImportSpec) Validate() error {
	if !slices.Contains([]string{"", ImportCreate, ImportUpsert, ImportUpdate}, s.Mode) {
		return invalidFlag("--mode", "%q is not create, upsert or update", s.Mode)
	}
	moneyField := crm.Field{Name: "--currency", Kind: crm.Decimal, Money: true}
	if s.Currency != "" && moneyField.Check(crm.DecimalValue(1, 0, s.Currency)) != nil {
		return invalidFlag("--currency", "%q is not an ISO 4217 code such as EUR", s.Currency)
	}
	if !slices.Contains([]string{"", DayFirst, MonthFirst, YearFirst}, s.Dates) {
		return invalidFlag("--dates", "%q is not dmy, mdy or ymd", s.Dates)
	}
	if !slices.Contains([]string{"", DecimalPoint, DecimalComma}, s.Decimals) {
		return invalidFlag("--decimals", "%q is not point or comma", s.Decimals)
	}
	if !slices.Contains([]string{"", InPercent, AsFraction}, s.Percentages) {
		return invalidFlag("--percentages", "%q is not percent or fraction", s.Percentages)
	}
	for _, zone := range []string{s.Zone, s.DefaultZone} {
		if _, err := time.LoadLocation(zone); err != nil {
			return invalidFlag("--zone", "%q is not a known time zone; use a name such as Europe/Oslo", zone)
		}
	}
	return nil
}

func invalidFlag(flag, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: flag, Message: fmt.Sprintf(format, args...)}
}

// Text describes what was skipped in the named file, and the command that imports it.
func (s SkippedContent) Text(file string) string {
	text := fmt.Sprintf("%s: %d", s.Name, s.Count)
	if s.Entity != "" {
		text += fmt.Sprintf(" (import them with: tradepost import %s %s)", s.Entity, file)
	}
	return text
}

// An ImportUndoResult counts the records affected by undoing an import.
type ImportUndoResult struct {
	Deleted  int `json:"deleted"`
	Restored int `json:"restored"` // records whose old values were restored
	Skipped  int `json:"skipped"`
}

// An ImportRequest starts, analyzes or previews an import.
type ImportRequest struct {
	ImportSpec
	DryRun bool `json:"dry_run,omitempty" doc:"Count the outcomes without changing any records"`
}

// An ImportPreview shows the expected outcome of the first rows of a file.
type ImportPreview struct {
	Profile FileProfile  `json:"profile"`
	Items   []PreviewRow `json:"items"`
}

// InvalidRows lists the rows of an import file that failed, or would fail.
type InvalidRows struct {
	Header []string     `json:"header"`
	Items  []InvalidRow `json:"items"`
}

// Corrections holds replacement values for cells of an import file.
type Corrections struct {
	Cells []Correction `json:"cells"`
}

// A PreviewRow is the expected outcome of one row.
type PreviewRow struct {
	Line    int      `json:"line"`
	Outcome string   `json:"outcome" enum:"created,updated,unchanged,failed,skipped"`
	Cells   []string `json:"cells"`             // in the order of the FileProfile's columns
	Fields  Fields   `json:"fields,omitempty"`  // the values that the row sets; a link has only a title
	Changed []string `json:"changed,omitempty"` // fields that an update changes
	Columns []string `json:"columns,omitempty"` // headers of the invalid cells
	Message string   `json:"message,omitempty"` // the error message

	Owner   *RecordRef    `json:"owner,omitempty"`   // the record's owner after the import, unless a rule or workflow assigns another
	Creates []PreviewLink `json:"creates,omitempty"` // the new linked records that the row needs; rows can share one

	Existing crm.RecordID `json:"-"` // the record that the row was compared with, for the audit log; zero if none
}

// A PreviewLink is a record that an import creates because a row links to it.
type PreviewLink struct {
	Entity  string     `json:"entity"`
	Title   string     `json:"title"`
	Owner   *RecordRef `json:"owner,omitempty"`
	Details []string   `json:"details,omitempty"` // the other cells that it gets
}

// An InvalidRow is a row that failed, or would fail.
type InvalidRow struct {
	Line    int      `json:"line"`
	Code    crm.Code `json:"code"`
	Message string   `json:"message"`
	Columns []string `json:"columns"` // headers of the invalid cells, if known
	Cells   []string `json:"cells"`   // in the order of the header
}

// A Correction replaces one cell of a file.
type Correction struct {
	Line   int    `json:"line"`
	Column string `json:"column" doc:"Header of the column"`
	Cell   string `json:"cell"`
}
