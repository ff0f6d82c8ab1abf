package data

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func entityApply(c *cli.Env) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Apply entity and field definitions from a file", Args: cli.WantArgs("FILE"),
		Long: `Create or update entities and fields from a YAML or JSON file. Pass - to read standard
input. Anything that the file does not mention is left unchanged, and applying the same
file again has no effect. "tradepost schema entity export" writes this format.`,
		Example: `  tradepost schema entity apply machines.yaml --dry-run
  tradepost schema entity apply machines.yaml`,
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return []string{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := readSchemaSpec(c, args[0])
			if err != nil {
				return err
			}
			return changeSchema(c, cmd, spec, dryRun, nil)
		},
	}
	addDryRunFlag(cmd, &dryRun)
	return cmd
}

// readSchemaSpec reads a schema spec in YAML or JSON.
func readSchemaSpec(c *cli.Env, name string) (schemadiff.Spec, error) {
	var spec schemadiff.Spec
	b, err := cli.ReadInput(c, name, api.MaxBody)
	if err != nil {
		return spec, err
	}
	var tree map[string]any
	if err := yaml.Unmarshal(b, &tree); err != nil {
		return spec, cli.UsageError(name, "invalid YAML or JSON: %v", err)
	}
	if len(tree) != 1 || tree["entities"] == nil {
		return spec, cli.UsageError(name, "expected a single top-level key, entities, with a list; see `tradepost schema entity export` for the format")
	}
	text, err := json.Marshal(tree)
	if err != nil {
		return spec, cli.UsageError(name, "%v", err)
	}
	err = json.Unmarshal(text, &spec)
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return spec, e
	}
	if err != nil {
		return spec, cli.UsageError(name, "entities must be a list")
	}
	return spec, nil
}

func entityExport(c *cli.Env) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:               "export [ENTITY...]",
		Short:             "Export custom entities and fields as YAML",
		Args:              cli.WantArgs("[ENTITY...]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Write this cluster's schema customizations as YAML: custom entities, and additions and
changes to built-in entities. Use "tradepost schema entity apply" to apply the file to
another cluster.`,
		Example: `  tradepost schema entity export > schema.yaml`,
	}
	cmd.Flags().BoolVar(&all, "all", false, "include built-in entities and fields")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		schema, err := api.Schema().Get(cmd.Context())
		if err != nil {
			return err
		}
		builtInEntities := catalog.Entities()
		if all {
			builtInEntities = nil
		}
		spec := schemadiff.Export(schema, builtInEntities)
		if len(args) > 0 {
			if spec, err = selectEntities(schema, spec, args); err != nil {
				return err
			}
		}
		return c.Print(spec, func(w io.Writer) { writeSchemaSpec(w, spec) })
	}
	return cmd
}

// selectEntities returns a spec with only the named entities.
func selectEntities(schema *crm.Schema, spec schemadiff.Spec, names []string) (schemadiff.Spec, error) {
	out := schemadiff.Spec{Entities: []schemadiff.Entity{}}
	for _, name := range names {
		if err := checkExists(schema, name, ""); err != nil {
			return out, err
		}
		for _, e := range spec.Entities {
			if e.Name == name {
				out.Entities = append(out.Entities, e)
			}
		}
	}
	return out, nil
}

func writeSchemaSpec(w io.Writer, spec schemadiff.Spec) {
	b, err := json.Marshal(spec)
	if err == nil {
		b, err = cli.ToYAML(b)
	}
	if err != nil {
		panic("encode schema spec: " + err.Error())
	}
	fmt.Fprintf(w, "%s", b)
}
