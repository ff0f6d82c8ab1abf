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

func recordCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "record", Short: "Manage records of any entity"}, recordList(c), recordGet(c), recordCreate(c), recordUpdate(c),
		recordDelete(c), recordRestore(c), recordDeleted(c), recordHistory(c), recordReveal(c))
}

// fetchEntity returns the node's current schema and the named entity in it.
func entityOf(ctx context.Context, api *client.Client, name string) (*crm.Schema, *crm.Entity, error) {
	schema, err := api.Schema(ctx)
	if err != nil {
		return nil, nil, err
	}
	if e := schema.Entity(name); e != nil {
		return schema, e, nil
	}
	return nil, nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "no such entity" + query.Suggest(name, schema.Names())}
}

func recordList(c *cli.Env) *cobra.Command {
	var q client.Query
	var all bool
	cmd := &cobra.Command{
		Use: "list ENTITY", Short: "List records", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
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
	f.StringSliceVar(&q.Fields, "fields", nil, "fields to show")
	c.CompleteFlag(cmd, "fields", cli.FieldList)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if q.Limit < 1 {
			return cli.Usage("--limit", "must be at least 1, got %d", q.Limit)
		}
		limit := q.Limit
		if all {
			limit, q.Limit = 0, query.MaxLimit
		}
		q.Limit = min(q.Limit, query.MaxLimit)
		if c.Form == cli.FormTable {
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
		return listRecords(cmd.Context(), c, args[0], q, limit)
	}
	return cmd
}

// listRecords prints up to limit records that match q. A limit of 0 prints all of them.
func listRecords(ctx context.Context, c *cli.Env, entity string, q client.Query, limit int) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var items []api.Item
	for it, err := range cl.List(ctx, entity, q) {
		if err != nil {
			return err
		}
		if len(items) == limit && limit > 0 {
			c.Note("showing the first %d records; raise --limit or pass --all to see more", limit)
			break
		}
		items = append(items, it)
	}
	fields := q.Fields
	if fields == nil && c.Form == cli.FormTable {
		_, e, err := entityOf(ctx, cl, entity)
		if err != nil {
			return err
		}
		fields = shownFields(e, items)
	}
	return c.Print(cli.List(items), cli.ItemGrid(items, append([]string{"id"}, fields...)).Render)
}

// maxDefaultColumns limits the number of field columns when --fields is not set.
const maxColumnsShown = 6

// defaultColumns returns the entity's title fields, followed by the first fields that have a value in any
// of the items.
func shownFields(e *crm.Entity, items []api.Item) []string {
	var out []string
	seen := map[string]bool{"external_id": true, "description": true, "definition": true}
	add := func(name string) {
		if !seen[name] && len(out) < maxColumnsShown {
			seen[name] = true
			out = append(out, name)
		}
	}
	for _, name := range e.Title {
		add(name)
	}
	for _, f := range e.Shown() {
		for i := range items {
			if items[i].Text(f.Name) != "" {
				add(f.Name)
				break
			}
		}
	}
	return out
}

// recordText is the output of "record get".
type recordText struct {
	SchemaVersion int             `json:"schema_version"`
	Record        api.Item        `json:"record"`
	Attention     []api.Attention `json:"attention"` // open review items for the record
}

func recordGet(c *cli.Env) *cobra.Command {
	var fields []string
	cmd := &cobra.Command{
		Use: "get ENTITY ID", Short: "Show a record, its version and its open review items", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost record get account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
	}
	cmd.Flags().StringSliceVar(&fields, "fields", nil, "fields to show")
	c.CompleteFlag(cmd, "fields", cli.FieldList)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		api, err := c.Client()
		if err != nil {
			return err
		}
		asked := client.Asked{Fields: fields}
		if c.Form == cli.FormTable {
			asked.Expand = []string{"*"}
		}
		it, _, err := api.Get(ctx, args[0], args[1], asked)
		if err != nil {
			return err
		}
		open, err := api.Attention(ctx, client.Watch{Record: it.ID})
		if err != nil {
			return err
		}
		_, e, err := entityOf(ctx, api, args[0])
		if err != nil {
			return err
		}
		t := recordText{cli.SchemaVersion, it, open.Items}
		return c.Print(t, func(w io.Writer) { t.write(w, e) })
	}
	return cmd
}

func (t recordText) write(w io.Writer, e *crm.Entity) {
	g := cli.Columns("field", "value")
	g.Add("id", t.Record.ID)
	g.Add("version", t.Record.Token)
	for _, f := range e.Fields {
		if _, ok := t.Record.Fields[f.Name]; ok {
			g.Add(f.Name, t.Record.Text(f.Name))
		}
	}
	for _, name := range []string{"created_at", "created_by", "updated_at", "updated_by"} {
		if s := t.Record.Text(name); s != "" {
			g.Add(name, s)
		}
	}
	g.Render(w)
	if len(t.Attention) > 0 {
		fmt.Fprintln(w)
		attentionGrid(t.Attention).Render(w)
	}
}

func recordCreate(c *cli.Env) *cobra.Command {
	var in fieldsFlag
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "create ENTITY [FIELD=VALUE...]", Short: "Create a record", Args: cli.Want("ENTITY", "[FIELD=VALUE...]"), ValidArgsFunction: c.Live(cli.FieldArguments(0)),
		Example: `  tradepost record create account name="Acme" billing_address.city=Oslo tags=a,b
  tradepost record create contact last_name=Nansen account.external_id=ACME --wait decided
  echo '{"name":"Acme"}' | tradepost record create account --json -`,
	}
	in.register(cmd)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			fields, err := fields(ctx, c, api, &in, args[0], args[1:], nil)
			if err != nil {
				return client.Edited{}, err
			}
			warn := warnOfDuplicates(ctx, c, api, args[0], fields)
			made, err := api.Create(ctx, args[0], fields, w)
			if err == nil {
				warn(made)
			}
			return made, err
		})
	}
	return cmd
}

