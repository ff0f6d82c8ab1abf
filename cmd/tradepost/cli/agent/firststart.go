package agent

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// firstStartFlags let "tradepost serve" create a cluster or join one on its first start. Containers need
// this because they run a single command without a shell.
type firstStartFlags struct{ site, joinFile, role string }

func (ff *firstStartFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&ff.site, "init-site", "", "if --dir has no node, first create a cluster at this site, like init --site; omit once the cluster exists")
	f.StringVar(&ff.joinFile, "join-file", "", "if --dir has no node, first join with the join token in this file, like join --file")
	f.StringVar(&ff.role, "role", string(auth.RoleReplica), "node role for --join-file: replica, master, or nonvoter for a non-voting master")
	cli.CompleteFlagChoices(cmd, "role", string(auth.RoleReplica), string(auth.RoleMaster), string(auth.RoleNonvoter))
	cmd.MarkFlagsMutuallyExclusive("init-site", "join-file")
}

// createNodeIfMissing creates the node if the data directory has none and --init-site or --join-file is
// set.
func createNodeIfMissing(ctx context.Context, c *cli.Env, ff firstStartFlags, s config.Settings, env config.Env) error {
	if err := validateJoinRole(ff.role); err != nil || datadir.HasNode(s.Dir) || ff.site+ff.joinFile == "" {
		return err
	}
	if ff.site != "" {
		_, err := server.Init(ctx, server.InitOptions{Settings: s, Site: ff.site}, env)
		return err
	}
	joinToken, err := readJoinToken(c, nil, ff.joinFile)
	if err != nil {
		return err
	}
	_, err = server.Join(ctx, s, auth.Role(ff.role), joinToken, env)
	return err
}
