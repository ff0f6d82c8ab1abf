package agent

import (
	"context"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// maxJoinFileBytes is the maximum size of a join token file.
const maxJoinFileBytes = 64 << 10

func joinCommand(c *cli.Env) *cobra.Command {
	var sf startFlags
	var file string
	cmd := &cobra.Command{
		Use:   "join [TOKEN | -]",
		Short: "Join a new node to an existing cluster",
		Long: `Initialize the data directory of a new node in an existing cluster. "tradepost node add"
prints this command with its join token, which sets the node's site, role and URL. The
token works once and must be kept secret until then. Other users of this machine can see
command arguments; on a shared machine, use - (standard input) or --file.

The command first checks that the node's ports are free. A master also checks that it and
the other masters can reach each other. If anything fails, fix it and repeat the command.`,
		Example: `  tradepost node add lisbon --city Lisbon | ssh lisbon tradepost join - --dir /var/lib/tradepost`,
		Args:    cli.WantArgs("[TOKEN]"),
	}
	sf.register(cmd, "relay")
	cmd.Flags().StringVar(&file, "file", "", "file that contains the join token or the output of node add, or - for standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		joinToken, err := readJoinToken(c, args, file)
		if err != nil {
			return err
		}
		var givenURL string
		sf.complete = func(s config.Settings) (config.Settings, error) {
			givenURL = s.URL
			return server.JoinSettings(s, joinToken, config.Env{})
		}
		s, err := sf.prepare(c, cmd)
		if err != nil {
			return err
		}
		ctx := cmd.Context()
		if cmd.Flags().Changed("timeout") { // the default is too short for a slow link
			var cancel context.CancelFunc
			ctx, cancel = cli.WithTimeout(ctx, c)
			defer cancel()
		}
		var id datadir.Identity
		err = asDirOwner(s, func() (err error) {
			env := config.Env{Now: c.Now, Logger: newLogger(c, s), Listen: dirowner.Listen, ListenHTTP: dirowner.Listen}
			id, err = server.Join(ctx, s, joinToken, env)
			return err
		})
		if err != nil {
			return err
		}
		if s.URL != givenURL {
			c.Note("This node's URL is %s.", s.URL)
			if net.ParseIP(nodeurl.Host(s.URL)) != nil {
				c.Note("Make sure that the machine keeps this address, for example with a DHCP reservation.")
			}
		}
		if err := printIdentity(c, id, s.Dir, ""); err != nil {
			return err
		}
		claim := nodeurl.Claim{URL: s.NodeURL(), Master: id.Role == auth.RoleMaster}
		if token, err := auth.ParseJoinString(joinToken); err == nil && claim.NeedsApproval(token.URL) {
			c.Note("The token has no URL, so %s gets no links and no certificate from the cluster until it is approved.", claim.URL)
			c.Note("On a master, run: sudo tradepost node approve %d", id.Node)
		}
		return sf.finish(cmd.Context(), c, s, false)
	}
	return cmd
}

func readJoinToken(c *cli.Env, args []string, file string) (string, error) {
	switch {
	case len(args) == 1 && file != "":
		return "", cli.UsageError("--file", "the join token was given twice; pass either an argument or --file")
	case len(args) == 1 && args[0] != "-":
		return auth.TrimJoinCommand(args[0]), nil
	case len(args) == 0 && file == "":
		return "", cli.UsageError("TOKEN", "missing join token; pass it as an argument, pass - to read standard input, or use --file")
	}
	b, err := cli.ReadInput(c, file, maxJoinFileBytes)
	if err != nil {
		return "", err
	}
	if strings.Count(string(b), "tradepost join") > 1 {
		return "", cli.UsageError("TOKEN", "the input has the commands of several nodes; pass only the line for this one")
	}
	return auth.TrimJoinCommand(string(b)), nil
}
