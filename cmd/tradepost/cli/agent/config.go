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
	return cli.CommandGroup(&cobra.Command{Use: "config", Short: "Manage node configuration"}, configValidate(c), configShow(c), configSchema(c))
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
		Args:    cli.WantArgs("[FILE]"),
	}
	sf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			sf.config = args[0]
		}
		s, _, err := settingsWithOrigins(c, &sf, cmd.Flags())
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

// A SettingOutput is a setting, its value and the origin of that value.
type SettingOutput struct {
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
		Args:    cli.WantArgs(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&origin, "origin", false, "show the file and line, variable or flag that set each value")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		_, settings, err := settingsWithOrigins(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		g := cli.NewGrid("key", "value")
		if origin {
			g = cli.NewGrid("key", "origin", "value")
		}
		g.NoTruncate = true
		for _, setting := range settings {
			if origin {
				g.Rows = append(g.Rows, []string{setting.Key, cli.Sanitize(setting.Origin), cli.Sanitize(settingCell(setting.Value))})
			} else {
				g.Add(setting.Key, settingCell(setting.Value))
			}
		}
		return c.Print(cli.NewListing(settings), g.Render)
	}
	return cmd
}

func settingCell(v any) string {
	b, err := json.Marshal(v)
	if _, isString := v.(string); isString || err != nil {
		return fmt.Sprint(v)
	}
	if s := string(b); s != "[]" && s != "{}" {
		return s
	}
	return ""
}

// settingsWithOrigins is like loadSettings, but also returns the origin of each value. If a setting is
// invalid, its origin is added to the error.
func settingsWithOrigins(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (s config.Settings, outputs []SettingOutput, err error) {
	var lines map[string]int
	file := c.ConfigFile(sf.config)
	if file != "" {
		if lines, err = config.SettingLines(file); err != nil {
			return s, nil, err
		}
	}
	s, err = loadSettings(c, sf, flags)
	fieldFlags := flagsByField(&s)
	defaults := config.Default()
	defaultList := defaults.List()
	for i, setting := range s.List() {
		origin := "default"
		if name := fieldFlags[setting.Field].name; flags.Changed(name) {
			origin = "--" + name
		} else if _, set := c.LookupEnv(setting.EnvVar); set {
			origin = "$" + setting.EnvVar
		} else if line := lines[setting.Key]; line > 0 {
			origin = fmt.Sprintf("%s:%d", file, line)
		} else if err == nil && !reflect.DeepEqual(setting.Field, defaultList[i].Field) {
			origin = s.Path("node.json")
		}
		if e, ok := errors.AsType[*crm.Error](err); ok && e.Item == setting.Key {
			e.Item += " (" + origin + ")"
		}
		outputs = append(outputs, SettingOutput{setting.Key, setting.Value(), origin})
	}
	return s, outputs, err
}

// flagsByField maps a pointer to each field of s to the flag that sets it.
func flagsByField(s *config.Settings) map[any]stringSettingFlag {
	out := map[any]stringSettingFlag{}
	for _, f := range stringSettingFlags {
		out[f.field(s)] = f
	}
	for _, f := range boolSettingFlags {
		out[f.field(s)] = stringSettingFlag{name: f.name, help: f.help}
	}
	return out
}

func configSchema(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "schema",
		Short:   "Print the JSON Schema of the config file",
		Example: `  tradepost node config schema > tradepost.schema.json`,
		Args:    cli.WantArgs(),
		RunE: func(*cobra.Command, []string) error {
			var s config.Settings
			fieldFlags, descriptions := flagsByField(&s), map[string]string{}
			for _, setting := range s.List() {
				descriptions[setting.Key] = fieldFlags[setting.Field].help
			}
			if c.Format == cli.FormatTable {
				c.Format = cli.FormatJSON
			}
			return c.Print(config.Schema(descriptions), nil)
		},
	}
}
