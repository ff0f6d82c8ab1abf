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
)

func massCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use: "mass", Short: "Update, delete or restore records in bulk",
		Long: `Update, delete or restore all records that match a filter or a saved view. This also works
offline, and can be undone later on the same node or another one. If it cannot, such as
the cancellation of orders, the command says so before it asks for confirmation.

The node runs the change as a job. Press Ctrl-C to stop it, and run "tradepost job retry"
to continue. The exit code is 1 if any record fails.

To find an earlier one for "tradepost undo", run "tradepost record list mass_update".`,
	}, massVerbCommand(c, "patch"), massVerbCommand(c, "delete"), massVerbCommand(c, "restore"))
}

// massCommandTemplates holds the usage, help and argument check for each kind of mass update.
// massVerbCommand copies an entry and adds its flags and behavior.
var massCommandTemplates = map[api.MassVerb]*cobra.Command{
	"patch": {
		Use: "update ENTITY FIELD=VALUE...", Short: "Update all records that match a filter", Args: cli.WantArgs("ENTITY", "FIELD=VALUE..."),
		Long: `Update all records that match a filter. FIELD= clears a field. For a multi-value field
such as tags, FIELD+=VALUE adds a value and FIELD-=VALUE removes one.

Records whose update is rejected, for example by a rule, are left unchanged and listed.
Concurrent edits by other users are merged as usual and are never silently overwritten.`,
		Example: `  tradepost record mass update account --filter 'billing_address.country == "Norway"' owner.email=kari@example.com tags+=nordic
  tradepost record mass update opportunity --view "Stale deals" stage="Closed Lost" --dry-run`,
	},
	"delete": {
		Use: "delete ENTITY", Short: "Delete all matching records and their child records", Args: cli.WantArgs("ENTITY"),
		Example: `  tradepost record mass delete lead --filter 'status == "Dead" && updated_at < "2024-01-01"' --yes`,
	},
	"restore": {
		Use: "restore ENTITY", Short: "Restore all deleted records that match a filter", Args: cli.WantArgs("ENTITY"),
		Example: `  tradepost record mass restore contact --filter 'updated_by == "ben" && updated_at > "2026-12-01"'`,
	},
}

// massPreviewOutput is the output of a dry run.
type massPreviewOutput struct {
	SchemaVersion int  `json:"schema_version"`
	DryRun        bool `json:"dry_run"`
	api.MassPreview
}

func massVerbCommand(c *cli.Env, verb api.MassVerb) *cobra.Command {
	var m api.MassUpdate
	var view string
	var dryRun bool
	cmd := *massCommandTemplates[verb]
	cmd.ValidArgsFunction = c.CompleteFromNode(cli.CompleteEntityNames)
	f := cmd.Flags()
	f.StringVar(&m.Filter, "filter", "", `filter expression, such as 'stage == "Closed Won" && amount >= 1000'`)
	f.BoolVar(&dryRun, "dry-run", false, "show the number of matching records and some examples without changing them")
	if verb == "patch" {
		cmd.ValidArgsFunction = c.CompleteFromNode(cli.CompleteFieldAssignments(0))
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
		if err := parseMassUpdate(ctx, c, cl, &m, view, args[1:]); err != nil {
			return err
		}
		preview, err := cl.MassUpdates().Preview(ctx, m)
		if err != nil {
			return err
		}
		output := massPreviewOutput{cli.SchemaVersion, dryRun, preview}
		for _, d := range preview.Dependents {
			c.Note("the selection is used by %s", cli.DescribeDependent(d))
		}
		if n := preview.Irreversible; n > 0 {
			c.Note("the change of %s cannot be undone: %s", cli.FormatCount(n, "record"), preview.IrreversibleReason)
		}
		if dryRun || output.Matched == 0 {
			return c.Print(output, output.write)
		}
		verb, records := strings.Fields(cmd.Use)[0], cli.FormatCount(output.Matched, "record")
		action := fmt.Sprintf("%s %s of type %s, such as %s", verb, records, m.Entity, output.exampleTitles())
		if err := c.Confirm(action); err != nil {
			return err
		}
		return runMassUpdate(ctx, c, cl, m)
	}
	return &cmd
}

