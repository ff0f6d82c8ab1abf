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
		Use: "mass", Short: "Update, delete or restore records in bulk",
		Long: `Update, delete or restore all records that match a filter or a saved view. This also works
offline, and can be undone later on the same node or another one.

The node runs the change as a job. Press Ctrl-C to stop it, and run "tradepost job resume"
to continue. The exit code is 1 if any record fails.`,
	}, massVerb(c, "patch"), massVerb(c, "delete"), massVerb(c, "restore"), massList(c), massUndo(c))
}

// massVerbs holds the command definition for each kind of mass update.
var massVerbs = map[api.MassVerb]*cobra.Command{
	"patch": {
		Use: "update ENTITY FIELD=VALUE...", Short: "Update all records that match a filter", Args: cli.Want("ENTITY", "FIELD=VALUE..."),
		Long: `Update all records that match a filter. FIELD= clears a field. For a set field such as
tags, FIELD+=VALUE adds a value and FIELD-=VALUE removes one.

Records whose update is rejected, for example by a rule, are left unchanged and listed.
Concurrent edits by other users are merged as usual and are never silently overwritten.`,
		Example: `  tradepost record mass update account --filter 'billing_address.country == "Norway"' owner.email=kari@example.com tags+=nordic
  tradepost record mass update opportunity --view "Stale deals" stage="Closed Lost" --dry-run`,
	},
	"delete": {
		Use: "delete ENTITY", Short: "Delete all matching records and their child records", Args: cli.Want("ENTITY"),
		Example: `  tradepost record mass delete lead --filter 'status == "Dead" && updated_at < "2024-01-01"' --yes`,
	},
	"restore": {
		Use: "restore ENTITY", Short: "Restore all deleted records that match a filter", Args: cli.Want("ENTITY"),
		Example: `  tradepost record mass restore contact --filter 'updated_by == "ben" && updated_at > "2026-12-01"'`,
	},
}

// massPreviewText is the output of a dry run.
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
	f.StringVar(&m.Filter, "filter", "", `filter expression, such as 'stage == "Closed Won" && amount >= 1000'`)
	f.BoolVar(&dry, "dry-run", false, "show the number of matching records and some examples without changing them")
	if verb == "patch" {
		cmd.ValidArgsFunction = c.Live(cli.FieldArguments(0))
	}
	if verb != "restore" {
		f.StringVar(&view, "view", "", "select the records of this saved view")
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
		if err := c.Confirm(fmt.Sprintf("%s %s of type %s, such as %s", strings.Fields(cmd.Use)[0], cli.Count(t.Matched, "record"), m.Entity, t.titles())); err != nil {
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
		c.Note("processed %d of %d records; run `tradepost job resume %d` to continue", n.Rows(), job.Mass.Matched, job.ID)
		return cmp.Or(job.Error.Err(), error(&crm.Error{Code: crm.CodeTimeout, Op: "mass update", Message: cli.Interrupted}))
	case n.Failed > 0:
		return &crm.Error{Code: cli.CodeRows, Op: "mass update", Message: fmt.Sprintf("%d of %d records failed; run `tradepost job failed %d` to list them", n.Failed, n.Rows(), job.ID)}
	}
	return nil
}

// parseMassUpdate fills in the name, filter and field changes of m from a saved view and the arguments.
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
			return cli.Usage(arg, "+= and -= work only on set fields, such as tags")
		}
		if strings.Trim(text, ", ") == "" {
			return cli.Usage(arg, "specify a value to add or remove")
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

// massFields parses the FIELD=VALUE arguments that apply to every record.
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
		return crm.Value{}, cli.Usage(f.Name, "part of an address cannot be mass updated; update the records one at a time")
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
		fmt.Fprintln(w, "no matching records")
	} else {
		fmt.Fprintf(w, "%s found, such as %s\n", cli.Count(t.Matched, "record"), cli.Cell(t.titles()))
	}
	writeLeft(w, t.Left)
}

func (t massPreviewText) writeUndo(w io.Writer) {
	fmt.Fprintf(w, "%s would be reverted, %s skipped\n", cli.Count(t.Matched, "record"), cli.Count(t.Kept, "value"))
	writeLeft(w, t.Left)
}

func massList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the mass updates on this node, newest first", Args: cli.Want(),
		Example: `  tradepost record mass list`,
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
		Use: "undo ID", Short: "Revert a mass update", Args: cli.Want("ID"),
		Example: `  tradepost record mass undo 01890f3e-7c5a-7d2b-8e4f-0123456789ab --dry-run`,
		Long: `Revert a mass update. This works on any node that holds its records. Values that were
changed since are skipped and listed.`,
	}
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would be reverted without changing any records")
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
