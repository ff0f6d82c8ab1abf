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

// firstStartFlags let serve make its node, for containers: they have one command line and no shell.
type firstStartFlags struct{ site, joinFile, role string }

func (ff *firstStartFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&ff.site, "init-site", "", "if --dir holds no node, first do what init --site does; leave it out once the cluster exists")
	f.StringVar(&ff.joinFile, "join-file", "", "if --dir holds no node, first do what join --file does")
	f.StringVar(&ff.role, "role", string(auth.RoleReplica), "with --join-file: replica, master or relay")
	cli.Complete(cmd, "role", string(auth.RoleReplica), string(auth.RoleMaster), string(auth.RoleRelay))
	cmd.MarkFlagsMutuallyExclusive("init-site", "join-file")
}

// firstStart makes the node if there is none and the flags say how.
func firstStart(ctx context.Context, c *cli.Env, ff firstStartFlags, s config.Settings, env config.Env) error {
	if err := joinRole(ff.role); err != nil || datadir.Exists(s.Dir) || ff.site+ff.joinFile == "" {
		return err
	}
	if ff.site != "" {
		_, err := server.Init(ctx, server.InitOptions{Settings: s, Site: ff.site}, env)
		return err
	}
	text, err := joinString(c, nil, ff.joinFile)
	if err != nil {
		return err
	}
	ctx, cancel := cli.Deadline(ctx, c)
	defer cancel()
	_, err = server.Join(ctx, s, auth.Role(ff.role), text, env)
	return err
}
