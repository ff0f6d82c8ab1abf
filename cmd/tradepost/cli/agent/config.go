package agent

import (
	"cmp"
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
	return cli.CommandGroup(&cobra.Command{Use: "config", Short: "Manage node configuration"}, configShow(c), configSchema(c))
}

// A SettingOutput is a setting, its value and the origin of that value.
type SettingOutput struct {
	Key    string `json:"key"`
	Value  any    `json:"value"`
	Origin string `json:"origin"` // default, FILE:LINE or $VARIABLE
}

func configShow(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var origin bool
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show the effective configuration",
		Long: `Show the configuration that "tradepost serve" would use with the current files and
environment variables. The command does not contact a running node. The
output contains no secrets.`,
		Example: `  tradepost node config show --origin`,
		Args:    cli.WantArgs(),
	}
	sf.registerConfigAndDir(cmd)
	cmd.Flags().BoolVar(&origin, "origin", false, "show the file and line or the variable that set each value")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if addr := c.RemoteAddr(); addr != "" && sf.config+sf.values.Dir+c.LocalNodeVariable() == "" {
			return cli.UsageError(addr, "this command reads only local files; run it on that node's machine, or pass --dir or --config")
		} else if addr != "" {
			c.Note("These are the settings on this machine, not those of %s.", addr)
		}
		settings, err := settingsWithOrigins(c, &sf, cmd.Flags())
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

// settingsWithOrigins returns the result of loadSettings, with the origin of each value.
func settingsWithOrigins(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (outputs []SettingOutput, err error) {
	s, err := loadSettings(c, sf, flags)
	if err == nil && len(s.SourceFiles()) == 0 {
		c.Note("Found no %s, so these are the defaults. For the settings of the service, use sudo.", s.Path(config.FileName))
	}
	origins := originsOf(c, s, flags)
	for _, setting := range s.List() {
		outputs = append(outputs, SettingOutput{setting.Key, setting.Value(), cmp.Or(origins[setting.Key], "default")})
	}
	return outputs, err
}

// originsOf returns the flag, the variable, or the file and line that sets each key of s.
func originsOf(c *cli.Env, s config.Settings, flags *pflag.FlagSet) map[string]string {
	origins := map[string]string{}
	for _, file := range s.SourceFiles() {
		lines, _ := config.SettingLines(file) // loading the file reports the error
		for key, line := range lines {
			origins[key] = fmt.Sprintf("%s:%d", file, line)
		}
	}
	fieldFlags := flagsByField(&s)
	for _, setting := range s.List() {
		if name := fieldFlags[setting.Field].name; flags.Changed(name) {
			origins[setting.Key] = "--" + name
		} else if _, set := c.LookupEnv(setting.EnvVar); set {
			origins[setting.Key] = "$" + setting.EnvVar
		}
	}
	return origins
}

// withOrigin adds the origin of a setting to an error about it.
func withOrigin(c *cli.Env, s config.Settings, flags *pflag.FlagSet, err error) error {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		if origin := originsOf(c, s, flags)[e.Item]; origin != "" {
			e.Item += " (" + origin + ")"
		}
	}
	return err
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
