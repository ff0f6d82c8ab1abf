package data

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func entityApply(c *cli.Env) *cobra.Command {
	var dry bool
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Make entities and fields what a file says", Args: cli.Want("FILE"),
		Long: `Make entities and fields what a YAML or JSON file says, - for standard input. What
the file does not name stays as it is, so applying it again changes nothing.
tradepost entity export writes such a file.`,
		Example: `  tradepost entity apply machines.yaml --dry-run
  tradepost entity apply machines.yaml`,
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return []string{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readDesign(c, args[0])
			if err != nil {
				return err
			}
			return design(c, cmd, d, dry, nil)
		},
	}
	dryFlag(cmd, &dry)
	return cmd
}

// readDesign reads a design from YAML, of which JSON is a part.
func readDesign(c *cli.Env, name string) (schemadiff.Design, error) {
	var d schemadiff.Design
	b, err := cli.Input(c, name, api.MaxBody)
	if err != nil {
		return d, err
	}
	var tree map[string]any
	if err := yaml.Unmarshal(b, &tree); err != nil {
		return d, cli.Usage(name, "not YAML or JSON: %v", err)
	}
	if len(tree) != 1 || tree["entities"] == nil {
		return d, cli.Usage(name, "want entities: and a list below it, as tradepost entity export writes it")
	}
	text, err := json.Marshal(tree)
	if err != nil {
		return d, cli.Usage(name, "%v", err)
	}
	err = json.Unmarshal(text, &d)
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return d, e
	}
	if err != nil {
		return d, cli.Usage(name, "entities: want a list")
	}
	return d, nil
}

func entityExport(c *cli.Env) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "export [ENTITY...]", Short: "Write your own entities and fields as a file for entity apply", Args: cli.Want("[ENTITY...]"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Write, as YAML, what this cluster has beside the entities that come with tradepost:
your own, and what you have added to the others or changed of them. Another cluster
gets it with tradepost entity apply.`,
		Example: `  tradepost entity export > ours.yaml`,
	}
	cmd.Flags().BoolVar(&all, "all", false, "write also what comes with tradepost")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		schema, err := api.Schema(cmd.Context())
		if err != nil {
			return err
		}
		base := catalog.Entities()
		if all {
			base = nil
		}
		d := schemadiff.Export(schema, base)
		if len(args) > 0 {
			if d, err = only(schema, d, args); err != nil {
				return err
			}
		}
		return c.Print(d, func(w io.Writer) { writeDesign(w, d) })
	}
	return cmd
}

// only keeps the entities named.
func only(schema *crm.Schema, d schemadiff.Design, names []string) (schemadiff.Design, error) {
	out := schemadiff.Design{Entities: []schemadiff.Entity{}}
	for _, name := range names {
		if err := known(schema, name, ""); err != nil {
			return out, err
		}
		for _, e := range d.Entities {
			if e.Name == name {
				out.Entities = append(out.Entities, e)
			}
		}
	}
	return out, nil
}

func writeDesign(w io.Writer, d schemadiff.Design) {
	b, err := json.Marshal(d)
	if err == nil {
		b, err = cli.ToYAML(b)
	}
	if err != nil {
		panic("a design does not encode: " + err.Error())
	}
	fmt.Fprintf(w, "%s", b)
}
