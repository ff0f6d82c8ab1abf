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

// afterNode returns how the node of this process has ended, unless it is to restart.
func afterNode(ctx context.Context, c *cli.Env, dir string, ended error) (err error) {
	if !errors.Is(ended, server.ErrRestart) {
		return ended
	}
	if ctx.Err() == nil { // else it was told to stop meanwhile
		err = fmt.Errorf("run the program anew: %w", c.Restart())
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
		Use: "serve", Short: "Run the node of a directory until it is told to stop",
		Long: `Run the node that lives in --dir until SIGTERM or SIGINT. A flag beats a
TRADEPOST_ variable (TRADEPOST_LISTEN_HTTP and so on), which beats the file of
--config, which beats the default.`,
		Example: `  tradepost serve --config /etc/tradepost/tradepost.yaml`,
		Args:    cli.Want(),
	}
	sf.register(cmd)
	ff.register(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "only look whether the node in --dir would start; a node does so before it restarts")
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

// nodeEnv is the world of a node in this process.
func nodeEnv(c *cli.Env, s config.Settings) config.Env {
	log := logger(c, s)
	return config.Env{Now: c.Now, Version: c.Version, Logger: log, Fatal: func(err error) {
		log.Error("the node cannot go on", "error", err)
		c.Exit(cli.ExitFailed)
	}}
}
