package agent

import (
	"log/slog"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// settingsFlags are the flags of the commands that create or run a node. The order of precedence is flags,
// environment, config file, defaults.
type settingsFlags struct {
	config string
	given  config.Settings
}

// A settingFlag is the flag for a string setting.
type settingFlag struct {
	name, help string
	of         func(*config.Settings) *string
}

var settingFlags = []settingFlag{
	{"dir", "data directory of the node", func(s *config.Settings) *string { return &s.Dir }},
	{"http", "listen address for the web app and API", func(s *config.Settings) *string { return &s.Listen.HTTP }},
	{"web-cert", "TLS certificate chain file for --http; reloaded when it changes", func(s *config.Settings) *string { return &s.WebCert }},
	{"web-key", "private key file for --web-cert", func(s *config.Settings) *string { return &s.WebKey }},
	{"sync", "listen address for replication and, on a master, for joining nodes (masters and relays only)", func(s *config.Settings) *string { return &s.Listen.Sync }},
	{"raft", "listen address for Raft (masters only)", func(s *config.Settings) *string { return &s.Listen.Raft }},
	{"gossip", "listen address for gossip, UDP and TCP; empty disables gossip", func(s *config.Settings) *string { return &s.Listen.Gossip }},
	{"advertise-http", "address to advertise for --http", func(s *config.Settings) *string { return &s.Advertise.HTTP }},
	{"advertise-sync", "address to advertise for --sync", func(s *config.Settings) *string { return &s.Advertise.Sync }},
	{"advertise-raft", "address to advertise for --raft", func(s *config.Settings) *string { return &s.Advertise.Raft }},
	{"advertise-gossip", "address to advertise for --gossip", func(s *config.Settings) *string { return &s.Advertise.Gossip }},
	{"city", "city of the node, for display", func(s *config.Settings) *string { return &s.City }},
	{"country", "ISO 3166 country code of the node, for display", func(s *config.Settings) *string { return &s.Country }},
	{"preset", "timing preset for Raft: region or wide (masters only)", func(s *config.Settings) *string { return &s.Preset }},
	{"raft-log", "log store for Raft: wal or bbolt (masters only)", func(s *config.Settings) *string { return &s.RaftLog }},
	{"log-level", "log level: debug, info, warn or error", func(s *config.Settings) *string { return &s.LogLevel }},
	{"log-format", "log format: text or json", func(s *config.Settings) *string { return &s.LogFormat }},
}

// A settingSwitch is the flag for a boolean setting.
type settingSwitch struct {
	name, help string
	of         func(*config.Settings) *bool
}

var settingSwitches = []settingSwitch{
	{"open-metrics", "serve /metrics without authentication", func(s *config.Settings) *bool { return &s.OpenMetrics }},
	{"relay", "act as a relay for other replicas on --sync (replicas only)", func(s *config.Settings) *bool { return &s.Relay }},
	{"web-proxy", "allow plain HTTP from other machines, for use behind a TLS proxy", func(s *config.Settings) *bool { return &s.WebProxy }},
}

func (sf *settingsFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&sf.config, "config", "", "YAML config file (default: $TRADEPOST_CONFIG)")
	defaults := config.Default()
	for _, s := range settingFlags {
		f.StringVar(s.of(&sf.given), s.name, *s.of(&defaults), s.help)
	}
	for _, s := range settingSwitches {
		f.BoolVar(s.of(&sf.given), s.name, false, s.help)
	}
	cli.Complete(cmd, "preset", "region", "wide")
	cli.Complete(cmd, "raft-log", "wal", "bbolt")
	cli.Complete(cmd, "log-level", "debug", "info", "warn", "error")
	cli.Complete(cmd, "log-format", "text", "json")
}

// registerLocation registers only --config and --dir, for commands that operate on an existing node.
func (sf *settingsFlags) registerPlace(cmd *cobra.Command) {
	cmd.Flags().StringVar(&sf.config, "config", "", "YAML config file (default: $TRADEPOST_CONFIG)")
	cmd.Flags().StringVar(&sf.given.Dir, "dir", config.Default().Dir, "data directory of the node")
}

// settings applies the flags to [cli.Env.NodeSettings] and validates the result.
func settings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	dir := ""
	if flags.Changed("dir") {
		dir = sf.given.Dir
	}
	s, err := c.NodeSettings(sf.config, dir)
	if err != nil {
		return s, err
	}
	for _, f := range settingFlags {
		if flags.Changed(f.name) {
			*f.of(&s) = *f.of(&sf.given)
		}
	}
	for _, f := range settingSwitches {
		if flags.Changed(f.name) {
			*f.of(&s) = *f.of(&sf.given)
		}
	}
	if s.RaftLog == "memory" { // Validate accepts it, for simulations
		return s, &crm.Error{Code: crm.CodeInvalid, Op: "read settings", Item: "raft_log", Message: "an in-memory log loses committed edits when the master stops; use wal or bbolt"}
	}
	return s, s.Validate()
}

// rememberedFlags are the flags whose values the data directory stores; see datadir.Network.
var rememberedFlags = []string{"http", "sync", "raft", "gossip", "advertise-http", "advertise-sync", "advertise-raft", "advertise-gossip"}

// rememberedWithoutConfig are like rememberedFlags, but only while no config file is used.
var rememberedWithoutConfig = []string{"relay", "web-cert", "web-key", "web-proxy"}

// serveCommandLine returns the command line that starts the node in dir. It repeats the given flags that
// the data directory does not store.
func (sf *settingsFlags) next(c *cli.Env, dir string, flags *pflag.FlagSet) string {
	line := "tradepost serve --dir " + shellWord(dir)
	flags.Visit(func(f *pflag.Flag) {
		switch {
		case f.Name == "dir", slices.Contains(rememberedFlags, f.Name):
		case slices.Contains(rememberedWithoutConfig, f.Name) && c.ConfigFile(sf.config) == "":
		case slices.ContainsFunc(settingSwitches, func(s settingSwitch) bool { return s.name == f.Name }):
			line += " --" + f.Name
		case f.Name == "config", slices.ContainsFunc(settingFlags, func(s settingFlag) bool { return s.name == f.Name }):
			line += " --" + f.Name + " " + shellWord(f.Value.String())
		}
	})
	return line
}

// shellQuote quotes s if it is empty or contains characters that are special to a shell.
func shellWord(s string) string {
	plain := func(r rune) bool {
		return strings.ContainsRune("-_./:@%+=,", r) || unicode.IsLetter(r) || unicode.IsDigit(r)
	}
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// logger returns a node's logger. It writes to standard error, because standard output is reserved for
// data.
func logger(c *cli.Env, s config.Settings) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(s.LogLevel)); err != nil {
		panic("invalid log level " + s.LogLevel) // Settings.Validate rejects it
	}
	options := &slog.HandlerOptions{Level: level}
	if s.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(c.Stderr, options))
	}
	return slog.New(slog.NewTextHandler(c.Stderr, options))
}
