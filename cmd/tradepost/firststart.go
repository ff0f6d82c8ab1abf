package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
)

// firstStartFlags let serve make its node, for containers: they have one command line and no shell.
type firstStartFlags struct{ site, joinFile, role string }

func (ff *firstStartFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&ff.site, "init-site", "", "if --dir holds no node, first do what init --site does; leave it out once the cluster exists")
	f.StringVar(&ff.joinFile, "join-file", "", "if --dir holds no node, first do what join --file does")
	f.StringVar(&ff.role, "role", string(auth.RoleReplica), "with --join-file: replica, master or relay")
	complete(cmd, "role", string(auth.RoleReplica), string(auth.RoleMaster), string(auth.RoleRelay))
	cmd.MarkFlagsMutuallyExclusive("init-site", "join-file")
}

// firstStart makes the node if there is none and the flags say how.
func (c *cli) firstStart(ctx context.Context, ff firstStartFlags, s server.Settings, env server.Env) error {
	if err := joinRole(ff.role); err != nil || server.Exists(s.Dir) || ff.site+ff.joinFile == "" {
		return err
	}
	if ff.site != "" {
		_, err := server.Init(ctx, server.InitOptions{Settings: s, Site: ff.site}, env)
		return err
	}
	text, err := c.joinString(nil, ff.joinFile)
	if err != nil {
		return err
	}
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	_, err = server.Join(ctx, s, auth.Role(ff.role), text, env)
	return err
}
