package agent

import (
	"context"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

func devCommand(c *cli.Env) *cobra.Command {
	var o demo.Options
	var level string
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a whole cluster on this machine, over a simulated WAN",
		Long: `Run three masters and several branches in this process, each with its own data
directory and HTTP port, joined over a WAN with the round trips of real cities, and
filled with the data of a sample company. It goes on until interrupted.

It starts the nodes that tradepost apply adds. With --clients it tells after each
rollout how many requests failed, how many edits were lost, and how long reads take.

With --story it tells a story instead: a branch is cut off, goes on working,
crashes, comes back, and nothing is lost. The exit code is 0 only if every line of
the story held.`,
		Example: `  tradepost dev
  tradepost dev --sites 5 --accounts 20000 --dir ./demo
  tradepost dev --story`,
		Args: cli.Want(),
	}
	f := cmd.Flags()
	f.IntVar(&o.Sites, "sites", demo.DefaultSites, "branches")
	f.StringSliceVar(&o.Cities, "cities", nil, "cities of the branches (default: far from each other)")
	f.StringSliceVar(&o.Clients, "clients", nil, "cities from which clients keep writing and reading, wherever discovery sends them")
	f.StringVar(&o.WAN, "wan", "world", "world, or a CSV file of round trips between cities")
	f.IntVar(&o.Accounts, "accounts", demo.DefaultAccounts, "accounts of the sample company; 0: no data")
	f.StringVar(&o.Dir, "dir", "", "where the nodes' directories are made (default: a temporary directory)")
	f.BoolVar(&o.Keep, "keep", false, "leave the temporary directory there at the end")
	f.BoolVar(&o.Story, "story", false, "tell the story and exit")
	f.IntVar(&o.HTTPPort, "http-port", 8400, "HTTP port of the first node, the others count on; 0: any free ports, as with --story")
	f.Uint64Var(&o.Seed, "seed", 1, "seed of the sample data")
	traces := f.String("traces", "", "send a trace of every edit to this OTLP/HTTP collector, as http://127.0.0.1:4318")
	o.Configure = func(s *config.Settings) { s.Traces = config.Traces{Endpoint: *traces, Sample: 1} }
	f.StringVar(&level, "log-level", "off", "logs of the nodes on standard error: off, debug, info, warn or error")
	cli.Complete(cmd, "wan", "world")
	cli.Complete(cmd, "log-level", "off", "debug", "info", "warn", "error")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, err := devLog(c, level)
		if err != nil {
			return err
		}
		if o.Story && !cmd.Flags().Changed("http-port") {
			o.HTTPPort = 0
		}
		if !o.Story {
			o.ProbeEvery = 15 * time.Second
		}
		if len(o.Cities) > 0 && !cmd.Flags().Changed("sites") {
			o.Sites = len(o.Cities)
		}
		if o.Sites < 1 {
			return cli.Usage("--sites", "%d is not 1 or more", o.Sites)
		}
		stopping := context.AfterFunc(cmd.Context(), func() { c.Note("Stopping; Ctrl-C once more ends it at once") })
		defer stopping()
		return demo.Run(cmd.Context(), o, config.Env{Now: c.Now, Version: c.Version, Logger: log}, c.Stdout)
	}
	return cmd
}

// devLog returns the log of all nodes. It is off by default: when nodes are cut
// off and killed for show, what they have to say of it is not what to look at.
func devLog(c *cli.Env, level string) (*slog.Logger, error) {
	if level == "off" {
		return slog.New(slog.DiscardHandler), nil
	}
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, cli.Usage("--log-level", "%q is not off, debug, info, warn or error", level)
	}
	return slog.New(slog.NewTextHandler(c.Stderr, &slog.HandlerOptions{Level: l})), nil
}
