package agent

import (
	"cmp"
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

// settingsFlags are the flags of the commands that make or run a node. A flag
// beats the environment, which beats the file, which beats the default.
type settingsFlags struct {
	config string
	given  config.Settings
}

// A settingFlag is a flag for one text of the settings.
type settingFlag struct {
	name, help string
	of         func(*config.Settings) *string
}

var settingFlags = []settingFlag{
	{"dir", "directory of the node's data", func(s *config.Settings) *string { return &s.Dir }},
	{"http", "listen here for people and programs", func(s *config.Settings) *string { return &s.Listen.HTTP }},
	{"web-cert", "file with the certificate for --http, and those between it and the CA; read again when it changes", func(s *config.Settings) *string { return &s.WebCert }},
	{"web-key", "file with the private key of --web-cert", func(s *config.Settings) *string { return &s.WebKey }},
	{"sync", "master or relay: listen here for replicas, at a master also for joining nodes", func(s *config.Settings) *string { return &s.Listen.Sync }},
	{"raft", "master: listen here for the other masters", func(s *config.Settings) *string { return &s.Listen.Raft }},
	{"gossip", "listen here for discovery, UDP and TCP; empty: no gossip", func(s *config.Settings) *string { return &s.Listen.Gossip }},
	{"advertise-http", "address that others reach --http at", func(s *config.Settings) *string { return &s.Advertise.HTTP }},
	{"advertise-sync", "address that others reach --sync at", func(s *config.Settings) *string { return &s.Advertise.Sync }},
	{"advertise-raft", "address that others reach --raft at", func(s *config.Settings) *string { return &s.Advertise.Raft }},
	{"advertise-gossip", "address that others reach --gossip at", func(s *config.Settings) *string { return &s.Advertise.Gossip }},
	{"city", "city, shown beside the node", func(s *config.Settings) *string { return &s.City }},
	{"country", "ISO 3166 code of the country, shown beside the city", func(s *config.Settings) *string { return &s.Country }},
	{"preset", "master: Raft timing, region or wide", func(s *config.Settings) *string { return &s.Preset }},
	{"raft-log", "master: Raft log store, wal or bbolt", func(s *config.Settings) *string { return &s.RaftLog }},
	{"log-level", "debug, info, warn or error", func(s *config.Settings) *string { return &s.LogLevel }},
	{"log-format", "text or json", func(s *config.Settings) *string { return &s.LogFormat }},
}

// A settingSwitch is a flag for what is on or off.
type settingSwitch struct {
	name, help string
	of         func(*config.Settings) *bool
}

var settingSwitches = []settingSwitch{
	{"open-metrics", "serve /metrics without a token", func(s *config.Settings) *bool { return &s.OpenMetrics }},
	{"relay", "replica: serve other replicas at --sync, as a relay", func(s *config.Settings) *bool { return &s.Relay }},
	{"web-proxy", "serve --http without TLS also to other machines: a proxy in front has it", func(s *config.Settings) *bool { return &s.WebProxy }},
}

func (sf *settingsFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&sf.config, "config", "", "YAML file of settings (default: $TRADEPOST_CONFIG, or none)")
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

// registerPlace is register for a command about a node that is there.
func (sf *settingsFlags) registerPlace(cmd *cobra.Command) {
	cmd.Flags().StringVar(&sf.config, "config", "", "YAML file of settings (default: $TRADEPOST_CONFIG, or none)")
	cmd.Flags().StringVar(&sf.given.Dir, "dir", config.Default().Dir, "directory of the node's data")
}

// configFile returns the file of settings, "" if there is none.
func configFile(c *cli.Env, sf *settingsFlags) string {
	path, _ := c.Lookup("TRADEPOST_CONFIG")
	return cmp.Or(sf.config, path)
}

// settings lays file, environment and flags over the defaults.
func settings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	s := config.Default()
	if path := configFile(c, sf); path != "" {
		if err := s.LoadFile(path); err != nil {
			return s, err
		}
	}
	s.LoadEnv(c.Lookup)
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
	if s.RaftLog == "memory" { // Validate takes it, for simulations
		return s, &crm.Error{Code: crm.CodeInvalid, Op: "read settings", Item: "raft_log", Message: "a log in memory loses decided edits when the master stops: say wal or bbolt"}
	}
	return s, s.Validate()
}

// next is the command that runs the node just made, with what these flags say
// of it: they are not kept in its directory.
func (sf *settingsFlags) next(dir string, flags *pflag.FlagSet) string {
	line := "tradepost serve --dir " + shellWord(dir)
	flags.Visit(func(f *pflag.Flag) {
		switch {
		case f.Name == "dir":
		case slices.ContainsFunc(settingSwitches, func(s settingSwitch) bool { return s.name == f.Name }):
			line += " --" + f.Name
		case f.Name == "config", slices.ContainsFunc(settingFlags, func(s settingFlag) bool { return s.name == f.Name }):
			line += " --" + f.Name + " " + shellWord(f.Value.String())
		}
	})
	return line
}

// shellWord quotes s where a shell would take it apart.
func shellWord(s string) string {
	plain := func(r rune) bool {
		return strings.ContainsRune("-_./:@%+=,", r) || unicode.IsLetter(r) || unicode.IsDigit(r)
	}
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// logger returns the log of a node: standard error, as standard output is data.
func logger(c *cli.Env, s config.Settings) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(s.LogLevel)); err != nil {
		panic("log level " + s.LogLevel + " was validated") // by Settings.Validate
	}
	options := &slog.HandlerOptions{Level: level}
	if s.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(c.Stderr, options))
	}
	return slog.New(slog.NewTextHandler(c.Stderr, options))
}
