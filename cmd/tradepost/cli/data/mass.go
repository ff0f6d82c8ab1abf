package data

import (
	"cmp"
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
and take it back later, there or elsewhere. Saved views can say which records.

The node runs the change as a job. Ctrl-C stops it, and ` + "`tradepost job resume`" + `
continues it. The exit code is 1 if a record failed.`,
	}, massVerb(c, "patch"), massVerb(c, "delete"), massVerb(c, "restore"), massList(c), massUndo(c))
}

// massVerbs are the commands that change many records, by what they do to each.
var massVerbs = map[api.MassVerb]*cobra.Command{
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

// massPreviewText is what a dry run prints.
type massPreviewText struct {
	SchemaVersion int  `json:"schema_version"`
	DryRun        bool `json:"dry_run"`
	api.MassPreview
}

func massVerb(c *cli.Env, verb api.MassVerb) *cobra.Command {
	var m api.MassUpdate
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
		cl, err := c.Client()
		if err != nil {
			return err
		}
		m.Entity, m.Verb = args[0], verb
		if err := readMass(ctx, c, cl, &m, view, args[1:]); err != nil {
			return err
		}
		preview, err := cl.PreviewMassUpdate(ctx, m)
		if err != nil {
			return err
		}
		t := massPreviewText{cli.SchemaVersion, dry, preview}
		if dry || t.Matched == 0 {
			return c.Print(t, t.write)
		}
		if err := c.Confirm(fmt.Sprintf("%s %s of %s, such as %s", strings.Fields(cmd.Use)[0], cli.Count(t.Matched, "record"), m.Entity, t.titles())); err != nil {
			return err
		}
		return runMass(ctx, c, cl, m)
	}
	return &cmd
}

// runMass starts a mass update and waits for its job. It fails if the job stops or a record fails.
func runMass(ctx context.Context, c *cli.Env, cl *client.Client, m api.MassUpdate) error {
	job, err := cl.StartMassUpdate(ctx, m)
	if err != nil {
		return err
	}
	if job, err = follow(ctx, c, cl, job); err != nil {
		return err
	}
	t := jobText{cli.SchemaVersion, job}
	if err := c.Print(t, t.writeMass); err != nil {
		return err
	}
	switch n := job.Counts; {
	case job.State == api.JobStopped:
		c.Note("%d of %d records are done; `tradepost job resume %d` continues", n.Rows(), job.Mass.Matched, job.ID)
		return cmp.Or(job.Error.Err(), error(&crm.Error{Code: crm.CodeTimeout, Op: "mass update", Message: cli.Interrupted}))
	case n.Failed > 0:
		return &crm.Error{Code: cli.CodeRows, Op: "mass update", Message: fmt.Sprintf("%d of %d records failed; `tradepost job failed %d` lists them", n.Failed, n.Rows(), job.ID)}
	}
	return nil
}

// readMass reads what is to be done, and to which records.
func readMass(ctx context.Context, c *cli.Env, cl *client.Client, m *api.MassUpdate, view string, args []string) error {
	m.Name = fmt.Sprintf("%.120s", strings.Join(args, " ")) // at most 500 bytes
	if view != "" {
		found, err := findView(ctx, cl, m.Entity, view)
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
	schema, e, err := entityOf(ctx, cl, m.Entity)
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
	m.Set, err = massFields(ctx, cl, schema, e, plain)
	return err
}

// massFields reads the fields that all records get.
func massFields(ctx context.Context, cl *client.Client, schema *crm.Schema, e *crm.Entity, args []string) (map[string]json.RawMessage, error) {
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
	if err != nil {
		return nil, err
	}
	out := map[string]json.RawMessage{}
	for f, v := range values {
		if out[f.Name], err = json.Marshal(v); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (t massPreviewText) titles() string {
	var titles []string
	for _, hit := range t.Examples {
		titles = append(titles, hit.Title)
	}
	return strings.Join(titles, ", ")
}

func (t massPreviewText) write(w io.Writer) {
	if t.Matched == 0 {
		fmt.Fprintln(w, "no record matches")
	} else {
		fmt.Fprintf(w, "%s found, such as %s\n", cli.Count(t.Matched, "record"), cli.Cell(t.titles()))
	}
	writeLeft(w, t.Left)
}

func (t massPreviewText) writeUndo(w io.Writer) {
	fmt.Fprintf(w, "%s would be put back, %s left alone\n", cli.Count(t.Matched, "record"), cli.Count(t.Kept, "value"))
	writeLeft(w, t.Left)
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
		cl, err := c.Client()
		if err != nil {
			return err
		}
		m := api.MassUpdate{Verb: api.MassUndo, ID: args[0]}
		if !dry {
			return runMass(cmd.Context(), c, cl, m)
		}
		preview, err := cl.PreviewMassUpdate(cmd.Context(), m)
		if err != nil {
			return err
		}
		t := massPreviewText{cli.SchemaVersion, dry, preview}
		return c.Print(t, t.writeUndo)
	}
	return cmd
}