func recordUpdate(c *cli.Env) *cobra.Command {
	var in fieldsFlag
	var wait cli.WaitFlag
	var seen string
	cmd := &cobra.Command{
		Use: "update ENTITY ID [FIELD=VALUE...]", Short: "Update fields of a record", Args: cli.Want("ENTITY", "ID", "[FIELD=VALUE...]"), ValidArgsFunction: c.Live(cli.FieldArguments(1)),
		Long: `Update fields of a record. FIELD= clears a field.

--base-version is the version of the record that your edit is based on, as shown by
"tradepost record get" or "tradepost record list" on any node. It is used to detect
concurrent edits, and defaults to the current version on this node.`,
		Example: `  tradepost record update account 01890f3e-7c5a-7d2b-8e4f-0123456789ab phone="+47 22 12 34 56" --base-version 1z141z3-1204`,
	}
	in.register(cmd)
	wait.Register(cmd)
	cmd.Flags().StringVar(&seen, "base-version", "", "record version that the edit is based on")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			it, _, err := api.Get(ctx, args[0], args[1], client.Asked{})
			if err != nil {
				return client.Edited{}, err
			}
			fields, err := fields(ctx, c, api, &in, args[0], args[2:], &it)
			if err != nil {
				return client.Edited{}, err
			}
			if seen == "" {
				seen = it.Token
			}
			return api.Patch(ctx, args[0], args[1], seen, fields, w)
		})
	}
	return cmd
}

func recordDelete(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	var seen string
	cmd := &cobra.Command{
		Use: "delete ENTITY ID", Short: "Delete a record and its child records", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost record delete account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
	}
	wait.Register(cmd)
	cmd.Flags().StringVar(&seen, "base-version", "", "record version that the edit is based on")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := c.Confirm("delete the " + args[0] + " " + args[1]); err != nil {
			return err
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			return api.Delete(ctx, args[0], args[1], seen, w)
		})
	}
	return cmd
}

func recordRestore(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "restore ENTITY ID", Short: "Restore a deleted record", Args: cli.Want("ENTITY", "ID"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost record restore account 01890f3e-7c5a-7d2b-8e4f-0123456789ab`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
				return api.Restore(ctx, args[0], args[1], w)
			})
		},
	}
	wait.Register(cmd)
	return cmd
}

// A fieldsFlag is the --json flag, an alternative to FIELD=VALUE arguments.
type fieldsFlag struct{ file string }

func (in *fieldsFlag) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&in.file, "json", "", "read fields from this JSON file, or - for standard input")
}

// fields returns the fields of an edit from args or --json. current is the record being edited, or
// nil for a new record.
func fields(ctx context.Context, c *cli.Env, cl *client.Client, in *fieldsFlag, entity string, args []string, have *api.Item) (api.Fields, error) {
	if in.file != "" {
		if len(args) > 0 {
			return nil, cli.Usage(args[0], "pass fields as arguments or with --json, not both")
		}
		return fieldsOfJSON(c, in.file)
	}
	if len(args) == 0 {
		return nil, cli.Usage("FIELD=VALUE", "specify at least one field, such as name=Acme, or pass --json")
	}
	schema, e, err := entityOf(ctx, cl, entity)
	if err != nil {
		return nil, err
	}
	given, err := importer.ParseAssignments(schema, e, args)
	if err != nil {
		return nil, err
	}
	err = given.EachLink(func(link, by *crm.Field, v crm.Value) (crm.RecordID, error) { return lookUp(ctx, cl, link, by, v) })
	if err != nil {
		return nil, err
	}
	values, err := given.Values(func(f *crm.Field) (crm.Value, error) {
		if have == nil {
			return crm.Value{}, nil
		}
		return f.ParseJSON(have.Fields[f.Name])
	})
	if err != nil {
		return nil, err
	}
	out := api.Fields{}
	for f, v := range values {
		if have != nil || !v.IsNull() {
			out[f.Name] = v
		}
	}
	return out, nil
}

func fieldsOfJSON(c *cli.Env, name string) (api.Fields, error) {
	if strings.HasPrefix(name, "{") {
		return nil, cli.Usage("--json", "expected a file name, or - for standard input, not inline JSON")
	}
	b, err := cli.Input(c, name, api.MaxBody)
	if err != nil {
		return nil, err
	}
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil || raw == nil {
		return nil, cli.Usage("--json", "%s does not contain a JSON object: %v", name, err)
	}
	out := api.Fields{}
	for k, v := range raw {
		out[k] = v
	}
	return out, nil
}

// lookUp returns the ID of the only record of the link's target entity whose field by equals v.
func lookUp(ctx context.Context, api *client.Client, link, by *crm.Field, v crm.Value) (crm.RecordID, error) {
	page, _, err := api.Page(ctx, link.Target, client.Query{Filter: by.Name + " == " + query.Literal(v), Limit: 2})
	switch {
	case err != nil:
		return crm.RecordID{}, err
	case len(page.Items) == 0:
		return crm.RecordID{}, &crm.Error{Code: crm.CodeNotFound, Item: link.Name, Message: fmt.Sprintf("this node has no %s with %s %q", link.Target, by.Name, v)}
	case len(page.Items) > 1:
		return crm.RecordID{}, &crm.Error{Code: crm.CodeInvalid, Item: link.Name, Message: fmt.Sprintf("more than one %s has %s %q; use the ID instead", link.Target, by.Name, v)}
	}
	return crm.ParseRecordID(page.Items[0].ID)
}
