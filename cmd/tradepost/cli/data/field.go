package data

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func fieldCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "field", Short: "The fields of an entity", Long: `The fields of an entity; tradepost entity show lists them. Only a master changes them.`},
		fieldAdd(c), fieldEdit(c), fieldRetire(c))
}

func fieldAdd(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "add ENTITY FIELD", Short: "Add a field to an entity", Args: cli.Want("ENTITY", "FIELD"), ValidArgsFunction: c.Live(cli.EntityNames),
		Example: `  tradepost field add contact birthday --kind date
  tradepost field add machine status --option running --option scrapped="Thrown away" --move running:scrapped --default running
  tradepost field add machine number --series MAC`,
	}
	cmd.Flags().String("kind", "", "kind of its values: "+strings.Join(schemadiff.Kinds(), ", ")+" (default text, or what follows from other flags)")
	cmd.Flags().String("target", "", "entity that a link leads to")
	cli.Complete(cmd, "kind", schemadiff.Kinds()...)
	fieldFlags(cmd, &dry)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return design(c, cmd, oneField(args, given(cmd)), dry, func(s *crm.Schema) error { return unused(s, args[0], args[1]) })
	}
	return cmd
}

func oneField(args []string, want schemadiff.Members) schemadiff.Design {
	return schemadiff.Design{Entities: []schemadiff.Entity{{Name: args[0], Fields: []schemadiff.Field{{Name: args[1], Want: want}}}}}
}

func fieldFlags(cmd *cobra.Command, dry *bool) {
	f := cmd.Flags()
	f.String("label", "", "what people call it (default: its name)")
	f.Bool("required", false, "demand a value")
	f.Bool("unique", false, "take each value once")
	f.Bool("indexed", false, "make filters and sorting by it fast")
	f.Bool("search", false, "have the search box find records by it")
	f.String("default", "", "value of a new record that names none")
	f.StringArray("option", nil, "an option of a choice, as value or value=Label; all of them, in order")
	f.StringArray("move", nil, "an allowed move between options, as from:to; all of them")
	f.String("series", "", "number new records in this series of each site: MAC makes MAC-LISBON-000001")
	f.Uint8("scale", 0, "digits after the point that a decimal shows")
	f.Bool("money", false, "let a decimal carry a currency")
	f.Int("max", 0, "longest text in bytes")
	f.String("policy", "", "when two people change it at once: latest, set, counter, transition or review")
	f.Bool("immutable", false, "let only the creation of a record set it")
	f.Bool("read-only", false, "let nobody set it")
	f.StringArray("alias", nil, "another header by which an import knows it; all of them")
	cli.Complete(cmd, "policy", "latest", "set", "counter", "transition", "review")
	dryFlag(cmd, dry)
}

func fieldEdit(c *cli.Env) *cobra.Command {
	var dry bool
	var add, remove []string
	cmd := &cobra.Command{
		Use: "edit ENTITY FIELD", Short: "Change a field", Args: cli.Want("ENTITY", "FIELD"), ValidArgsFunction: c.Live(cli.EntityFields),
		Long: `Change a field. Its kind stays: its records hold such values. Of an option that is
removed the records that have it keep it, and nobody can choose it any more.`,
		Example: `  tradepost field edit contact birthday --label "Date of birth"
  tradepost field edit machine status --add-option sold --move running:sold --move running:scrapped
  tradepost field edit lead status --remove-option nurturing`,
	}
	fieldFlags(cmd, &dry)
	cmd.Flags().StringArrayVar(&add, "add-option", nil, "add an option to those there are, as value or value=Label")
	cmd.Flags().StringArrayVar(&remove, "remove-option", nil, "remove an option, and the moves from and to it")
	cmd.MarkFlagsMutuallyExclusive("option", "add-option")
	cmd.MarkFlagsMutuallyExclusive("option", "remove-option")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want := given(cmd)
		return design(c, cmd, oneField(args, want), dry, func(s *crm.Schema) error {
			if err := known(s, args[0], args[1]); err != nil || add == nil && remove == nil {
				return err
			}
			return reoption(s.Entity(args[0]).Field(args[1]), add, remove, want)
		})
	}
	return cmd
}

