package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

func configCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "config", Short: "Manage node configuration"}, configValidate(c), configShow(c), configSchema(c))
}

func configValidate(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use:   "validate [FILE]",
		Short: "Validate the configuration without starting a node",
		Long: `Validate a config file as "tradepost serve" would, with environment variables and flags
applied on top of it. An error names the invalid key and the line, variable or flag that
set it.`,
		Example: `  tradepost node config validate /etc/tradepost/tradepost.yaml`,
		Args:    cli.Want("[FILE]"),
	}
	sf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			sf.config = args[0]
		}
		s, _, err := tracedSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if err := s.CheckStart(); err != nil {
			c.Note("The node would not start on this machine: %v", err)
		}
		if c.ConfigFile(sf.config) == "" {
			c.Note("No config file specified; validated only environment variables and flags.")
		}
		return cli.PrintDone(c, "valid", c.ConfigFile(sf.config))
	}
	return cmd
}

// A SettingText is a setting, its value and the origin of that value.
type SettingText struct {
	Key    string `json:"key"`
	Value  any    `json:"value"`
	Origin string `json:"origin"` // default, DIR/node.json, FILE:LINE, $VARIABLE or --flag
}

func configShow(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var origin bool
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show the effective configuration",
		Long: `Show the configuration that "tradepost serve" would use with the given config file,
environment variables and flags. The command does not contact a running node. The
configuration never contains secrets, only the paths of the files that store them.`,
		Example: `  tradepost node config show --origin --config /etc/tradepost/tradepost.yaml`,
		Args:    cli.Want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&origin, "origin", false, "show the file and line, variable or flag that set each value")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		_, settings, err := tracedSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		g := cli.Columns("key", "value")
		if origin {
			g = cli.Columns("key", "origin", "value")
		}
		g.Whole = true
		for _, x := range settings {
			if origin {
				g.Rows = append(g.Rows, []string{x.Key, cli.Visible(x.Origin), cli.Visible(settingCell(x.Value))})
			} else {
				g.Add(x.Key, settingCell(x.Value))
			}
		}
		return c.Print(cli.List(settings), g.Render)
	}
	return cmd
}

func settingCell(v any) string {
	b, err := json.Marshal(v)
	if _, text := v.(string); text || err != nil {
		return fmt.Sprint(v)
	}
	if s := string(b); s != "[]" && s != "{}" {
		return s
	}
	return ""
}

// settingsWithOrigins is like settings, but also returns the origin of each value. If a setting is
// invalid, its origin is added to the error.
func tracedSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (s config.Settings, traced []SettingText, err error) {
	var lines map[string]int
	file := c.ConfigFile(sf.config)
	if file != "" {
		if lines, err = config.SettingLines(file); err != nil {
			return s, nil, err
		}
	}
	s, err = settings(c, sf, flags)
	flagged := flagsOf(&s)
	defaults := config.Default()
	defaultList := defaults.List()
	for i, x := range s.List() {
		origin := "default"
		if name := flagged[x.Field].name; flags.Changed(name) {
			origin = "--" + name
		} else if _, set := c.Lookup(x.Variable); set {
			origin = "$" + x.Variable
		} else if line := lines[x.Key]; line > 0 {
			origin = fmt.Sprintf("%s:%d", file, line)
		} else if err == nil && !reflect.DeepEqual(x.Field, defaultList[i].Field) {
			origin = s.Path("node.json")
		}
		if e, ok := errors.AsType[*crm.Error](err); ok && e.Item == x.Key {
			e.Item += " (" + origin + ")"
		}
		traced = append(traced, SettingText{x.Key, x.Value(), origin})
	}
	return s, traced, err
}

// flagsByField maps a pointer to each field of s to the flag that sets it.
func flagsOf(s *config.Settings) map[any]settingFlag {
	out := map[any]settingFlag{}
	for _, f := range settingFlags {
		out[f.of(s)] = f
	}
	for _, f := range settingSwitches {
		out[f.of(s)] = settingFlag{name: f.name, help: f.help}
	}
	return out
}

func configSchema(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "schema",
		Short:   "Print the JSON Schema of the config file",
		Example: `  tradepost node config schema > tradepost.schema.json`,
		Args:    cli.Want(),
		RunE: func(*cobra.Command, []string) error {
			var s config.Settings
			flagged, descriptions := flagsOf(&s), map[string]string{}
			for _, x := range s.List() {
				descriptions[x.Key] = flagged[x.Field].help
			}
			if c.Form == cli.FormTable {
				c.Form = cli.FormJSON
			}
			return c.Print(config.Schema(descriptions), nil)
		},
	}
}
