package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// doneOutput is the output of a command that returns no data.
type doneOutput struct {
	SchemaVersion int    `json:"schema_version"`
	Done          string `json:"done"`
	Subject       string `json:"subject,omitempty"`
}

// PrintDone prints the result of a command that returns no data. For example, action "removed" and subject
// "node 3" print "removed node 3".
func PrintDone(c *Env, action, subject string) error {
	return c.Print(doneOutput{SchemaVersion, action, subject}, func(w io.Writer) { fmt.Fprintln(w, Cell(action+" "+subject)) })
}

// SchemaVersion is the version of the JSON output. Increment it when a key is renamed, is removed or
// changes its meaning.
const SchemaVersion = 1

// The output formats.
const (
	FormatTable = "table"
	FormatJSON  = "json"
	FormatYAML  = "yaml"
)

// A Listing is the output of a command that returns a list.
type Listing[T any] struct {
	SchemaVersion int `json:"schema_version"`
	Items         []T `json:"items"`
}

// NewListing wraps items for output. Nil becomes an empty list.
func NewListing[T any](items []T) Listing[T] {
	if items == nil {
		items = []T{}
	}
	return Listing[T]{SchemaVersion, items}
}

// A Detail is the output of a command that returns one item.
type Detail[T any] struct {
	SchemaVersion int `json:"schema_version"`
	Item          T   `json:"item"`
}

// NewDetail wraps a single item for output.
func NewDetail[T any](item T) Detail[T] { return Detail[T]{SchemaVersion, item} }

// Note writes a human-readable line to standard error.
func (c *Env) Note(format string, args ...any) {
	fmt.Fprintln(c.Stderr, Sanitize(fmt.Sprintf(format, args...)))
}

// Print writes v in the format selected with -o. For table output it calls asTable.
func (c *Env) Print(v any, asTable func(w io.Writer)) error {
	if c.Format == FormatTable {
		var b bytes.Buffer
		asTable(&b)
		_, err := c.Stdout.Write(b.Bytes())
		return err
	}
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if c.Format == FormatYAML {
		if b, err = ToYAML(b); err != nil {
			return err
		}
	} else {
		b = append(b, '\n')
	}
	_, err = c.Stdout.Write(b)
	return err
}

// ToYAML converts JSON to block-style YAML.
func ToYAML(b []byte) ([]byte, error) {
	var n yaml.Node
	if err := yaml.Unmarshal(b, &n); err != nil {
		return nil, err
	}
	useBlockStyle(&n)
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	if err := e.Encode(&n); err != nil {
		return nil, err
	}
	return out.Bytes(), e.Close()
}

func useBlockStyle(n *yaml.Node) {
	n.Style = 0
	for _, child := range n.Content {
		useBlockStyle(child)
	}
}

// A Grid is a text table with a header row.
type Grid struct {
	ColumnNames  []string
	Rows         [][]string
	RightAligned []int // indexes of right-aligned columns
	Footer       []string
	NoTruncate   bool // do not truncate the last column
}

// NewGrid returns an empty table with the given column names.
func NewGrid(names ...string) *Grid { return &Grid{ColumnNames: names} }

// Add appends a row. Each value is sanitized and truncated by [Cell].
func (g *Grid) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		if row[i] = Cell(c); g.NoTruncate && i == len(cells)-1 {
			row[i] = strings.TrimSpace(Sanitize(fmt.Sprint(c)))
		}
	}
	g.Rows = append(g.Rows, row)
}

// Render writes the table.
func (g *Grid) Render(w io.Writer) {
	t := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.Options{}
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	style.Format = table.FormatOptions{Header: text.FormatUpper}
	t.SetStyle(style)
	t.AppendHeader(cells(g.ColumnNames))
	for _, r := range g.Rows {
		t.AppendRow(cells(r))
	}
	if g.Footer != nil {
		t.AppendFooter(cells(g.Footer))
	}
	var configs []table.ColumnConfig
	for _, i := range g.RightAligned {
		configs = append(configs, table.ColumnConfig{Number: i + 1, Align: text.AlignRight, AlignHeader: text.AlignRight, AlignFooter: text.AlignRight})
	}
	t.SetColumnConfigs(configs)
	for line := range strings.Lines(t.Render()) {
		fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}

func cells(list []string) table.Row {
	row := make(table.Row, len(list))
	for i, s := range list {
		row[i] = s
	}
	return row
}

// maxCellLength is the maximum length of a table cell, in characters.
const maxCellLength = 60

// Cell formats a value for a table: one line, sanitized by [Sanitize] and truncated to 60 characters.
func Cell(v any) string {
	s := strings.TrimSpace(Sanitize(fmt.Sprint(v)))
	if r := []rune(s); len(r) > maxCellLength {
		s = string(r[:maxCellLength-1]) + "…"
	}
	return s
}

// Sanitize makes s safe to print on a terminal. It replaces line breaks and tabs with spaces, and control
// and format characters (escape sequences, bidirectional overrides) with U+FFFD.
func Sanitize(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t' || r == '\r':
			return ' '
		case unicode.IsControl(r) || unicode.Is(unicode.Cf, r) && r != '\u200d' && r != '\u200c':
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// PrintInvitation prints the invitation link, or the recipient if the link was emailed.
func PrintInvitation(c *Env, cl *client.Client, in api.Invitation) error {
	err := c.Print(NewDetail(in), invitationWriter(cl, in))
	if in.WaitingBranch != "" {
		c.Note("The branch %s has not joined yet, so the link leads to head office. "+
			"For a link to the branch, invite the user again after it has joined.", Sanitize(in.WaitingBranch))
	}
	if in.TrustURL != "" {
		c.Note("If the browser shows a security warning, first follow the steps at %s", in.TrustURL)
	}
	return err
}

func invitationWriter(cl *client.Client, in api.Invitation) func(io.Writer) {
	return func(w io.Writer) {
		if in.SentTo != "" {
			fmt.Fprintln(w, "sent to", in.SentTo)
			return
		}
		if in.URL == "" {
			fmt.Fprintln(w, "The node keeps trying to email the link:", in.Postponed)
			return
		}
		if strings.HasPrefix(in.URL, "/") { // the node has no URL
			fmt.Fprint(w, strings.TrimRight(cl.BaseURL, "/"))
		}
		fmt.Fprintln(w, Sanitize(in.URL))
		if in.Postponed != "" {
			fmt.Fprintf(w, "You can share this link yourself. The node keeps trying to email it: %s\n", in.Postponed)
		}
	}
}

// RecordGrid returns a table with the given fields of the records. The field "id" is the record ID.
func RecordGrid(items []api.Record, fields []string) *Grid {
	g := NewGrid(fields...)
	for i := range items {
		row := make([]any, len(fields))
		for j, f := range fields {
			if row[j] = items[i].Text(f); f == "id" {
				row[j] = items[i].ID
			}
		}
		g.Add(row...)
	}
	return g
}

// FormatCount formats n with a noun that has a regular plural: "1 record", "2 records".
func FormatCount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// FormatBytes formats a number of bytes with a binary unit, such as "1.5 MiB".
func FormatBytes(n int64) string {
	switch {
	case n < 1<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}
