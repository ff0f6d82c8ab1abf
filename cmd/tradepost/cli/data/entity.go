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
	return cli.Grouped(&cobra.Command{Use: "entity", Short: "The kinds of records", Long: `The kinds of records: those that come with tradepost, and your own. Only a master
changes them; every branch has the change as soon as it hears of it.`},
		entityList(c), entityShow(c), entityAdd(c), entityEdit(c), entityRetire(c), entityApply(c), entityExport(c))
}

// EntityText is a line of entity list.
type EntityText struct {
	Name    string `json:"name"`
	Label   string `json:"label"`
	Fields  int    `json:"fields"` // without retired ones
	Parent  string `json:"parent,omitempty"`
	Own     bool   `json:"own"` // made by an admin of this cluster
	Retired bool   `json:"retired"`
}

func entityList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the entities that people work with", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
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
		g := cli.Columns("name", "label", "fields", "belongs to", "")
		g.Right = []int{2}
		for _, e := range items {
			g.Add(e.Name, e.Label, e.Fields, e.Parent, remarks(mark{"own", e.Own}, mark{"retired", e.Retired}))
		}
		return c.Print(cli.List(items), g.Render)
	}}
}

// A mark is a word that is said if it holds.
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
	return &cobra.Command{Use: "show ENTITY", Short: "Show the fields of an entity", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames), RunE: func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		_, e, err := entityOf(cmd.Context(), api, args[0])
		if err != nil {
			return err
		}
		g := cli.Columns("name", "label", "kind", "rules")
		g.Whole = true
		for _, f := range e.Fields {
			g.Add(f.Name, f.Label, f.Kind, ruleText(f))
		}
		return c.Print(cli.One(schemadiff.Of(e)), g.Render)
	}}
}

// ruleText says what a field asks of its values.
func ruleText(f *crm.Field) string {
	var options []string
	for _, o := range f.Options {
		options = append(options, o.Value)
	}
	return remarks(mark{"retired", f.Retired}, mark{"to " + f.Target, f.Target != ""}, mark{strings.Join(options, " | "), options != nil}, mark{"numbered " + f.Series, f.Series != ""},
		mark{"required", f.Required}, mark{"unique", f.Unique}, mark{"default " + f.Default, f.Default != ""}, mark{"searched", f.Search},
		mark{"set once", f.Immut}, mark{"read only", f.ReadOnly})
}

func entityAdd(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "add ENTITY [FIELD[:KIND]...]", Short: "Add an entity", Args: cli.Want("ENTITY", "[FIELD[:KIND]...]"),
		Long: `Add an entity, with fields of the kinds named: text by default. A link leads to the
entity of its own name, or to that behind another colon. Without fields the entity has
a name. Its records belong to what its first link leads to, such as an account, and
travel with that; a record is called by its first text. More fields, and what a field
demands, come with tradepost field add.`,
		Example: `  tradepost entity add machine serial account:link installed:date
  tradepost entity add visit subject customer:link:account --label "Site visit" --plural "Site visits"`,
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
	f.String("label", "", "what people call one record (default: its name)")
	f.String("plural", "", "what people call several")
	f.StringSlice("title", nil, "fields that name a record to people")
	f.String("parent", "", "link field that leads to what a record belongs to and travels with")
	f.Bool("owned", false, "delete and restore records with their parent")
	f.String("home", "", "where records live: root (with an account), shared (everywhere) or headoffice")
	f.String("delete", "", "deletion against a concurrent edit: review, edit-wins or delete-wins")
	cli.Complete(cmd, "home", "root", "shared", "headoffice")
	cli.Complete(cmd, "delete", "review", "edit-wins", "delete-wins")
	dryFlag(cmd, dry)
}

func dryFlag(cmd *cobra.Command, dry *bool) {
	cmd.Flags().BoolVar(dry, "dry-run", false, "only say what would change")
}

func entityEdit(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "edit ENTITY", Short: "Change an entity", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost entity edit machine --label Device --plural Devices`,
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
		Use: "retire ENTITY", Short: "Take an entity out of use; its records are kept", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			e := schemadiff.Entity{Name: args[0], Want: schemadiff.Members{}}
			e.Want.Set("retired", !undo)
			return design(c, cmd, schemadiff.Design{Entities: []schemadiff.Entity{e}}, dry, func(s *crm.Schema) error { return known(s, args[0], "") })
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "bring it back")
	dryFlag(cmd, &dry)
	return cmd
}

// design has a design made true, if the live schema passes the check, and prints what
// changed.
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
	g := cli.Columns("action", "entity", "field", "what")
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
		c.Note("nothing was changed yet: leave out --dry-run to do it")
	}
	return nil
}
