package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
)

// restartIfRequested re-executes the binary if runErr, the error that the node stopped with, is
// server.ErrRestart. Otherwise it returns runErr. If a requested restart fails or is canceled, it locks
// the data directory if that is encrypted.
func restartIfRequested(ctx context.Context, c *cli.Env, dir string, runErr error) (err error) {
	if !errors.Is(runErr, server.ErrRestart) {
		return runErr
	}
	if ctx.Err() == nil { // do not restart if a shutdown signal arrived in the meantime
		err = fmt.Errorf("restart the process: %w", c.Restart())
	}
	if lockErr := diskcrypt.Lock(dir); crm.CodeOf(lockErr) != crm.CodeNotFound {
		return errors.Join(err, lockErr)
	}
	return err
}

func serveCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var ff firstStartFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run the node in --dir until it receives SIGTERM or SIGINT. This command never creates a
cluster; "tradepost init" does.

While the cluster has no users, a master prints a setup link at each start. Open it in a
browser to create the first admin. It works once, within 24 hours.

Settings are taken from these sources, highest precedence first: flags, TRADEPOST_*
environment variables (such as TRADEPOST_LISTEN_HTTP), the --config file, and defaults.
Addresses default to those passed to init or join.`,
		Example: `  tradepost serve --dir /var/lib/tradepost
  tradepost serve --config /etc/tradepost/tradepost.yaml`,
		Args: cli.WantArgs(),
	}
	sf.register(cmd)
	ff.register(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "check that the node would start, then exit; nodes run this check before a restart")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err == nil && ff.await && !*dryRun {
			if !awaitNode(cmd.Context(), c, ff, s) {
				return nil
			}
			s, err = loadSettings(c, &sf, cmd.Flags()) // init stores addresses
		}
		if err != nil {
			return err
		}
		if *dryRun {
			_, err := datadir.ReadIdentity(s.Dir)
			return cmp.Or(s.CheckStart(), err)
		}
		env := nodeEnv(c, s)
		if err := joinIfMissing(cmd.Context(), c, ff, s, env); err != nil {
			return err
		}
		env.Restartable = c.CheckRestart
		if err := server.Seed(cmd.Context(), s, env); err != nil {
			return err
		}
		n, err := server.UnlockAndOpen(cmd.Context(), s, env)
		if err != nil {
			return err
		}
		return restartIfRequested(cmd.Context(), c, s.Dir, errors.Join(runNode(cmd.Context(), c, n), n.Close()))
	}
	return cmd
}

// runNode runs a node, and at a master prints the link for setup or sign-in.
func runNode(ctx context.Context, c *cli.Env, n *server.Node) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() {
		if link, isSetup := server.AwaitStartLink(ctx, n); isSetup {
			fmt.Fprintf(c.Stdout, "\nOpen this link to set up your company. It works once, within 24 hours:\n\n  %s\n\n", link)
		} else if link != "" {
			fmt.Fprintf(c.Stdout, "Sign in at %s\n", link)
		}
	})
	return cli.RunSupervised(ctx, c, n.Run, n.Status)
}

// nodeEnv returns the clock, logger and fatal error handler for a node that runs in this process.
func nodeEnv(c *cli.Env, s config.Settings) config.Env {
	log := newLogger(c, s)
	return config.Env{Now: c.Now, Monotonic: time.Now, Version: c.Version, Logger: log, Fatal: func(err error) {
		log.Error("fatal error, exiting", "error", err)
		c.Exit(cli.ExitFailed)
	}}
}
