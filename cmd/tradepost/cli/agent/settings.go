package agent

import (
	"log/slog"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/config"
)

// settingsFlags are the flags of the commands that create or run a node. The order of precedence is flags,
// environment, config file, defaults.
type settingsFlags struct {
	config string
	values config.Settings
}

// A stringSettingFlag is the flag for a string setting.
type stringSettingFlag struct {
	name, help string
	field      func(*config.Settings) *string
}

var stringSettingFlags = []stringSettingFlag{
	{"dir", "data directory of the node", func(s *config.Settings) *string { return &s.Dir }},
	{"http", "listen address for the web app and API", func(s *config.Settings) *string { return &s.Listen.HTTP }},
	{"url", "public URL of this server, such as https://crm.example.com", func(s *config.Settings) *string { return &s.URL }},
	{"web-cert", "TLS certificate chain file for --http; reloaded when it changes", func(s *config.Settings) *string { return &s.WebCert }},
	{"web-key", "private key file for --web-cert", func(s *config.Settings) *string { return &s.WebKey }},
	{"sync", "listen address for replication and, on a master, for joining nodes (masters and relays only)",
		func(s *config.Settings) *string { return &s.Listen.Sync }},
	{"raft", "listen address for Raft (masters only)", func(s *config.Settings) *string { return &s.Listen.Raft }},
	{"gossip", "listen address for gossip, UDP and TCP; empty disables gossip", func(s *config.Settings) *string { return &s.Listen.Gossip }},
	{"advertise-sync", "address to advertise for --sync", func(s *config.Settings) *string { return &s.Advertise.Sync }},
	{"advertise-raft", "address to advertise for --raft", func(s *config.Settings) *string { return &s.Advertise.Raft }},
	{"advertise-gossip", "address to advertise for --gossip", func(s *config.Settings) *string { return &s.Advertise.Gossip }},
	{"city", "city of the node; init also gives the first site this city and its country", func(s *config.Settings) *string { return &s.City }},
	{"country", "ISO 3166 country code of the node, for display", func(s *config.Settings) *string { return &s.Country }},
	{"log-level", "log level: debug, info, warn or error", func(s *config.Settings) *string { return &s.LogLevel }},
	{"log-format", "log format: text or json", func(s *config.Settings) *string { return &s.LogFormat }},
}

// A boolSettingFlag is the flag for a boolean setting.
type boolSettingFlag struct {
	name, help string
	field      func(*config.Settings) *bool
}

var boolSettingFlags = []boolSettingFlag{
	{"public-metrics", "serve /metrics without authentication", func(s *config.Settings) *bool { return &s.PublicMetrics }},
	{"relay", "act as a relay for other replicas on --sync (replicas only)", func(s *config.Settings) *bool { return &s.Relay }},
	{"behind-proxy", "allow plain HTTP from other machines, for use behind a TLS proxy", func(s *config.Settings) *bool { return &s.BehindProxy }},
}

func (sf *settingsFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&sf.config, "config", "", "YAML config file (default: $TRADEPOST_CONFIG)")
	defaults := config.Default()
	for _, s := range stringSettingFlags {
		f.StringVar(s.field(&sf.values), s.name, *s.field(&defaults), s.help)
	}
	for _, s := range boolSettingFlags {
		f.BoolVar(s.field(&sf.values), s.name, false, s.help)
	}
	cli.CompleteFlagChoices(cmd, "log-level", "debug", "info", "warn", "error")
	cli.CompleteFlagChoices(cmd, "log-format", "text", "json")
}

// registerConfigAndDir registers only --config and --dir, for commands that operate on an existing node.
func (sf *settingsFlags) registerConfigAndDir(cmd *cobra.Command) {
	cmd.Flags().StringVar(&sf.config, "config", "", "YAML config file (default: $TRADEPOST_CONFIG)")
	cmd.Flags().StringVar(&sf.values.Dir, "dir", config.Default().Dir, "data directory of the node")
}

// loadSettings applies the flags to [cli.Env.NodeSettings] and validates the result.
func loadSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	dir := ""
	if flags.Changed("dir") {
		dir = sf.values.Dir
	}
	s, err := c.NodeSettings(sf.config, dir)
	if err != nil {
		return s, err
	}
	for _, f := range stringSettingFlags {
		if flags.Changed(f.name) {
			*f.field(&s) = *f.field(&sf.values)
		}
	}
	for _, f := range boolSettingFlags {
		if flags.Changed(f.name) {
			*f.field(&s) = *f.field(&sf.values)
		}
	}
	return s, s.Validate()
}

// persistedFlags are the flags whose values the data directory stores; see datadir.Network.
var persistedFlags = []string{"http", "sync", "raft", "gossip", "url", "advertise-sync", "advertise-raft", "advertise-gossip"}

// persistedFlagsWithoutConfig are the flags whose stored values apply only if no config file is used.
var persistedFlagsWithoutConfig = []string{"relay", "web-cert", "web-key", "behind-proxy"}

// serveCommandLine returns the command line that starts the node in dir. It repeats the settings flags
// that the user passed, except those that the data directory stores.
func (sf *settingsFlags) serveCommandLine(c *cli.Env, dir string, flags *pflag.FlagSet) string {
	line := "tradepost serve --dir " + shellQuote(dir)
	flags.Visit(func(f *pflag.Flag) {
		switch {
		case f.Name == "dir", slices.Contains(persistedFlags, f.Name):
		case slices.Contains(persistedFlagsWithoutConfig, f.Name) && c.ConfigFile(sf.config) == "":
		case slices.ContainsFunc(boolSettingFlags, func(s boolSettingFlag) bool { return s.name == f.Name }):
			line += " --" + f.Name
		case f.Name == "config", slices.ContainsFunc(stringSettingFlags, func(s stringSettingFlag) bool { return s.name == f.Name }):
			line += " --" + f.Name + " " + shellQuote(f.Value.String())
		}
	})
	return line
}

// shellQuote quotes s if it is empty or contains characters that are special to a shell.
func shellQuote(s string) string {
	isSafe := func(r rune) bool {
		return strings.ContainsRune("-_./:@%+=,", r) || unicode.IsLetter(r) || unicode.IsDigit(r)
	}
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !isSafe(r) }) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// newLogger returns a node's logger. It writes to standard error, because standard output is reserved for
// data.
func newLogger(c *cli.Env, s config.Settings) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(s.LogLevel)); err != nil {
		panic("invalid log level " + s.LogLevel) // unreachable: Settings.Validate rejects invalid levels
	}
	options := &slog.HandlerOptions{Level: level}
	if s.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(c.Stderr, options))
	}
	return slog.New(slog.NewTextHandler(c.Stderr, options))
}
