package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
)

func (c *cli) configCommand() *cobra.Command {
	return grouped(&cobra.Command{Use: "config", Short: "The settings of a node"}, c.configValidate(), c.configShow(), c.configSchema())
}

func (c *cli) configValidate() *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use: "validate [FILE]", Short: "Judge settings as serve would, without starting anything",
		Long: `Judge a file of settings, with the environment and the flags laid over it, as serve
would. An error names the key, and the line, variable or flag that has set it.`,
		Example: `  tradepost config validate /etc/tradepost/tradepost.yaml`,
		Args:    want("[FILE]"),
	}
	sf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			sf.config = args[0]
		}
		s, _, err := c.tracedSettings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		if err := s.CheckStart(); err != nil {
			c.note("on this machine the node would not start: %v", err)
		}
		if c.configFile(&sf) == "" {
			c.note("no file was named: only the environment and the flags were judged")
		}
		return c.printDone("valid", c.configFile(&sf))
	}
	return cmd
}

// A settingText is a setting with where its value comes from.
type settingText struct {
	Key    string `json:"key"`
	Value  any    `json:"value"`
	Origin string `json:"origin"` // default, FILE:LINE, $VARIABLE or --flag
}

func (c *cli) configShow() *cobra.Command {
	var sf settingsFlags
	var origin bool
	cmd := &cobra.Command{
		Use: "show", Short: "Show the settings that serve would run with",
		Long: `Show every setting as serve would have it with this file, environment and flags. A node
that runs is not asked. Secrets are never settings: only the names of their files are.`,
		Example: `  tradepost config show --origin --config /etc/tradepost/tradepost.yaml`,
		Args:    want(),
	}
	sf.register(cmd)
	cmd.Flags().BoolVar(&origin, "origin", false, "say of each value which line, variable or flag has set it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		_, settings, err := c.tracedSettings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		g := columns("key", "value")
		if origin {
			g = columns("key", "origin", "value")
		}
		g.whole = true
		for _, x := range settings {
			if origin {
				g.rows = append(g.rows, []string{x.Key, visible(x.Origin), visible(settingCell(x.Value))})
			} else {
				g.add(x.Key, settingCell(x.Value))
			}
		}
		return c.print(list(settings), g.render)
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
func (c *cli) tracedSettings(sf *settingsFlags, flags *pflag.FlagSet) (s server.Settings, traced []settingText, err error) {
	var lines map[string]int
	file := c.configFile(sf)
	if file != "" {
		if lines, err = server.SettingLines(file); err != nil {
			return s, nil, err
		}
	}
	s, err = c.settings(sf, flags)
	flagged := flagsOf(&s)
	for _, x := range s.List() {
		origin := "default"
		if name := flagged[x.Field].name; flags.Changed(name) {
			origin = "--" + name
		} else if _, set := c.lookup(x.Variable); set {
			origin = "$" + x.Variable
		} else if line := lines[x.Key]; line > 0 {
			origin = fmt.Sprintf("%s:%d", file, line)
		}
		if e, ok := errors.AsType[*crm.Error](err); ok && e.Item == x.Key {
			e.Item += " (" + origin + ")"
		}
		traced = append(traced, settingText{x.Key, x.Value(), origin})
	}
	return s, traced, err
}

// flagsOf returns name and help of the flags, by pointers to the fields of s that they set.
func flagsOf(s *server.Settings) map[any]settingFlag {
	out := map[any]settingFlag{}
	for _, f := range settingFlags {
		out[f.of(s)] = f
	}
	for _, f := range settingSwitches {
		out[f.of(s)] = settingFlag{name: f.name, help: f.help}
	}
	return out
}

func (c *cli) configSchema() *cobra.Command {
	return &cobra.Command{
		Use: "schema", Short: "Print the JSON Schema of a file of settings, for editors and linters",
		Example: `  tradepost config schema > tradepost.schema.json`,
		Args:    want(),
		RunE: func(*cobra.Command, []string) error {
			var s server.Settings
			flagged, descriptions := flagsOf(&s), map[string]string{}
			for _, x := range s.List() {
				descriptions[x.Key] = flagged[x.Field].help
			}
			if c.form == formTable {
				c.form = formJSON
			}
			return c.print(server.SettingsSchema(descriptions), nil)
		},
	}
}
