package data

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func massCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use: "mass", Short: "One change to many records, and its undo",
		Long: `Change, delete or restore all records of a filter, also at a node that is cut off,
and take it back later, there or elsewhere. Saved views can say which records.`,
	}, massVerb(c, "patch"), massVerb(c, "delete"), massVerb(c, "restore"), massList(c), massUndo(c))
}

// massVerbs are the commands that change many records, by what they do to each.
var massVerbs = map[string]*cobra.Command{
	"patch": {
		Use: "update ENTITY FIELD=VALUE...", Short: "Change fields of all records of a filter; FIELD= clears", Args: cli.Want("ENTITY", "FIELD=VALUE..."),
		Long: `Change fields of all records of a filter; FIELD= clears one. FIELD+=VALUE adds to a
set such as tags, FIELD-=VALUE takes from it.

What is refused, by a rule for instance, is left as it was and listed. What somebody
else changes meanwhile is not overwritten unseen: the edits meet like any others.`,
		Example: `  tradepost mass update account --filter 'billing_address.country == "Norway"' owner.email=kari@example.com tags+=nordic
  tradepost mass update opportunity --view "Stale deals" stage="Closed Lost" --dry-run`,
	},
	"delete": {
		Use: "delete ENTITY", Short: "Delete all records of a filter, and what they own", Args: cli.Want("ENTITY"),
		Example: `  tradepost mass delete lead --filter 'status == "Dead" && updated_at < "2024-01-01"' --yes`,
	},
	"restore": {
		Use: "restore ENTITY", Short: "Bring all deleted records of a filter back", Args: cli.Want("ENTITY"),
		Example: `  tradepost mass restore contact --filter 'updated_by == "ben" && updated_at > "2026-12-01"'`,
	},
}

// MassText is what a mass update prints.
type MassText struct {
	SchemaVersion int           `json:"schema_version"`
	DryRun        bool          `json:"dry_run"`
	Matched       int           `json:"matched"`
	Examples      []string      `json:"examples"`     // titles of the first records
	ID            string        `json:"id,omitempty"` // for mass undo
	Changed       int           `json:"changed"`
	Refused       []api.Refused `json:"refused"`
}

func massVerb(c *cli.Env, verb string) *cobra.Command {
	var m client.MassUpdate
	var view string
	var dry bool
	cmd := *massVerbs[verb]
	cmd.ValidArgsFunction = c.Live(cli.EntityNames)
	f := cmd.Flags()
	f.StringVar(&m.Filter, "filter", "", "which records, such as 'stage == \"Closed Won\" && amount >= 1000'")
	f.BoolVar(&dry, "dry-run", false, "only say how many records there are, and some of them")
	if verb == "patch" {
		cmd.ValidArgsFunction = c.Live(cli.FieldArguments(0))
	}
	if verb != "restore" {
		f.StringVar(&view, "view", "", "a saved view that says which records")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		api, err := c.Client()
		if err != nil {
			return err
		}
		m.Entity, m.Verb = args[0], verb
		if err := readMass(ctx, c, api, &m, view, args[1:]); err != nil {
			return err
		}
		t, err := preview(ctx, c, api, m)
		if err != nil {
			return err
		}
		if t.DryRun = dry; dry || t.Matched == 0 {
			return c.Print(t, t.write)
		}
		if err := c.Confirm(fmt.Sprintf("%s %s of %s, such as %s", strings.Fields(cmd.Use)[0], cli.Count(t.Matched, "record"), m.Entity, strings.Join(t.Examples, ", "))); err != nil {
			return err
		}
		done, err := api.MassUpdate(ctx, m, tellMass(c, t.Matched))
		t.ID, t.Changed, t.Refused = done.ID, done.Changed, done.Refused
		if err != nil && done.ID != "" {
			c.Note("%d of %d records were changed; the same command does the rest, and tradepost mass undo %s takes them back", t.Changed, t.Matched, t.ID)
		}
		if err != nil {
			return err
		}
		return c.Print(t, t.write)
	}
	return &cmd
}

// readMass reads what is to be done, and to which records.
func readMass(ctx context.Context, c *cli.Env, api *client.Client, m *client.MassUpdate, view string, args []string) error {
	m.Name = strings.Join(args, " ")
	if m.Verb != "patch" {
		m.Name = m.Verb
	}
	if view != "" {
		found, err := findView(ctx, api, m.Entity, view)
		if err != nil {
			return err
		}
		switch {
		case m.Filter == "":
			m.Filter = found.Filter
		case found.Filter != "":
			m.Filter = "(" + m.Filter + ") && (" + found.Filter + ")"
		}
	}
	if m.Verb != "patch" {
		return nil
	}
	schema, e, err := entityOf(ctx, api, m.Entity)
	if err != nil {
		return err
	}
	var plain []string
	for _, arg := range args {
		name, text, ok := strings.Cut(arg, "=")
		f := e.Field(strings.TrimRight(name, "+-"))
		if bare := strings.TrimRight(name, "+-"); !ok || bare == name {
			plain = append(plain, arg)
			continue
		}
		if f == nil || f.Kind != crm.Choices {
			return cli.Usage(arg, "only a set, such as tags, can be added to or taken from")
		}
		if strings.Trim(text, ", ") == "" {
			return cli.Usage(arg, "this adds or takes nothing; name what")
		}
		into := &m.Add
		if strings.HasSuffix(name, "-") {
			into = &m.Remove
		}
		if *into == nil {
			*into = map[string][]string{}
		}
		(*into)[f.Name] = strings.Split(text, ",")
	}
	m.Set, err = massFields(ctx, api, schema, e, plain)
	return err
}

