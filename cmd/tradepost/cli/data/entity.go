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
	return cli.Grouped(&cobra.Command{Use: "entity", Short: "Manage built-in and custom entities", Long: `Manage built-in and custom entities. An entity is a type of record, such as account or
order. Entities can be changed only on a master. Changes replicate to every branch.`},
		entityList(c), entityShow(c), entityAdd(c), entityEdit(c), entityRetire(c), entityApply(c), entityExport(c))
}

// EntityText is one row of "schema entity list".
type EntityText struct {
	Name    string `json:"name"`
	Label   string `json:"label"`
	Fields  int    `json:"fields"` // excludes retired fields
	Parent  string `json:"parent,omitempty"`
	Own     bool   `json:"own"` // created by an admin, not built in
	Retired bool   `json:"retired"`
}

func entityList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List entities", Args: cli.Want(),
		Example: `  tradepost schema entity list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			schema, err := api.Schema(cmd.Context())
			if err != nil {
				return err
			}
			var items []EntityText
			for _, e := range schema.Entities {
				if !e.System {
					items = append(items, EntityText{e.Name, e.Label, len(e.Shown()), e.Parent, e.ID >= crm.FirstOwnEntity, e.Retired})
				}
			}
			slices.SortFunc(items, func(a, b EntityText) int { return strings.Compare(a.Name, b.Name) })
			g := cli.Columns("name", "label", "fields", "parent", "")
			g.Right = []int{2}
			for _, e := range items {
				g.Add(e.Name, e.Label, e.Fields, e.Parent, remarks(mark{"custom", e.Own}, mark{"retired", e.Retired}))
			}
			return c.Print(cli.List(items), g.Render)
		}}
}

// A note is a label that is shown only if on is true.
type mark struct {
	word string
	on   bool
}

func remarks(marks ...mark) string {
	var out []string
	for _, m := range marks {
		if m.on {
			out = append(out, m.word)
		}
	}
	return strings.Join(out, ", ")
}

func entityShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show ENTITY", Short: "Show the fields of an entity", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost schema entity show account`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			_, e, err := entityOf(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			g := cli.Columns("name", "label", "kind", "properties")
			g.Whole = true
			for _, f := range e.Fields {
				g.Add(f.Name, f.Label, f.Kind, ruleText(f))
			}
			return c.Print(cli.One(schemadiff.Of(e)), g.Render)
		}}
}

// formatFieldProperties summarizes the constraints and options of a field.
func ruleText(f *crm.Field) string {
	var options []string
	for _, o := range f.Options {
		options = append(options, o.Value)
	}
	return remarks(mark{"retired", f.Retired}, mark{"links to " + f.Target, f.Target != ""}, mark{strings.Join(options, " | "), options != nil}, mark{"series " + f.Series, f.Series != ""},
		mark{"required", f.Required}, mark{"unique", f.Unique}, mark{"default " + f.Default, f.Default != ""}, mark{"searchable", f.Search},
		mark{"immutable", f.Immut}, mark{"read-only", f.ReadOnly})
}

func entityAdd(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "add ENTITY [FIELD[:KIND]...]", Short: "Add a custom entity", Args: cli.Want("ENTITY", "[FIELD[:KIND]...]"),
		Long: `Add a custom entity with the given fields. The default kind is text. A link field points
to the entity of the same name, or to TARGET if written as FIELD:link:TARGET. An entity
without fields gets a name field.

The first link field is the parent, such as an account: records replicate to the same
sites as their parent. The first text field is the record's title. Use "tradepost schema
field add" to add more fields and constraints.`,
		Example: `  tradepost schema entity add machine serial account:link installed:date
  tradepost schema entity add visit subject customer:link:account --label "Site visit" --plural "Site visits"`,
	}
	entityFlags(cmd, &dry)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e := schemadiff.Entity{Name: args[0], Want: given(cmd)}
		for _, spec := range args[1:] {
			name, rest, _ := strings.Cut(spec, ":")
			f := schemadiff.Field{Name: name, Want: schemadiff.Members{}}
			kind, target, linked := strings.Cut(rest, ":")
			if kind != "" {
				f.Want.Set("kind", kind)
			}
			if linked {
				f.Want.Set("target", target)
			}
			e.Fields = append(e.Fields, f)
		}
		return design(c, cmd, schemadiff.Design{Entities: []schemadiff.Entity{e}}, dry, func(s *crm.Schema) error { return unused(s, args[0], "") })
	}
	return cmd
}

