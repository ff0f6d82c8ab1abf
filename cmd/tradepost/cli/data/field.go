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
	group := &cobra.Command{
		Use:   "field",
		Short: "Manage the fields of an entity",
		Long: `Manage the fields of an entity. Use "tradepost schema entity show" to list them. Fields
can be changed only on a master.`,
	}
	return cli.CommandGroup(group, fieldAdd(c), fieldEdit(c), fieldRetire(c))
}

func fieldAdd(c *cli.Env) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:               "add ENTITY FIELD",
		Short:             "Add a field to an entity",
		Args:              cli.WantArgs("ENTITY", "FIELD"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost schema field add contact birthday --kind date
  tradepost schema field add machine status --option running --option scrapped="Written off" --transition running:scrapped --default running
  tradepost schema field add machine number --auto-number-prefix MAC`,
	}
	cmd.Flags().String("kind", "", "value type: "+strings.Join(schemadiff.Kinds(), ", ")+" (default: text, or inferred from other flags)")
	cmd.Flags().String("target", "", "entity that a link field points to")
	cli.CompleteFlagChoices(cmd, "kind", schemadiff.Kinds()...)
	addFieldFlags(cmd, &dryRun)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		check := func(s *crm.Schema) error { return checkNameFree(s, args[0], args[1]) }
		return changeSchema(c, cmd, singleFieldSpec(args, membersFromFlags(cmd)), dryRun, check)
	}
	return cmd
}

func singleFieldSpec(args []string, want schemadiff.Members) schemadiff.Spec {
	return schemadiff.Spec{Entities: []schemadiff.Entity{{Name: args[0], Fields: []schemadiff.Field{{Name: args[1], Want: want}}}}}
}

func addFieldFlags(cmd *cobra.Command, dryRun *bool) {
	f := cmd.Flags()
	f.String("label", "", "display name (default: the field name)")
	f.Bool("required", false, "require a value")
	f.Bool("unique", false, "require values to be unique, compared exactly")
	f.Bool("ignore-case", false, "treat values that differ only in case as equal; accents still count")
	f.Bool("indexed", false, "index the field on disk; lists do not need this")
	f.Bool("search", false, "include the field in search")
	f.String("default", "", "default value for new records")
	f.StringArray("option", nil, "choice option, as value or value=Label (repeatable; replaces all options, in order)")
	f.StringArray("transition", nil, "allowed transition between options, as from:to (repeatable; replaces all transitions)")
	f.String("auto-number-prefix", "", "prefix for automatic numbering per site: MAC gives MAC-LISBON-000001")
	f.String("number-format", "", "format of automatic numbers, such as INV-{YYYY}-{0000}")
	f.Int("number-start", 0, "lowest counter of new automatic numbers")
	f.Uint8("scale", 0, "number of decimal places to display")
	f.Bool("money", false, "store a currency with the decimal value")
	f.Bool("percent", false, "make the decimal value a percentage from 0 to 100")
	f.Int("max", 0, "maximum text length in bytes")
	f.String("policy", "", "merge policy for concurrent edits: latest, set, counter, transition, review or strictest")
	f.Bool("immutable", false, "allow setting the field only when a record is created")
	f.Bool("allow-cycles", false, "let a link to the same entity lead back to its record, because it is not a hierarchy")
	f.Bool("read-only", false, "make the field read-only")
	f.StringArray("alias", nil, "alternative column name for imports (repeatable; replaces all aliases)")
	cli.CompleteFlagChoices(cmd, "policy", "latest", "set", "counter", "transition", "review", "strictest")
	addDryRunFlag(cmd, dryRun)
}

func fieldEdit(c *cli.Env) *cobra.Command {
	var dryRun bool
	var add, remove []string
	cmd := &cobra.Command{
		Use:               "edit ENTITY FIELD",
		Short:             "Edit a field",
		Args:              cli.WantArgs("ENTITY", "FIELD"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityThenField),
		Long: `Edit a field. Its kind cannot be changed, because existing records hold values of that
kind. If you remove an option, existing records keep it, but it can no longer be selected.`,
		Example: `  tradepost schema field edit contact birthday --label "Date of birth"
  tradepost schema field edit machine status --add-option sold --transition running:sold --transition running:scrapped
  tradepost schema field edit lead status --remove-option nurturing`,
	}
	addFieldFlags(cmd, &dryRun)
	cmd.Flags().StringArrayVar(&add, "add-option", nil, "add a choice option, as value or value=Label (repeatable)")
	cmd.Flags().StringArrayVar(&remove, "remove-option", nil, "remove a choice option and its transitions (repeatable)")
	cmd.MarkFlagsMutuallyExclusive("option", "add-option")
	cmd.MarkFlagsMutuallyExclusive("option", "remove-option")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want := membersFromFlags(cmd)
		return changeSchema(c, cmd, singleFieldSpec(args, want), dryRun, func(s *crm.Schema) error {
			if err := checkExists(s, args[0], args[1]); err != nil || add == nil && remove == nil {
				return err
			}
			return editOptions(s.Entity(args[0]).Field(args[1]), add, remove, want)
		})
	}
	return cmd
}

// editOptions takes the choice options of f, adds and removes the given ones, and stores the result in
// want. It also drops the transitions from and to removed options, unless want already sets the
// transitions.
func editOptions(f *crm.Field, add, remove []string, want schemadiff.Members) error {
	options, moves := slices.Clone(f.Options), slices.Clone(f.Moves)
	for _, value := range remove {
		n := len(options)
		if options = slices.DeleteFunc(options, func(o crm.Option) bool { return o.Value == value }); len(options) == n {
			return cli.UsageError("--remove-option", "%s has no option %q", f.Name, value)
		}
		moves = slices.DeleteFunc(moves, func(m [2]string) bool { return m[0] == value || m[1] == value })
	}
	for _, text := range add {
		options = append(options, parseOption(text))
	}
	want.Set("options", options)
	if want["moves"] == nil && len(moves) < len(f.Moves) {
		want.Set("moves", moves)
	}
	return nil
}

func parseOption(text string) crm.Option {
	value, label, ok := strings.Cut(text, "=")
	if !ok {
		label = crm.LabelOf(value)
	}
	return crm.Option{Value: value, Label: label}
}

func fieldRetire(c *cli.Env) *cobra.Command {
	var dryRun, undo bool
	cmd := &cobra.Command{
		Use:               "retire ENTITY FIELD",
		Short:             "Retire a field but keep its values",
		Args:              cli.WantArgs("ENTITY", "FIELD"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityThenField),
		Example: `  tradepost schema field retire contact birthday
  tradepost schema field retire contact birthday --undo`,
		RunE: func(cmd *cobra.Command, args []string) error {
			want := schemadiff.Members{}
			want.Set("retired", !undo)
			return changeSchema(c, cmd, singleFieldSpec(args, want), dryRun, func(s *crm.Schema) error { return checkExists(s, args[0], args[1]) })
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "reactivate a retired field with its values")
	addDryRunFlag(cmd, &dryRun)
	return cmd
}

// memberByFlag maps a flag name to the JSON member of an entity or field definition that the flag sets. It
// lists only the flags whose name differs from the member's.
var memberByFlag = map[string]string{
	"option":             "options",
	"transition":         "moves",
	"alias":              "aliases",
	"read-only":          "read_only",
	"ignore-case":        "ignore_case",
	"auto-number-prefix": "series",
	"cascade-delete":     "owned",
	"allow-cycles":       "allow_cycles",
	"number-format":      "number_format",
	"number-start":       "number_start",
}

// membersFromFlags returns the JSON members of an entity or field definition for the flags that the user
// passed.
func membersFromFlags(cmd *cobra.Command) schemadiff.Members {
	out := schemadiff.Members{}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Changed {
			return
		}
		name := f.Name
		if m := memberByFlag[name]; m != "" {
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
				options = append(options, parseOption(o))
			}
			out.Set(name, options)
			return
		case "transition":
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
			n, _ := strconv.Atoi(text) // already validated by pflag
			out.Set(name, n)
		case "string":
			out.Set(name, text)
		default:
			out.Set(name, list.GetSlice())
		}
	})
	return out
}

// checkNameFree returns an error if the entity already exists or, if field is not empty, if the entity
// already has that field.
func checkNameFree(s *crm.Schema, entity, field string) error {
	e := s.Entity(entity)
	if field != "" && e == nil {
		return checkExists(s, entity, "")
	}
	if e == nil || field != "" && e.Field(field) == nil {
		return nil
	}
	item, retired := entity, e.Retired
	if field != "" {
		item, retired = entity+"."+field, e.Field(field).Retired
	}
	if retired {
		const message = "the name belongs to a retired entity or field; " +
			"reactivate it with `retire --undo`, or choose another name"
		return &crm.Error{Code: crm.CodeExists, Item: item, Message: message}
	}
	return &crm.Error{Code: crm.CodeExists, Item: item, Message: "already exists; change it with `edit`, or choose another name"}
}

// checkExists returns an error if the entity does not exist or, if field is not empty, if the entity has
// no such field.
func checkExists(s *crm.Schema, entity, field string) error {
	e := s.Entity(entity)
	if e == nil {
		return &crm.Error{Code: crm.CodeUnknownEntity, Item: entity, Message: "no such entity" + query.Suggest(entity, s.EntityNames())}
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