// runMassUpdate starts a mass update and waits for its job. It fails if the job stops or a record fails.
func runMassUpdate(ctx context.Context, c *cli.Env, cl *client.Client, m api.MassUpdate) error {
	job, err := cl.MassUpdates().Start(ctx, m)
	if err != nil {
		return err
	}
	if job, err = waitForJob(ctx, c, cl, job); err != nil {
		return err
	}
	output := jobOutput{cli.SchemaVersion, job}
	if err := c.Print(output, output.writeMassUpdate); err != nil {
		return err
	}
	switch n := job.Counts; {
	case job.State == api.JobStopped:
		c.Note("processed %d of %d records; run `tradepost job retry %d` to continue", n.Rows(), job.Mass.Matched, job.ID)
		return cmp.Or(job.Error.Err(), error(&crm.Error{Code: crm.CodeTimeout, Op: "mass update", Message: cli.InterruptedMessage}))
	case n.Failed > 0:
		message := fmt.Sprintf("%d of %d records failed; run `tradepost job failed %d` to list them",
			n.Failed, n.Rows(), job.ID)
		return &crm.Error{Code: cli.CodeRows, Op: "mass update", Message: message}
	}
	return nil
}

// parseMassUpdate fills in the name, filter and field changes of m from a saved view and the arguments.
func parseMassUpdate(ctx context.Context, c *cli.Env, cl *client.Client, m *api.MassUpdate, view string, args []string) error {
	m.Name = fmt.Sprintf("%.120s", strings.Join(args, " ")) // 120 characters always fit in the name's limit of 500 bytes
	if view != "" {
		savedView, err := findView(ctx, cl, m.Entity, view)
		if err != nil {
			return err
		}
		switch {
		case m.Filter == "":
			m.Filter = savedView.Filter
		case savedView.Filter != "":
			m.Filter = "(" + m.Filter + ") && (" + savedView.Filter + ")"
		}
	}
	if m.Verb != "patch" {
		return nil
	}
	schema, e, err := cli.FetchEntity(ctx, cl, m.Entity)
	if err != nil {
		return err
	}
	var setArgs []string
	for _, arg := range args {
		name, text, ok := strings.Cut(arg, "=")
		f := e.Field(strings.TrimRight(name, "+-"))
		if fieldName := strings.TrimRight(name, "+-"); !ok || fieldName == name {
			setArgs = append(setArgs, arg)
			continue
		}
		if f == nil || f.Kind != crm.Choices {
			return cli.UsageError(arg, "+= and -= work only on set fields, such as tags")
		}
		if strings.Trim(text, ", ") == "" {
			return cli.UsageError(arg, "specify a value to add or remove")
		}
		target := &m.Add
		if strings.HasSuffix(name, "-") {
			target = &m.Remove
		}
		if *target == nil {
			*target = map[string][]string{}
		}
		(*target)[f.Name] = strings.Split(text, ",")
	}
	m.Set, err = parseMassFields(ctx, cl, schema, e, setArgs)
	return err
}

// parseMassFields parses the FIELD=VALUE arguments that apply to every record.
func parseMassFields(ctx context.Context, cl *client.Client, schema *crm.Schema, e *crm.Entity, args []string) (map[string]json.RawMessage, error) {
	assignments, err := importer.ParseAssignments(schema, e, args)
	if err != nil {
		return nil, err
	}
	err = assignments.ResolveLinks(func(link, keyField *crm.Field, v crm.Value) (crm.RecordID, error) {
		return lookUpRecord(ctx, cl, link.Target, keyField.Name, v.String())
	})
	if err != nil {
		return nil, err
	}
	values, err := assignments.Values(func(f *crm.Field) (crm.Value, error) {
		return crm.Value{}, cli.UsageError(f.Name, "part of an address cannot be mass updated; update the records one at a time")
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

func (output massPreviewOutput) exampleTitles() string {
	var exampleTitles []string
	for _, hit := range output.Examples {
		exampleTitles = append(exampleTitles, hit.Title)
	}
	return strings.Join(exampleTitles, ", ")
}

func (output massPreviewOutput) write(w io.Writer) {
	if output.Matched == 0 {
		fmt.Fprintln(w, "no matching records")
	} else {
		fmt.Fprintf(w, "%s found, such as %s\n", cli.FormatCount(output.Matched, "record"), cli.Cell(output.exampleTitles()))
	}
	writeSkipped(w, output.Skipped)
}

func (output massPreviewOutput) writeUndo(w io.Writer) {
	fmt.Fprintf(w, "%s would be reverted, %s skipped\n", cli.FormatCount(output.Matched, "record"), cli.FormatCount(output.SkippedValues, "value"))
	if len(output.Reversals) > 0 {
		g := cli.NewGrid("entity", "title", "change", "now", "after the undo")
		for _, r := range output.Reversals {
			g.Add(r.Entity, r.Title, cmp.Or(r.Field, r.Action), r.From, r.To)
		}
		g.Render(w)
	}
	writeSkipped(w, output.Skipped)
}