func entityFlags(cmd *cobra.Command, dry *bool) {
	f := cmd.Flags()
	f.String("label", "", "singular display name (default: the entity name)")
	f.String("plural", "", "plural display name")
	f.StringSlice("title", nil, "fields that make up a record's title")
	f.String("parent", "", "link field that points to the parent record; records replicate with their parent")
	f.Bool("owned", false, "delete and restore records with their parent")
	f.String("home", "", "where records are stored: root (with an account), shared (all sites) or headoffice")
	f.String("delete", "", "how to resolve a delete that conflicts with an edit: review, edit-wins or delete-wins")
	cli.Complete(cmd, "home", "root", "shared", "headoffice")
	cli.Complete(cmd, "delete", "review", "edit-wins", "delete-wins")
	dryFlag(cmd, dry)
}

func dryFlag(cmd *cobra.Command, dry *bool) {
	cmd.Flags().BoolVar(dry, "dry-run", false, "show the changes without applying them")
}

func entityEdit(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "edit ENTITY", Short: "Edit an entity", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost schema entity edit machine --label Device --plural Devices`,
	}
	entityFlags(cmd, &dry)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return design(c, cmd, schemadiff.Design{Entities: []schemadiff.Entity{{Name: args[0], Want: given(cmd)}}}, dry, func(s *crm.Schema) error { return known(s, args[0], "") })
	}
	return cmd
}

func entityRetire(c *cli.Env) *cobra.Command {
	var dry, undo bool
	cmd := &cobra.Command{
		Use: "retire ENTITY", Short: "Retire an entity but keep its records", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost schema entity retire machine
  tradepost schema entity retire machine --undo`,
		RunE: func(cmd *cobra.Command, args []string) error {
			e := schemadiff.Entity{Name: args[0], Want: schemadiff.Members{}}
			e.Want.Set("retired", !undo)
			return design(c, cmd, schemadiff.Design{Entities: []schemadiff.Entity{e}}, dry, func(s *crm.Schema) error { return known(s, args[0], "") })
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "reactivate a retired entity")
	dryFlag(cmd, &dry)
	return cmd
}

// changeSchema runs check, if not nil, on the current schema. It then applies d and prints the changes.
func design(c *cli.Env, cmd *cobra.Command, d schemadiff.Design, dry bool, check func(*crm.Schema) error) error {
	api, err := c.Client()
	if err != nil {
		return err
	}
	if check != nil {
		schema, err := api.Schema(cmd.Context())
		if err != nil {
			return err
		}
		if err := check(schema); err != nil {
			return err
		}
	}
	return makeTrue(cmd.Context(), c, api, d, dry)
}

func makeTrue(ctx context.Context, c *cli.Env, api *client.Client, d schemadiff.Design, dry bool) error {
	got, err := api.Design(ctx, d, dry)
	if err != nil {
		return err
	}
	g := cli.Columns("action", "entity", "field", "details")
	g.Whole = true
	for _, ch := range got.Changes {
		g.Add(ch.Action, ch.Entity, ch.Field, strings.Join(ch.What, ", "))
	}
	if err := c.Print(cli.One(got), g.Render); err != nil {
		return err
	}
	switch {
	case len(got.Changes) == 0:
		c.Note("nothing to change")
	case dry:
		c.Note("dry run: nothing was changed; omit --dry-run to apply")
	}
	return nil
}
