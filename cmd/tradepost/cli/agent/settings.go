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
	"github.com/tradepost-crm/tradepost/server/systemd"
)

// settingsFlags are the flags of the commands that create or run a node. The order of precedence is flags,
// environment, config file, defaults.
type settingsFlags struct {
	config string
	values config.Settings

	complete func(config.Settings) (config.Settings, error) // if set, it is applied before the validation
}

// A stringSettingFlag is the flag for a string setting.
type stringSettingFlag struct {
	name, help string
	field      func(*config.Settings) *string
}

var stringSettingFlags = []stringSettingFlag{
	{"dir", "data directory (default: ./tradepost-data, or /var/lib/tradepost if only that exists)",
		func(s *config.Settings) *string { return &s.Dir }},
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
	{"backup-target", "directory or s3:// URL for a master's backups, or directory for a branch's second copy",
		func(s *config.Settings) *string { return &s.Backup.Target }},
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

// addressFlags say where a master is reached. A command that moves a master to another machine needs them.
var addressFlags = []string{"url", "http", "sync", "raft", "advertise-sync", "advertise-raft", "behind-proxy"}

// register registers all flags except the named ones.
func (sf *settingsFlags) register(cmd *cobra.Command, except ...string) {
	sf.registerIf(cmd, func(name string) bool { return !slices.Contains(except, name) })
}

// registerConfigAndDir registers --config, --dir and the named flags, for commands that operate on an existing node.
func (sf *settingsFlags) registerConfigAndDir(cmd *cobra.Command, others ...string) {
	sf.registerIf(cmd, func(name string) bool { return name == "dir" || slices.Contains(others, name) })
}

func (sf *settingsFlags) registerIf(cmd *cobra.Command, wanted func(name string) bool) {
	cmd.Flags().StringVar(&sf.config, "config", "", "YAML file that overrides tradepost.yaml in --dir (default: $TRADEPOST_CONFIG)")
	sf.registerSettings(cmd, wanted)
}

// registerSettings registers the flags of the wanted settings, without --config.
func (sf *settingsFlags) registerSettings(cmd *cobra.Command, wanted func(name string) bool) {
	f := cmd.Flags()
	defaults := config.Default()
	defaults.Dir = "" // it depends on the machine
	for _, s := range stringSettingFlags {
		if wanted(s.name) {
			f.StringVar(s.field(&sf.values), s.name, *s.field(&defaults), s.help)
		}
	}
	for _, s := range boolSettingFlags {
		if wanted(s.name) {
			f.BoolVar(s.field(&sf.values), s.name, false, s.help)
		}
	}
	for key, values := range config.AllowedValues {
		if name := strings.ReplaceAll(key, "_", "-"); f.Lookup(name) != nil {
			cli.CompleteFlagChoices(cmd, name, values...)
		}
	}
}

// loadSettings applies the flags to [cli.Env.NodeSettings] and validates the result.
func loadSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	s, err := c.NodeSettings(sf.config, sf.values.Dir)
	if err != nil {
		return s, err
	}
	return sf.apply(c, s, flags)
}

// loadLastGoodSettings is loadSettings for [cli.Env.LastGoodSettings].
func loadLastGoodSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	s, err := c.LastGoodSettings(sf.config, sf.values.Dir)
	if err != nil {
		return s, err
	}
	return sf.apply(c, s, flags)
}

// loadUsableSettings is loadSettings, but replaces invalid settings with the last good ones, and warns.
func loadUsableSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	s, err := loadSettings(c, sf, flags)
	if last, lastErr := loadLastGoodSettings(c, sf, flags); err != nil && lastErr == nil {
		c.Note("Warning: using the last good settings: %v", err)
		return last, nil
	}
	return s, err
}

func (sf *settingsFlags) apply(c *cli.Env, s config.Settings, flags *pflag.FlagSet) (_ config.Settings, err error) {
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
	if sf.complete != nil {
		if s, err = sf.complete(s); err != nil {
			return s, err
		}
	}
	return s, withOrigin(c, s, flags, s.Validate())
}

// loadStartableSettings is loadSettings with the checks of [config.Settings.CheckStart].
func loadStartableSettings(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (config.Settings, error) {
	s, err := loadSettings(c, sf, flags)
	if err != nil {
		return s, err
	}
	return s, withOrigin(c, s, flags, s.CheckStart())
}

// serveArgs returns the arguments that run a node whose settings are saved.
func serveArgs(s config.Settings) []string {
	args := []string{"serve", "--dir", s.Dir}
	if s.ExtraFile != "" {
		args = append(args, "--config", s.ExtraFile)
	}
	return args
}

// startCommandLine returns the command line that starts a node whose settings are saved.
func startCommandLine(c *cli.Env, s config.Settings) string {
	if isServiceDir(c, s.Dir) && s.ExtraFile == "" && systemd.Installed() {
		return "sudo systemctl enable --now tradepost"
	}
	line := "tradepost"
	for _, arg := range serveArgs(s) {
		line += " " + shellQuote(arg)
	}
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
func newLogger(c *cli.Env, s config.Settings) *slog.Logger { return newLoggerAt(c, s, s.Level()) }

func newLoggerAt(c *cli.Env, s config.Settings, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if s.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(c.Stderr, options))
	}
	return slog.New(slog.NewTextHandler(c.Stderr, options))
}
