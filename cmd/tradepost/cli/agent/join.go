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

// maxJoinFile is the maximum size of a join string file, in bytes.
const maxJoinFile = 64 << 10

func joinCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var from, role string
	cmd := &cobra.Command{
		Use:   "join [JOINSTRING | -]",
		Short: "Join a new node to an existing cluster",
		Long: `Initialize the data directory of a new node in an existing cluster. Get a join string by
running "tradepost token create" against a master. It works once and must be kept secret
until then. Other users of this machine can see command arguments, so prefer - (standard
input) or --file.

A master token also permits --role relay. This creates a master that serves nearby
replicas and does not vote until you run "tradepost node promote".`,
		Example: `  tradepost token create --site lisbon | ssh lisbon tradepost join - --dir /var/lib/tradepost`,
		Args:    cli.Want("[JOINSTRING]"),
	}
	sf.register(cmd)
	cmd.Flags().StringVar(&from, "file", "", "file that contains the join string, or - for standard input")
	cmd.Flags().StringVar(&role, "role", string(auth.RoleReplica), "node role: replica or master (must match the token), or relay for a non-voting master")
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
		c.Note("Next: %s", sf.next(c, s.Dir, cmd.Flags()))
		return printIdentity(c, id, s.Dir)
	}
	return cmd
}

// validateJoinRole validates the value of --role.
func joinRole(role string) error {
	if !slices.Contains([]auth.Role{auth.RoleReplica, auth.RoleMaster, auth.RoleRelay}, auth.Role(role)) {
		return cli.Usage("--role", "invalid role %q: must be replica, master or relay", role)
	}
	return nil
}

func joinString(c *cli.Env, args []string, from string) (string, error) {
	switch {
	case len(args) == 1 && from != "":
		return "", cli.Usage("--file", "the join string was given twice; pass either an argument or --file")
	case len(args) == 1 && args[0] != "-":
		return args[0], nil
	case len(args) == 0 && from == "":
		return "", cli.Usage("JOINSTRING", "missing join string; pass it as an argument, pass - to read standard input, or use --file")
	}
	b, err := cli.Input(c, from, maxJoinFile)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(b)), nil
}
