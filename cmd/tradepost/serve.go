package main

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/server"
)

func (c *cli) serveCommand() *cobra.Command {
	var sf settingsFlags
	var ff firstStartFlags
	cmd := &cobra.Command{
		Use: "serve", Short: "Run the node of a directory until it is told to stop",
		Long: `Run the node that lives in --dir until SIGTERM or SIGINT. A flag beats a
TRADEPOST_ variable (TRADEPOST_LISTEN_HTTP and so on), which beats the file of
--config, which beats the default.`,
		Example: `  tradepost serve --config /etc/tradepost/tradepost.yaml`,
		Args:    want(),
	}
	sf.register(cmd)
	ff.register(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "only look whether the node in --dir would start; a node does so before it restarts")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := c.settings(&sf, cmd.Flags())
		if err != nil {
			return err
		}
		if *dry {
			_, err := server.ReadIdentity(s.Dir)
			return cmp.Or(s.CheckStart(), err)
		}
		env := c.nodeEnv(s)
		if err := c.firstStart(cmd.Context(), ff, s, env); err != nil {
			return err
		}
		env.Restartable = c.restartable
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
		return c.afterNode(cmd.Context(), s.Dir, errors.Join(c.supervised(cmd.Context(), n), n.Close()))
	}
	return cmd
}

// nodeEnv is the world of a node in this process.
func (c *cli) nodeEnv(s server.Settings) server.Env {
	log := c.logger(s)
	return server.Env{Now: c.now, Version: programVersion(), Logger: log, Fatal: func(err error) {
		log.Error("the node cannot go on", "error", err)
		c.exit(exitFailed)
	}}
}
