package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// restartIfRequested re-executes the binary if the node stopped with server.ErrRestart. Otherwise it
// returns the error that the node stopped with.
func afterNode(ctx context.Context, c *cli.Env, dir string, ended error) (err error) {
	if !errors.Is(ended, server.ErrRestart) {
		return ended
	}
	if ctx.Err() == nil { // otherwise a shutdown signal arrived in the meantime
		err = fmt.Errorf("restart the process: %w", c.Restart())
	}
	if shut := server.ShutVault(dir); crm.CodeOf(shut) != crm.CodeNotFound {
		return errors.Join(err, shut)
	}
	return err
}

func serveCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var ff firstStartFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run the node in --dir until it receives SIGTERM or SIGINT.

Settings are taken from these sources, highest precedence first: flags, TRADEPOST_*
environment variables (such as TRADEPOST_LISTEN_HTTP), the --config file, and defaults.
Addresses default to those passed to init or join.`,
		Example: `  tradepost serve --dir /var/lib/tradepost
  tradepost serve --config /etc/tradepost/tradepost.yaml`,
		Args: cli.Want(),
	}
	sf.register(cmd)
	ff.register(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "check that the node would start, then exit; nodes run this check before a restart")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if *dry {
			_, err := datadir.ReadIdentity(s.Dir)
			return cmp.Or(s.CheckStart(), err)
		}
		env := nodeEnv(c, s)
		if err := firstStart(cmd.Context(), c, ff, s, env); err != nil {
			return err
		}
		env.Restartable = c.Restartable
		if err := server.Seed(cmd.Context(), s, env); err != nil {
			return err
		}
		if err := server.OpenVault(cmd.Context(), s, env); err != nil {
			return err
		}
		n, err := server.Open(s, env)
		if err != nil {
			return err
		}
		return afterNode(cmd.Context(), c, s.Dir, errors.Join(supervised(cmd.Context(), c, n), n.Close()))
	}
	return cmd
}

// nodeEnv returns the clock, logger and fatal error handler for a node that runs in this process.
func nodeEnv(c *cli.Env, s config.Settings) config.Env {
	log := logger(c, s)
	return config.Env{Now: c.Now, Version: c.Version, Logger: log, Fatal: func(err error) {
		log.Error("fatal error, exiting", "error", err)
		c.Exit(cli.ExitFailed)
	}}
}