// massFields reads the fields that all records get.
func massFields(ctx context.Context, cl *client.Client, schema *crm.Schema, e *crm.Entity, args []string) (api.Fields, error) {
	given, err := importer.ParseAssignments(schema, e, args)
	if err != nil {
		return nil, err
	}
	err = given.EachLink(func(link, by *crm.Field, v crm.Value) (crm.RecordID, error) { return lookUp(ctx, cl, link, by, v) })
	if err != nil {
		return nil, err
	}
	values, err := given.Values(func(f *crm.Field) (crm.Value, error) {
		return crm.Value{}, cli.Usage(f.Name, "each record has an address of its own; change them one by one")
	})
	out := api.Fields{}
	for f, v := range values {
		out[f.Name] = v
	}
	return out, err
}

// maxExamples is how many records a preview names.
const maxExamples = 5

// preview says how many records a mass update finds, and which the first ones are.
func preview(ctx context.Context, c *cli.Env, cl *client.Client, m client.MassUpdate) (MassText, error) {
	t := MassText{SchemaVersion: cli.SchemaVersion, Examples: []string{}, Refused: []api.Refused{}}
	if m.Verb == "restore" {
		for d, err := range cl.Deleted(ctx, client.BinQuery{Entity: m.Entity, Filter: m.Filter, Limit: query.MaxLimit}) {
			if err != nil {
				return t, err
			}
			if d.MergedInto == "" {
				t.count(d.Title)
			}
		}
		return t, nil
	}
	_, e, err := entityOf(ctx, cl, m.Entity)
	if err != nil {
		return t, err
	}
	page, _, err := cl.Page(ctx, m.Entity, client.Query{Filter: m.Filter, Sort: "id", Limit: maxExamples, Asked: client.Asked{Fields: e.Title}})
	if err != nil {
		return t, err
	}
	for _, it := range page.Items {
		t.count(it.Title(e))
	}
	all, _, err := cl.Report(ctx, api.Summary{Entity: m.Entity, Measure: "count", Filter: m.Filter})
	if err != nil {
		return t, err
	}
	return t, json.Unmarshal(all.Totals[0], &t.Matched)
}

func (t *MassText) count(title string) {
	if t.Matched++; len(t.Examples) < maxExamples {
		t.Examples = append(t.Examples, title)
	}
}

// massStep is after how many records a mass update says how far it is.
const massStep = 5000

func tellMass(c *cli.Env, matched int) func(client.MassResult) {
	told := 0
	return func(r client.MassResult) {
		if done := r.Changed + len(r.Refused); done/massStep > told {
			told = done / massStep
			c.Note("%d of %d", done, matched)
		}
	}
}

func (t MassText) write(w io.Writer) {
	switch {
	case t.Matched == 0:
		fmt.Fprintln(w, "no record matches")
	case t.DryRun:
		fmt.Fprintf(w, "%s found, such as %s\n", cli.Count(t.Matched, "record"), cli.Cell(strings.Join(t.Examples, ", ")))
	default:
		fmt.Fprintf(w, "%d changed, %d refused\n", t.Changed, len(t.Refused))
		if t.Changed > 0 {
			fmt.Fprintf(w, "tradepost mass undo %s takes it back\n", t.ID)
		}
	}
	if len(t.Refused) > 0 {
		g := cli.Columns("refused", "id", "why")
		g.Whole = true
		for _, r := range t.Refused {
			g.Add(r.Title, r.ID, r.Message)
		}
		g.Render(w)
	}
}

func massList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Mass updates that this node knows, the last ones first", Args: cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := client.Query{Sort: "-created_at", Limit: query.DefaultLimit}
			q.Fields = []string{"created_at", "created_by", "entity", "name", "status", "changed", "refused"}
			return listRecords(cmd.Context(), c, "mass_update", q, query.DefaultLimit)
		},
	}
}

func massUndo(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "undo ID", Short: "Take a mass update back", Args: cli.Want("ID"),
		Long: `Take a mass update back, at any node that holds its records. What somebody has changed
since stays as it is, and is listed.`,
	}
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only say what would be done")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		done, err := api.UndoMassUpdate(cmd.Context(), args[0], dry)
		if err != nil {
			return err
		}
		return printUndone(c, done, dry)
	}
	return cmd
}
