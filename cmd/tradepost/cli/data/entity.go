package data

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func entityCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{
		Use:   "entity",
		Short: "Manage built-in and custom entities",
		Long: `Manage built-in and custom entities. An entity is a type of record, such as account or
order. Entities can be changed only on a master. Changes replicate to every branch.`,
	}
	return cli.CommandGroup(group,
		entityList(c), entityShow(c), entityAdd(c), entityEdit(c), entityRetire(c), entityApply(c), entityExport(c))
}

// EntityOutput is one row of "schema entity list".
type EntityOutput struct {
	Name    string    `json:"name"`
	Label   string    `json:"label"`
	Fields  int       `json:"fields"` // number of fields that are not retired
	Scope   crm.Scope `json:"scope"`
	Parent  string    `json:"parent,omitempty"`
	Custom  bool      `json:"custom"` // created by an admin, not built in
	Retired bool      `json:"retired"`
}

func entityList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List entities", Args: cli.WantArgs(),
		Example: `  tradepost schema entity list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			schema, err := api.Schema().Get(cmd.Context())
			if err != nil {
				return err
			}
			var items []EntityOutput
			for _, e := range schema.Entities {
				if !e.System {
					items = append(items, EntityOutput{e.Name, e.Label, len(e.ActiveFields()), e.Scope, e.Parent, e.ID >= crm.FirstCustomEntity, e.Retired})
				}
			}
			slices.SortFunc(items, func(a, b EntityOutput) int { return strings.Compare(a.Name, b.Name) })
			g := cli.NewGrid("name", "label", "fields", "scope", "parent", "")
			g.RightAligned = []int{2}
			for _, e := range items {
				g.Add(e.Name, e.Label, e.Fields, string(e.Scope), e.Parent, joinLabels(optionalLabel{"custom", e.Custom}, optionalLabel{"retired", e.Retired}))
			}
			return c.Print(cli.NewListing(items), g.Render)
		}}
}

// An optionalLabel is a label that is shown only if enabled is true.
type optionalLabel struct {
	text    string
	enabled bool
}

func joinLabels(labels ...optionalLabel) string {
	var out []string
	for _, label := range labels {
		if label.enabled {
			out = append(out, label.text)
		}
	}
	return strings.Join(out, ", ")
}

func entityShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "show ENTITY",
		Short:             "Show the fields of an entity",
		Args:              cli.WantArgs("ENTITY"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example:           `  tradepost schema entity show account`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			_, e, err := cli.FetchEntity(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			g := cli.NewGrid("name", "label", "kind", "properties")
			g.NoTruncate = true
			for _, f := range e.Fields {
				g.Add(f.Name, f.Label, f.Kind, formatFieldProperties(f))
			}
			return c.Print(cli.NewDetail(schemadiff.EntitySpec(e)), g.Render)
		}}
}

// formatFieldProperties summarizes the constraints and options of a field.
func formatFieldProperties(f *crm.Field) string {
	var options []string
	for _, o := range f.Options {
		options = append(options, o.Value)
	}
	return joinLabels(
		optionalLabel{"retired", f.Retired},
		optionalLabel{"links to " + f.Target, f.Target != ""},
		optionalLabel{strings.Join(options, " | "), options != nil},
		optionalLabel{"series " + f.Series, f.Series != ""},
		optionalLabel{"percent", f.Percent},
		optionalLabel{"required", f.Required},
		optionalLabel{"unique", f.Unique},
		optionalLabel{"ignores case", f.IgnoreCase},
		optionalLabel{"default " + f.Default, f.Default != ""},
		optionalLabel{"searchable", f.Search},
		optionalLabel{"immutable", f.Immutable},
		optionalLabel{"read-only", f.ReadOnly},
		optionalLabel{"allows cycles", f.AllowCycles},
	)
}

func entityAdd(c *cli.Env) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "add ENTITY [FIELD[:KIND]...]", Short: "Add a custom entity", Args: cli.WantArgs("ENTITY", "[FIELD[:KIND]...]"),
		Long: `Add a custom entity with the given fields. The default kind is text. A link field points
to the entity of the same name, or to TARGET if written as FIELD:link:TARGET. An entity
without fields gets a name field.

The first link field is the parent, such as an account: records replicate to the same
sites as their parent. The first text field is the record's title. Use "tradepost schema
field add" to add more fields and constraints. The sales and service roles can create and
edit the records, unless they are settings; use "tradepost role set" to change that.

