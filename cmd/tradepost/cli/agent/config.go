package agent

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

func configCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "config", Short: "The settings of a node"}, configValidate(c), configShow(c), configSchema(c))
}

func configValidate(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use: "validate [FILE]", Short: "Judge settings as serve would, without starting anything",
		Long: `Judge a file of settings, with the environment and the flags laid over it, as serve
would. An error names the key, and the line, variable or flag that has set it.`,
		Example: `  tradepost config validate /etc/tradepost/tradepost.yaml`,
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
			c.Note("on this machine the node would not start: %v", err)
		}
		if configFile(c, &sf) == "" {
			c.Note("no file was named: only the environment and the flags were judged")
		}
		return cli.PrintDone(c, "valid", configFile(c, &sf))
	}
	return cmd
}

// A SettingText is a setting with where its value comes from.
type SettingText struct {
	Key    string `json:"key"`
	Value  any    `json:"value"`
	Origin string `json:"origin"` // default, FILE:LINE, $VARIABLE or --flag
}

func configShow(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var origin bool
	cmd := &cobra.Command{
		Use: "show", Short: "Show the settings that serve would run with",
		Long: `Show every setting as serve would have it with this file, environment and flags. A node
that runs is not asked. Secrets are never settings: only the names of their files are.`,
		Example: `  tradepost config show --origin --config /etc/tradepost/tradepost.yaml`,
		Args:    cli.Want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&origin, "origin", false, "say of each value which line, variable or flag has set it")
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

// tracedSettings is settings with the origin of each, also of the one that an error is about.
func tracedSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (s config.Settings, traced []SettingText, err error) {
	var lines map[string]int
	file := configFile(c, sf)
	if file != "" {
		if lines, err = config.SettingLines(file); err != nil {
			return s, nil, err
		}
	}
	s, err = settings(c, sf, flags)
	flagged := flagsOf(&s)
	for _, x := range s.List() {
		origin := "default"
		if name := flagged[x.Field].name; flags.Changed(name) {
			origin = "--" + name
		} else if _, set := c.Lookup(x.Variable); set {
			origin = "$" + x.Variable
		} else if line := lines[x.Key]; line > 0 {
			origin = fmt.Sprintf("%s:%d", file, line)
		}
		if e, ok := errors.AsType[*crm.Error](err); ok && e.Item == x.Key {
			e.Item += " (" + origin + ")"
		}
		traced = append(traced, SettingText{x.Key, x.Value(), origin})
	}
	return s, traced, err
}

// flagsOf returns name and help of the flags, by pointers to the fields of s that they set.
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
		Use: "schema", Short: "Print the JSON Schema of a file of settings, for editors and linters",
		Example: `  tradepost config schema > tradepost.schema.json`,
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
