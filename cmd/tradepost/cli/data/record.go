package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func recordCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{
		Use: "record", Short: "Manage and search records of any entity, with their files and duplicates",
		Long: `Manage records of any entity. Besides accounts, orders and the like, these include
saved_view, saved_report, favorite, campaign, held_email, rule and service_account. Run
"tradepost schema entity show ENTITY" to list the fields.

Instead of the ID of a record that is not deleted, you can pass its name or document number
if only one record has it.`,
		Example: `  tradepost record create saved_view name="Closing soon" entity=opportunity filter='probability >= 50'
  tradepost record update saved_view "Closing soon" sort=close_date shared=true
  tradepost record delete saved_view "Closing soon"`,
	}
	return cli.CommandGroup(group, recordList(c), recordGet(c), recordCreate(c), recordUpdate(c), recordDelete(c),
		recordRestore(c), recordListDeleted(c), recordHistory(c), recordEvents(c), recordReveal(c))
}

func recordList(c *cli.Env) *cobra.Command {
	var q client.Query
	var all, detailed bool
	cmd := &cobra.Command{
		Use: "list ENTITY", Short: "List records", Args: cli.WantArgs("ENTITY"), ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost record list account --filter 'billing_address.country == "Norway"' --sort name
  tradepost record list opportunity --fields name,stage,amount --all -o json
  tradepost record list opportunity --view "Closing soon"`,
	}
	f := cmd.Flags()
	f.StringVar(&q.View, "view", "", "saved view to use; other flags narrow or override it")
	f.StringVar(&q.Filter, "filter", "", `filter expression, such as 'stage == "Closed Won" && amount >= 1000'`)
	f.StringVar(&q.Sort, "sort", "", "fields to sort by; prefix a field with - for descending order")
	f.IntVar(&q.Limit, "limit", query.DefaultLimit, "maximum number of records to show")
	f.BoolVar(&all, "all", false, "show all records, ignoring --limit")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "any record matches")
	f.StringSliceVar(&q.Fields, "fields", nil, "fields to show")
	c.CompleteFlagFromNode(cmd, "fields", cli.CompleteFieldNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Limit < 1 {
			return cli.UsageError("--limit", "must be at least 1, got %d", q.Limit)
		}
		limit := q.Limit
		if all {
			limit, q.Limit = 0, query.MaxLimit
		}
		q.Limit = min(q.Limit, query.MaxLimit)
		if c.Format == cli.FormatTable {
			q.Expand = []string{"*"}
		}
		if q.View != "" && q.Fields == nil {
			api, err := c.Client()
			if err != nil {
				return err
			}
			v, err := findView(cmd.Context(), api, args[0], q.View)
			if err != nil {
				return err
			}
			q.Fields = strings.FieldsFunc(v.Fields, func(r rune) bool { return r == ',' || r == ' ' })
		}
		return listRecords(cmd.Context(), c, args[0], q, limit, detailed)
	}
	return cmd
}

// listRecords prints up to limit records that match q. A limit of 0 prints all of them.
func listRecords(ctx context.Context, c *cli.Env, entity string, q client.Query, limit int, detailedExit bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var items []api.Record
	for record, err := range cl.Records().List(ctx, entity, q) {
		if err != nil {
			return err
		}
		if len(items) == limit && limit > 0 {
			c.Note("showing the first %d records; raise --limit or pass --all to see more", limit)
			break
		}
		items = append(items, record)
	}
	columns := q.Fields
	if columns == nil && c.Format == cli.FormatTable {
		_, e, err := cli.FetchEntity(ctx, cl, entity)
		if err != nil {
			return err
		}
		columns = defaultColumns(e)
	}
	g := cli.RecordGrid(items, append([]string{"id"}, columns...))
	return cmp.Or(c.Print(cli.NewListing(items), g.Render), cli.NeedsReviewIf(detailedExit && len(items) > 0))
}

// defaultColumns returns the entity's title fields, followed by the other columns of its list in the web app.
func defaultColumns(e *crm.Entity) []string {
	list := crm.LayoutOf(e, catalog.DefaultLayout(e.ID)).List
	return slices.Concat(e.Title, slices.DeleteFunc(list, func(name string) bool { return slices.Contains(e.Title, name) }))
}

// recordOutput is the output of "record get".
type recordOutput struct {
	SchemaVersion int              `json:"schema_version"`
	Record        api.Record       `json:"record"`
	Reviews       []api.ReviewItem `json:"reviews"` // open review items for the record
}

func recordGet(c *cli.Env) *cobra.Command {
	var fields []string
	cmd := &cobra.Command{
		Use:               "get ENTITY ID|NAME",
		Short:             "Show a record, its version and its open review items",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record get account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
	}
	cmd.Flags().StringSliceVar(&fields, "fields", nil, "fields to show")
	c.CompleteFlagFromNode(cmd, "fields", cli.CompleteFieldNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		api, err := c.Client()
		if err != nil {
			return err
		}
		options := client.ReadOptions{Fields: fields}
		if c.Format == cli.FormatTable {
			options.Expand = []string{"*"}
		}
		id, err := cli.FindRecord(ctx, api, args[0], args[1])
		if err != nil {
			return err
		}
		record, _, err := api.Records().Get(ctx, args[0], id, options)
		if err != nil {
			return err
		}
		reviews, err := api.Reviews().Page(ctx, client.ReviewQuery{Entity: args[0], Record: record.ID})
		if err != nil {
			return err
		}
		_, e, err := cli.FetchEntity(ctx, api, args[0])
		if err != nil {
			return err
		}
		output := recordOutput{cli.SchemaVersion, record, reviews.Items}
		return c.Print(output, func(w io.Writer) { output.write(w, e) })
	}
	return cmd
}

func (output recordOutput) write(w io.Writer, e *crm.Entity) {
	g := cli.NewGrid("field", "value")
	g.NoTruncate = true
	g.Add("id", output.Record.ID)
	g.Add("version", output.Record.ETag)
	for _, f := range e.Fields {
		if _, ok := output.Record.Fields[f.Name]; ok {
			g.Add(f.Name, output.Record.Text(f.Name))
		}
	}
	for _, name := range []string{"created_at", "created_by", "updated_at", "updated_by"} {
		if s := output.Record.Text(name); s != "" {
			g.Add(name, s)
		}
	}
	g.Render(w)
	if len(output.Reviews) > 0 {
		fmt.Fprintln(w)
		reviewGrid(output.Reviews).Render(w)
	}
}

func recordCreate(c *cli.Env) *cobra.Command {
	var jsonFlag jsonFieldsFlag
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "create ENTITY [FIELD=VALUE...]",
		Short:             "Create a record",
		Args:              cli.WantArgs("ENTITY", "[FIELD=VALUE...]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldAssignments(0)),
		Example: `  tradepost record create account name="Acme" billing_address.city=Oslo tags=a,b
  tradepost record create contact last_name=Nansen account.external_id=ACME --wait committed
  echo '{"name":"Acme"}' | tradepost record create account --json -`,
	}
	jsonFlag.register(cmd)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			fields, err := parseFields(ctx, c, api, &jsonFlag, args[0], args[1:], nil)
			if err != nil {
				return client.EditResult{}, err
			}
			warn := prepareDuplicateWarning(ctx, c, api, args[0], fields)
			created, err := createRecord(ctx, api, args[0], args[1:], fields, w)
			if err == nil {
				warn(created)
				noteWinOffer(ctx, c, api, created.Item)
				warnIfIssued(ctx, c, api, created.Item)
			}
			return created, err
		})
	}
	return cmd
}

// createRecord creates a record with the fields that were parsed from args. A favorite or follow that only names its
// target is added to the caller's own list.
func createRecord(
	ctx context.Context, cl *client.Client, entity string, args []string, fields api.Fields, w client.Wait,
) (client.EditResult, error) {
	list, isBookmark := map[string]client.Bookmarks{"favorite": cl.Favorites(), "follow": cl.Follows()}[entity]
	target, hasEntity := fields[field.Entity].(crm.Value)
	ref, hasRecord := fields[field.Record].(crm.Value)
	if !isBookmark || !hasEntity || !hasRecord || len(args) > 2 {
		return cl.Records().Create(ctx, entity, fields, w)
	}
	id, err := cli.FindRecord(ctx, cl, target.Str(), ref.Str())
	if err != nil {
		return client.EditResult{}, err
	}
	return list.Add(ctx, target.Str(), id, w)
}

func recordUpdate(c *cli.Env) *cobra.Command {
	var jsonFlag jsonFieldsFlag
	var wait cli.WaitFlag
	var baseVersion string
	cmd := &cobra.Command{
		Use:               "update ENTITY ID|NAME [FIELD=VALUE...]",
		Short:             "Update fields of a record",
		Args:              cli.WantArgs("ENTITY", "ID", "[FIELD=VALUE...]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldAssignments(1)),
		Long: `Update fields of a record. FIELD= clears a field.

--base-version is the version of the record that your edit is based on, as shown by
"tradepost record get" or "tradepost record list" on any node. It is used to detect
concurrent edits, and defaults to the current version on this node.`,
		Example: `  tradepost record update account 01890f3e-7c5a-7d2b-8e4f-0123456789ab phone="+47 22 12 34 56" --base-version 1z141z3-1204`,
	}
	jsonFlag.register(cmd)
	wait.Register(cmd)
	cmd.Flags().StringVar(&baseVersion, "base-version", "", "record version that the edit is based on")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			id, err := cli.FindRecord(ctx, api, args[0], args[1])
			if err != nil {
				return client.EditResult{}, err
			}
			record, _, err := api.Records().Get(ctx, args[0], id, client.ReadOptions{})
			if err != nil {
				return client.EditResult{}, err
			}
			fields, err := parseFields(ctx, c, api, &jsonFlag, args[0], args[2:], &record)
			if err != nil {
				return client.EditResult{}, err
			}
			if baseVersion == "" {
				baseVersion = record.ETag
			}
			if isBillingDocument(record.Entity) && record.Text(field.Status) == "draft" && setsStatus(fields, "issued") {
				if err := confirmIssue(ctx, c, api, record.Entity, record.ID, fields); err != nil {
					return client.EditResult{}, err
				}
			}
			result, err := api.Records().Patch(ctx, args[0], id, baseVersion, fields, w)
			noteWinOffer(ctx, c, api, result.Item)
			return result, err
		})
	}
	return cmd
}

func recordDelete(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	var baseVersion string
	cmd := &cobra.Command{
		Use:               "delete ENTITY ID|NAME",
		Short:             "Delete a record and its child records",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record delete account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
	}
	wait.Register(cmd)
	cmd.Flags().StringVar(&baseVersion, "base-version", "", "record version that the edit is based on")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		id, err := cli.FindRecord(cmd.Context(), cl, args[0], args[1])
		if err != nil {
			return err
		}
		cli.NoteRecordDependents(cmd.Context(), c, cl, args[0], id)
		if err := c.Confirm("delete the " + args[0] + " " + args[1]); err != nil {
			return err
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			return api.Records().Delete(ctx, args[0], id, baseVersion, w)
		})
	}
	return cmd
}

func recordRestore(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "restore ENTITY ID",
		Short:             "Restore a deleted or merged record",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost record restore account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
				return api.Records().Restore(ctx, args[0], args[1], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

// A jsonFieldsFlag is the --json flag, an alternative to FIELD=VALUE arguments.
type jsonFieldsFlag struct{ file string }

func (jsonFlag *jsonFieldsFlag) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&jsonFlag.file, "json", "", "read fields from this JSON file, or - for standard input")
}

// parseFields returns the fields of an edit from args or --json. current is the record being edited, or
// nil for a new record.
func parseFields(
	ctx context.Context, c *cli.Env, cl *client.Client,
	jsonFlag *jsonFieldsFlag, entity string, args []string, current *api.Record,
) (api.Fields, error) {
	if jsonFlag.file != "" {
		if len(args) > 0 {
			return nil, cli.UsageError(args[0], "pass fields as arguments or with --json, not both")
		}
		return readJSONFields(c, jsonFlag.file)
	}
	if len(args) == 0 {
		return nil, cli.UsageError("FIELD=VALUE", "specify at least one field, such as name=Acme, or pass --json")
	}
	schema, e, err := cli.FetchEntity(ctx, cl, entity)
	if err != nil {
		return nil, err
	}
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
		if current == nil {
			return crm.Value{}, nil
		}
		return f.ParseJSON(current.Fields[f.Name])
	})
	if err != nil {
		return nil, err
	}
	out := api.Fields{}
	for f, v := range values {
		if current != nil || !v.IsNull() {
			out[f.Name] = v
		}
	}
	return out, nil
}

func readJSONFields(c *cli.Env, name string) (api.Fields, error) {
	if strings.HasPrefix(name, "{") {
		return nil, cli.UsageError("--json", "expected a file name, or - for standard input, not inline JSON")
	}
	b, err := cli.ReadInput(c, name, api.MaxBody)
	if err != nil {
		return nil, err
	}
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil || raw == nil {
		return nil, cli.UsageError("--json", "%s does not contain a JSON object: %v", name, err)
	}
	out := api.Fields{}
	for k, v := range raw {
		out[k] = v
	}
	return out, nil
}

// lookUpRecord returns the ID of the one record of the entity that the value of the field refers to.
func lookUpRecord(ctx context.Context, api *client.Client, entity, field, value string) (crm.RecordID, error) {
	rec, err := api.Records().Lookup(ctx, entity, field, value)
	if err != nil {
		return crm.RecordID{}, err
	}
	return crm.ParseRecordID(rec.ID)
}

// findView returns the saved view with the given name or ID.
func findView(ctx context.Context, cl *client.Client, entity, name string) (api.View, error) {
	views, err := cl.Views().List(ctx, entity)
	if err != nil {
		return api.View{}, err
	}
	return findSaved(views, "view for "+entity, name, func(v api.View) (id, name string) { return v.ID, v.Name })
}

// findSaved returns the first item whose ID or name is ref, ignoring the case and accents of a name.
func findSaved[T any](items []T, kind, ref string, keys func(T) (id, name string)) (none T, err error) {
	var names []string
	for _, item := range items {
		id, name := keys(item)
		if id == ref || crm.FoldText(name) == crm.FoldText(ref) {
			return item, nil
		}
		names = append(names, name)
	}
	return none, &crm.Error{Code: crm.CodeNotFound, Item: ref, Message: "no such saved " + kind + query.Suggest(ref, names)}
}
