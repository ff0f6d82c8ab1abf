package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
	"github.com/tradepost-crm/tradepost/server/reload"
)

// restartOrLock re-executes the binary if runErr, the error that the node stopped with, is server.ErrRestart.
// Otherwise it returns runErr. It locks an encrypted data directory, which a failed restart or reload leaves unlocked.
func restartOrLock(ctx context.Context, c *cli.Env, dir string, runErr error) (err error) {
	switch {
	case runErr == nil:
		return nil
	case !errors.Is(runErr, server.ErrRestart):
		err = runErr
	case ctx.Err() == nil: // do not restart if a shutdown signal arrived in the meantime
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

Settings come from these sources, highest precedence first: flags, TRADEPOST_* environment
variables (such as TRADEPOST_URL), the --config file, and tradepost.yaml in --dir, which init
and join write. SIGHUP reloads them. If a file is invalid, at a reload or a start, the node
uses the files that it last ran with, and reports the problem config_invalid.`,
		Example: `  tradepost serve --dir /var/lib/tradepost`,
		Args:    cli.WantArgs(),
	}
	sf.register(cmd)
	ff.register(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "check that the node would start, then exit; nodes run this check before a restart")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		cfg, err := reloadConfig(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		if *dryRun {
			if cfg.Rejected != nil {
				return cfg.Rejected
			}
			_, err := datadir.ReadIdentity(cfg.Settings.Dir)
			return err
		}
		if ff.await && !awaitNode(ctx, c, ff, cfg.Settings) {
			return nil
		}
		if err := joinIfMissing(ctx, c, ff, cfg.Settings, cfg.Env); err != nil {
			return err
		}
		if err := cfg.load(); err != nil { // init and join save settings
			return err
		}
		return serveNode(ctx, c, cfg)
	}
	return cmd
}

func serveNode(ctx context.Context, c *cli.Env, cfg startup) error {
	server.LimitHeap()
	s := cfg.Settings
	cfg.Env.Restartable = c.CheckRestart
	if err := server.Seed(ctx, s, cfg.Env); err != nil {
		return err
	}
	announce := func(link server.StartLink) {
		message := "Sign in at " + link.URL + "\n"
		if link.IsSetup {
			message = "\nOpen this link to set up your company. It works once, within 24 hours:\n\n  " + link.URL + "\n\n"
		}
		warning := "" // not saved, because the command that starts a service prints the current problems
		if p := link.Problem; p != nil {
			warning = fmt.Sprintf("This link does not work yet. %s.\n%s\n\n", cli.Sanitize(p.Message), p.Remedy)
		}
		fmt.Fprint(c.Stdout, message+warning)
		if err := atomicfile.Write(s.Path(datadir.StartMessageFile), []byte(message), 0o600); err != nil {
			cfg.Env.Logger.Warn("failed to save the link", "error", err)
		}
	}
	sv, err := cfg.open(ctx, c, func(s config.Settings, env config.Env) (reload.Service, error) {
		n, err := server.UnlockAndOpen(ctx, s, env)
		return &server.Reloadable{Node: n, Announce: announce}, err
	})
	if err == nil {
		err = restartOrLock(ctx, c, s.Dir, cli.RunSupervised(ctx, c, sv.Run, sv.Status))
	}
	return err
}

// reloadConfig loads the settings of a node or host that runs in this process. From then on, SIGHUP reloads them.
// Root first restarts as the owner of the data directory, who controls the settings.
func reloadConfig(c *cli.Env, sf *settingsFlags, flags *pflag.FlagSet) (cfg startup, err error) {
	s, err := c.RunningSettings(sf.config, sf.values.Dir)
	if err == nil {
		err = returnFilesToOwner(s.Dir)
	}
	if err != nil {
		return cfg, err
	}
	if err := dirowner.Exec(s.Dir, c.Restart); err != nil {
		return cfg, cli.UsageError(s.Dir, "%v; install the binary where that user can run it, such as /usr/local/bin", err)
	}
	cfg.Signals, cfg.Level = c.CatchHangup(), new(slog.LevelVar)
	cfg.Load = func() (config.Settings, error) { return loadStartableSettings(c, sf, flags) }
	cfg.loadLastGood = func() (config.Settings, error) { return loadLastGoodSettings(c, sf, flags) }
	if err = cfg.load(); err == nil {
		cfg.Env = envWithLogger(c, newLoggerAt(c, cfg.Settings, cfg.Level))
	}
	return cfg, err
}

// nodeEnv returns the clock, logger and fatal error handler for a node that runs in this process.
func nodeEnv(c *cli.Env, s config.Settings) config.Env { return envWithLogger(c, newLogger(c, s)) }

func envWithLogger(c *cli.Env, log *slog.Logger) config.Env {
	dial := config.Env{}.WithDefaults().Dial
	return config.Env{Now: c.Now, Monotonic: time.Now, DialOwnURL: dial, Version: c.Version, Logger: log, Fatal: func(err error) {
		log.Error("fatal error, exiting", "error", err)
		c.Exit(cli.ExitFailed)
	}}
}
