package agent

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host"
	"github.com/tradepost-crm/tradepost/server/reload"
)

func orgServe(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a host for many organizations",
		Long: `Serve many organizations from one process until it receives SIGTERM or SIGINT. Each has its
own subdomain of --url, and its own data, keys and users. Manage them with the other
"org" commands. Settings are read as for "tradepost serve". See docs/operations/hosting.md.`,
		Example: `  tradepost org serve
  tradepost org serve --config /etc/tradepost/tradepost.yaml`,
		Args: cli.WantArgs(),
	}
	sf.register(cmd, "gossip", "advertise-gossip", "relay")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := reloadConfig(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		tuneRuntime(c)
		sv, err := cfg.open(cmd.Context(), c, func(s config.Settings, env config.Env) (reload.Service, error) {
			if !datadir.PathExists(s.Path("orgs")) { // later, a missing share must not keep the organizations offline
				if err := checkBackupDirectory(c, s.Backup.Target); err != nil {
					return nil, err
				}
			}
			h, err := host.Open(s, env)
			return host.Reloadable{Host: h}, err
		})
		if err != nil {
			return err
		}
		return cli.RunSupervised(cmd.Context(), c, sv.Run, sv.Status)
	}
	return cmd
}

// tuneRuntime shortens the delays that garbage collection causes for all organizations, unless the environment has its
// own settings. Collections become less frequent. With fewer than four threads, the collector has none of its own, and
// requests queue behind it. A container's CPU limit is left in force.
func tuneRuntime(c *cli.Env) {
	server.LimitHeap()
	if _, set := c.LookupEnv("GOGC"); !set {
		debug.SetGCPercent(300)
	}
	if _, set := c.LookupEnv("GOMAXPROCS"); !set && runtime.NumCPU() < 4 && runtime.GOMAXPROCS(0) == runtime.NumCPU() {
		runtime.GOMAXPROCS(4)
	}
}
