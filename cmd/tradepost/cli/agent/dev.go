package agent

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/contexts"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

func devCommand(c *cli.Env) *cobra.Command {
	var o demo.Options
	var level string
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a local demo cluster over a simulated WAN",
		Long: `Run three masters and several branches in one process, loaded with the data of a
sample company. Each node has its own data directory and HTTP port, and a simulated
WAN adds the latency between real cities. The cluster runs until you press Ctrl-C.

It prints links that sign you in to the web app as a salesperson or an admin. They
work only on this machine. Without --dir, it also adds each node as a CLI context
until it stops, and selects the first branch if no context is current.

All email goes to a built-in mail catcher, where you can read it and answer as the
customer.

It starts any nodes that tradepost apply adds. With --clients, it reports
failed requests, lost edits and read latency after each rollout.

With --story, it runs a scripted outage and exits: a branch goes offline, keeps
working, crashes and reconnects without losing an edit. The exit code is 0 only if
every check passes.`,
		Example: `  tradepost dev
  tradepost dev --sites 5 --accounts 600 --dir ./demo
  tradepost dev --story`,
		Args: cli.WantArgs(),
	}
	f := cmd.Flags()
	f.IntVar(&o.Sites, "sites", demo.DefaultSites, "number of branches")
	f.StringSliceVar(&o.Cities, "cities", nil, "cities of the branches (default: far from each other)")
	f.StringSliceVar(&o.Clients, "clients", nil, "cities in which to run simulated clients that continuously write and read")
	f.StringVar(&o.WAN, "wan", "world", "WAN latencies: world, or a CSV file of round-trip times between cities")
	f.IntVar(&o.Accounts, "accounts", demo.DefaultAccounts, "number of sample accounts; 0 loads no sample data")
	f.StringVar(&o.Dir, "dir", "", "parent directory for the nodes' data (default: a temporary directory)")
	f.BoolVar(&o.KeepTempDir, "keep", false, "keep the temporary directory on exit")
	f.BoolVar(&o.Story, "story", false, "run the scripted outage scenario and exit")
	f.IntVar(&o.HTTPPort, "http-port", 8400, "HTTP port of the first node, incremented for each further node; 0 picks free ports, as --story does")
	f.Uint64Var(&o.Seed, "seed", 1, "random seed for the sample data")
	traces := f.String("traces", "", "send a trace of every edit to this OTLP/HTTP collector, such as http://127.0.0.1:4318")
	o.Configure = func(s *config.Settings) { s.Traces = config.Traces{Endpoint: *traces, Sample: 1} }
	f.StringVar(&level, "log-level", "off", "level of the node logs on standard error: off, debug, info, warn or error")
	cli.CompleteFlagChoices(cmd, "wan", "world")
	cli.CompleteFlagChoices(cmd, "log-level", "off", "debug", "info", "warn", "error")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, err := newDevLogger(c, level)
		if err != nil {
			return err
		}
		if o.Story && !cmd.Flags().Changed("http-port") {
			o.HTTPPort = 0
		}
		if !o.Story {
			o.ProbeInterval = 15 * time.Second
		}
		if len(o.Cities) > 0 && !cmd.Flags().Changed("sites") {
			o.Sites = len(o.Cities)
		}
		if o.Sites < 1 {
			return cli.UsageError("--sites", "must be at least 1, got %d", o.Sites)
		}
		o.SignInLinks, o.Mail, o.Command = o.Accounts > 0 && !o.Story, !o.Story, c.Command
		if o.Dir == "" {
			o.ContextsFile = contexts.Path(c.LookupEnv, c.ConfigDir)
		}
		contextOverrides := []string{"TRADEPOST_ADDR", "TRADEPOST_TOKEN_FILE", "TRADEPOST_CONTEXT", "TRADEPOST_DIR"}
		o.AlwaysPassContext = slices.ContainsFunc(contextOverrides, func(variable string) bool {
			value, _ := c.LookupEnv(variable)
			return value != ""
		})
		cancelNotice := context.AfterFunc(cmd.Context(), func() { c.Note("Stopping. Press Ctrl-C again to exit immediately.") })
		defer cancelNotice()
		return demo.Run(cmd.Context(), o, config.Env{Now: c.Now, Version: c.Version, Logger: log}, c.Stdout)
	}
	return cmd
}

// newDevLogger returns the logger that all nodes share. Logging is off by default, because the demo disconnects
// and kills nodes on purpose and the resulting errors would drown its output.
func newDevLogger(c *cli.Env, level string) (*slog.Logger, error) {
	if level == "off" {
		return slog.New(slog.DiscardHandler), nil
	}
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, cli.UsageError("--log-level", "invalid level %q: use off, debug, info, warn or error", level)
	}
	return slog.New(slog.NewTextHandler(c.Stderr, &slog.HandlerOptions{Level: l})), nil
}