// reoption lays down the options of f with some more and some less.
func reoption(f *crm.Field, add, remove []string, want schemadiff.Members) error {
	options, moves := slices.Clone(f.Options), slices.Clone(f.Moves)
	for _, value := range remove {
		n := len(options)
		if options = slices.DeleteFunc(options, func(o crm.Option) bool { return o.Value == value }); len(options) == n {
			return cli.Usage("--remove-option", "%s has no option %q", f.Name, value)
		}
		moves = slices.DeleteFunc(moves, func(m [2]string) bool { return m[0] == value || m[1] == value })
	}
	for _, text := range add {
		options = append(options, optionOf(text))
	}
	want.Set("options", options)
	if want["moves"] == nil && len(moves) < len(f.Moves) {
		want.Set("moves", moves)
	}
	return nil
}

func optionOf(text string) crm.Option {
	value, label, ok := strings.Cut(text, "=")
	if !ok {
		label = crm.LabelOf(value)
	}
	return crm.Option{Value: value, Label: label}
}

func fieldRetire(c *cli.Env) *cobra.Command {
	var dry, undo bool
	cmd := &cobra.Command{
		Use: "retire ENTITY FIELD", Short: "Take a field out of use; its values are kept", Args: cli.Want("ENTITY", "FIELD"), ValidArgsFunction: c.Live(cli.EntityFields),
		RunE: func(cmd *cobra.Command, args []string) error {
			want := schemadiff.Members{}
			want.Set("retired", !undo)
			return design(c, cmd, oneField(args, want), dry, func(s *crm.Schema) error { return known(s, args[0], args[1]) })
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "bring it back, with its values")
	dryFlag(cmd, &dry)
	return cmd
}

// memberOf are the flags whose member of a definition has another name.
var memberOf = map[string]string{"option": "options", "move": "moves", "alias": "aliases", "read-only": "read_only"}

// given returns the members of a definition that flags of the command set.
func given(cmd *cobra.Command) schemadiff.Members {
	out := schemadiff.Members{}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Changed {
			return
		}
		name := f.Name
		if m := memberOf[name]; m != "" {
			name = m
		}
		text := f.Value.String()
		list, _ := f.Value.(pflag.SliceValue)
		switch f.Name {
		case "dry-run", "add-option", "remove-option":
			return
		case "option":
			options := []crm.Option{}
			for _, o := range list.GetSlice() {
				options = append(options, optionOf(o))
			}
			out.Set(name, options)
			return
		case "move":
			moves := [][]string{}
			for _, m := range list.GetSlice() {
				moves = append(moves, strings.SplitN(m, ":", 2))
			}
			out.Set(name, moves)
			return
		}
		switch f.Value.Type() {
		case "bool":
			out.Set(name, text == "true")
		case "int", "uint8":
			n, _ := strconv.Atoi(text) // pflag has read it
			out.Set(name, n)
		case "string":
			out.Set(name, text)
		default:
			out.Set(name, list.GetSlice())
		}
	})
	return out
}

// unused refuses to add what is there.
func unused(s *crm.Schema, entity, field string) error {
	e := s.Entity(entity)
	if field != "" && e == nil {
		return known(s, entity, "")
	}
	if e == nil || field != "" && e.Field(field) == nil {
		return nil
	}
	item, retired := entity, e.Retired
	if field != "" {
		item, retired = entity+"."+field, e.Field(field).Retired
	}
	if retired {
		return &crm.Error{Code: crm.CodeExists, Item: item, Message: "the name is that of one that is retired; bring it back with retire --undo, or choose another name"}
	}
	return &crm.Error{Code: crm.CodeExists, Item: item, Message: "it is there already; change it with edit, or choose another name"}
}

// known demands that an entity, and unless it is empty a field of it, is there.
func known(s *crm.Schema, entity, field string) error {
	e := s.Entity(entity)
	if e == nil {
		return &crm.Error{Code: crm.CodeUnknownEntity, Item: entity, Message: "no such entity" + query.Suggest(entity, s.Names())}
	}
	if field != "" && e.Field(field) == nil {
		return &crm.Error{Code: crm.CodeUnknownField, Item: field, Message: entity + " has no such field" + query.Suggest(field, fieldNames(e))}
	}
	return nil
}

func fieldNames(e *crm.Entity) []string {
	names := []string{"id"}
	for _, f := range e.Fields {
		names = append(names, f.Name)
	}
	return names
}
