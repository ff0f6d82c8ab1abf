package agent

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

// maxJoinFileBytes is the maximum size of a join token file.
const maxJoinFileBytes = 64 << 10

func joinCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var file, role string
	cmd := &cobra.Command{
		Use:   "join [TOKEN | -]",
		Short: "Join a new node to an existing cluster",
		Long: `Initialize the data directory of a new node in an existing cluster. Get a join token by
running "tradepost token create" against a master. It works once and must be kept secret
until then. Other users of this machine can see command arguments, so prefer - (standard
input) or --file.

A master token also permits --role nonvoter, which creates a non-voting master. It serves
nearby replicas and does not vote until you run "tradepost node promote".`,
		Example: `  tradepost token create --site lisbon | ssh lisbon tradepost join - --dir /var/lib/tradepost`,
		Args:    cli.WantArgs("[TOKEN]"),
	}
	sf.register(cmd)
	cmd.Flags().StringVar(&file, "file", "", "file that contains the join token, or - for standard input")
	cmd.Flags().StringVar(&role, "role", string(auth.RoleReplica), "node role: replica or master (must match the token), or nonvoter for a non-voting master")
	cli.CompleteFlagChoices(cmd, "role", string(auth.RoleReplica), string(auth.RoleMaster), string(auth.RoleNonvoter))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := validateJoinRole(role); err != nil {
			return err
		}
		joinToken, err := readJoinToken(c, args, file)
		if err != nil {
			return err
		}
		s, err := loadSettings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		ctx := cmd.Context()
		if cmd.Flags().Changed("timeout") { // the default is too short for a slow link
			var cancel context.CancelFunc
			ctx, cancel = cli.WithTimeout(ctx, c)
			defer cancel()
		}
		id, err := server.Join(ctx, s, auth.Role(role), joinToken, config.Env{Now: c.Now, Logger: newLogger(c, s)})
		if err != nil {
			return err
		}
		c.Note("Next: %s", sf.serveCommandLine(c, s.Dir, cmd.Flags()))
		return printIdentity(c, id, s.Dir, "")
	}
	return cmd
}

// validateJoinRole validates the value of --role.
func validateJoinRole(role string) error {
	if !slices.Contains([]auth.Role{auth.RoleReplica, auth.RoleMaster, auth.RoleNonvoter}, auth.Role(role)) {
		return cli.UsageError("--role", "invalid role %q: must be replica, master or nonvoter", role)
	}
	return nil
}

func readJoinToken(c *cli.Env, args []string, file string) (string, error) {
	switch {
	case len(args) == 1 && file != "":
		return "", cli.UsageError("--file", "the join token was given twice; pass either an argument or --file")
	case len(args) == 1 && args[0] != "-":
		return args[0], nil
	case len(args) == 0 && file == "":
		return "", cli.UsageError("TOKEN", "missing join token; pass it as an argument, pass - to read standard input, or use --file")
	}
	b, err := cli.ReadInput(c, file, maxJoinFileBytes)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(b)), nil
}