An entity with --scope site or --scope company holds settings. Its records have no parent
and replicate to every site. Site settings get a field named site.`,
		Example: `  tradepost schema entity add machine serial account:link installed:date
  tradepost schema entity add visit subject customer:link:account --label "Site visit" --plural "Site visits"`,
	}
	addEntityFlags(cmd, &dryRun)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e := schemadiff.Entity{Name: args[0], Want: membersFromFlags(cmd)}
		for _, spec := range args[1:] {
			name, rest, _ := strings.Cut(spec, ":")
			f := schemadiff.Field{Name: name, Want: schemadiff.Members{}}
			kind, target, hasTarget := strings.Cut(rest, ":")
			if kind != "" {
				f.Want.Set("kind", kind)
			}
			if hasTarget {
				f.Want.Set("target", target)
			}
			e.Fields = append(e.Fields, f)
		}
		check := func(s *crm.Schema) error { return checkNameFree(s, args[0], "") }
		return changeSchema(c, cmd, schemadiff.Spec{Entities: []schemadiff.Entity{e}}, dryRun, check)
	}
	return cmd
}

func addEntityFlags(cmd *cobra.Command, dryRun *bool) {
	f := cmd.Flags()
	f.String("label", "", "singular display name (default: the entity name)")
	f.String("plural", "", "plural display name")
	f.StringSlice("title", nil, "fields that make up a record's title")
	f.String("parent", "", "link field that points to the parent record; records replicate with their parent")
	f.Bool("cascade-delete", false, "delete and restore records with their parent")
	f.String("home", "", "where records are stored: root (with an account), shared (all sites) or headoffice")
	f.String("scope", "", "where records can be changed: territory (business data; the default), site (at the site that they name) or company (at head office)")
	f.String("delete", "", "how to resolve a delete that conflicts with an edit: review, edit-wins or delete-wins")
	cli.CompleteFlagChoices(cmd, "home", "root", "shared", "headoffice")
	cli.CompleteFlagChoices(cmd, "scope", "territory", "site", "company")
	cli.CompleteFlagChoices(cmd, "delete", "review", "edit-wins", "delete-wins")
	addDryRunFlag(cmd, dryRun)
}

func addDryRunFlag(cmd *cobra.Command, dryRun *bool) {
	cmd.Flags().BoolVar(dryRun, "dry-run", false, "show the changes without applying them")
}

func entityEdit(c *cli.Env) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "edit ENTITY", Short: "Edit an entity", Args: cli.WantArgs("ENTITY"), ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost schema entity edit machine --label Device --plural Devices`,
	}
	addEntityFlags(cmd, &dryRun)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e := schemadiff.Entity{Name: args[0], Want: membersFromFlags(cmd)}
		check := func(s *crm.Schema) error { return checkExists(s, args[0], "") }
		return changeSchema(c, cmd, schemadiff.Spec{Entities: []schemadiff.Entity{e}}, dryRun, check)
	}
	return cmd
}

func entityRetire(c *cli.Env) *cobra.Command {
	var dryRun, undo bool
	cmd := &cobra.Command{
		Use:               "retire ENTITY",
		Short:             "Retire an entity but keep its records",
		Args:              cli.WantArgs("ENTITY"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost schema entity retire machine
  tradepost schema entity retire machine --undo`,
		RunE: func(cmd *cobra.Command, args []string) error {
			e := schemadiff.Entity{Name: args[0], Want: schemadiff.Members{}}
			e.Want.Set("retired", !undo)
			check := func(s *crm.Schema) error { return checkExists(s, args[0], "") }
			return changeSchema(c, cmd, schemadiff.Spec{Entities: []schemadiff.Entity{e}}, dryRun, check)
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "reactivate a retired entity")
	addDryRunFlag(cmd, &dryRun)
	return cmd
}

// changeSchema runs check, if not nil, on the current schema. It then applies spec and prints the changes.
func changeSchema(c *cli.Env, cmd *cobra.Command, spec schemadiff.Spec, dryRun bool, check func(*crm.Schema) error) error {
	api, err := c.Client()
	if err != nil {
		return err
	}
	if check != nil {
		schema, err := api.Schema().Get(cmd.Context())
		if err != nil {
			return err
		}
		if err := check(schema); err != nil {
			return err
		}
	}
	return applySchemaSpec(cmd.Context(), c, api, spec, dryRun)
}

func applySchemaSpec(ctx context.Context, c *cli.Env, api *client.Client, spec schemadiff.Spec, dryRun bool) error {
	result, err := api.Schema().Apply(ctx, spec, true)
	if err != nil {
		return err
	}
	cli.NoteDependents(c, result.Dependents)
	if !dryRun {
		if len(result.Dependents) > 0 {
			if err := c.Confirm("retire something that is in use"); err != nil {
				return err
			}
		}
		if result, err = api.Schema().Apply(ctx, spec, false); err != nil {
			return err
		}
	}
	g := cli.NewGrid("action", "entity", "field", "details")
	g.NoTruncate = true
	for _, ch := range result.Changes {
		g.Add(ch.Action, ch.Entity, ch.Field, strings.Join(ch.Details, ", "))
	}
	if err := c.Print(cli.NewDetail(result), g.Render); err != nil {
		return err
	}
	switch {
	case len(result.Changes) == 0:
		c.Note("nothing to change")
	case dryRun:
		c.Note("dry run: nothing was changed; omit --dry-run to apply")
	}
	return nil
}
