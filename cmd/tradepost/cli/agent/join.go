package agent

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

// maxJoinFile bounds what is read as a join string, in bytes.
const maxJoinFile = 64 << 10

func joinCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var from, role string
	cmd := &cobra.Command{
		Use: "join [JOINSTRING | -]", Short: "Make a node of an existing cluster with a join string",
		Long: `Make the directory of a node of an existing cluster. The join string comes from
tradepost token create at a master; it is used up by this, and secret until then.
Other users of this machine can see arguments: - reads it from standard input, and
--file from a file. A token for a master also makes a relay: a master that serves
the replicas near it, and becomes a voter only when node promote says so.`,
		Example: `  tradepost token create --site lisbon | ssh lisbon tradepost join - --dir /var/lib/tradepost`,
		Args:    cli.Want("[JOINSTRING]"),
	}
	sf.register(cmd)
	cmd.Flags().StringVar(&from, "file", "", "read the join string from this file, - for standard input")
	cmd.Flags().StringVar(&role, "role", string(auth.RoleReplica), "replica or master, as the token says; relay: a master that serves replicas and never votes")
	cli.Complete(cmd, "role", string(auth.RoleReplica), string(auth.RoleMaster), string(auth.RoleRelay))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := joinRole(role); err != nil {
			return err
		}
		text, err := joinString(c, args, from)
		if err != nil {
			return err
		}
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		ctx, cancel := cli.Deadline(cmd.Context(), c)
		defer cancel()
		id, err := server.Join(ctx, s, auth.Role(role), text, config.Env{Now: c.Now, Logger: logger(c, s)})
		if err != nil {
			return err
		}
		c.Note("Next: %s", sf.next(s.Dir, cmd.Flags()))
		return printIdentity(c, id, s.Dir)
	}
	return cmd
}

// joinRole checks --role.
func joinRole(role string) error {
	if !slices.Contains([]auth.Role{auth.RoleReplica, auth.RoleMaster, auth.RoleRelay}, auth.Role(role)) {
		return cli.Usage("--role", "%q is not replica, master or relay", role)
	}
	return nil
}

func joinString(c *cli.Env, args []string, from string) (string, error) {
	switch {
	case len(args) == 1 && from != "":
		return "", cli.Usage("--file", "the join string is given twice")
	case len(args) == 1 && args[0] != "-":
		return args[0], nil
	case len(args) == 0 && from == "":
		return "", cli.Usage("JOINSTRING", "give the join string, - to read it from standard input, or --file")
	}
	b, err := cli.Input(c, from, maxJoinFile)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(b)), nil
}
