package access

import (
	"bufio"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// readNewPassword prompts twice on a terminal, or reads one line from standard input. A password is never
// an argument, because other users of the machine can see arguments.
func newPassword(c *cli.Env, email string) (string, error) {
	if !c.StdinTTY {
		line, err := bufio.NewReader(io.LimitReader(c.Stdin, 4096)).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", cli.Usage("user password", "no password on standard input; type it at a terminal or pipe it in as one line (%v)", err)
		}
		return line, nil
	}
	c.Note("New password for %s (at least 12 characters, input is hidden):", email)
	first, err := c.Hidden()
	if err != nil {
		return "", cli.Usage("user password", "cannot read the password: %v", err)
	}
	c.Note("Confirm password:")
	second, err := c.Hidden()
	if err != nil || first != second {
		return "", cli.Usage("user password", "the passwords do not match; nothing was changed")
	}
	return first, nil
}

// withUser adds an EMAIL argument to cmd and makes it call run with that user.
func ofUser(c *cli.Env, cmd *cobra.Command, run func(cmd *cobra.Command, cl *client.Client, user api.Item) error) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cli.Want("EMAIL"), c.Live(cli.Named("user", "email"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		user, err := userWith(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		return run(cmd, cl, user)
	}
	return cmd
}

func userPassword(c *cli.Env) *cobra.Command {
	return ofUser(c, &cobra.Command{
		Use: "password EMAIL", Short: "Set a user's password and revoke their sessions",
		Long: `Set a user's password and sign the user out on all nodes. The command prompts for the
password, or reads it from standard input if that is a file or a pipe.`,
		Example: "  tradepost user password ana@example.com\n  cat password.txt | tradepost user password ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		password, err := newPassword(c, user.Text("email"))
		if err == nil {
			err = cl.SetPassword(cmd.Context(), user.ID, password)
		}
		if err != nil {
			return err
		}
		c.Note("The user's sessions and tokens were revoked. To issue a new token, run `tradepost user token %s`.", user.Text("email"))
		return cli.PrintDone(c, "changed the password for", user.Text("email"))
	})
}

func userInvite(c *cli.Env) *cobra.Command {
	var afresh, mail bool
	cmd := ofUser(c, &cobra.Command{
		Use: "invite EMAIL", Short: "Create an invitation link for a user",
		Long: `Print a link that lets a user set a password. The link works once, on any node, and
expires after 3 days. It replaces any earlier link. It is a secret, so share it only with
the user.

With --send-email, the node emails the link instead. This requires a mail server in the
node's configuration.`,
		Example: "  tradepost user invite ana@example.com --send-email\n  tradepost user invite ana@example.com --reset",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		in, err := cl.Invite(cmd.Context(), user.ID, afresh, mail)
		if err != nil {
			return err
		}
		return c.Print(cli.One(in), cli.PrintInvitation(cl, in))
	})
	cmd.Flags().BoolVar(&mail, "send-email", false, "email the link to the user instead of printing it")
	cmd.Flags().BoolVar(&afresh, "reset", false, "also remove the user's password, passkeys and authenticator app, and sign them out on all nodes")
	return cmd
}

func userSignOut(c *cli.Env) *cobra.Command {
	return ofUser(c, &cobra.Command{
		Use: "signout EMAIL", Short: "Revoke a user's sessions and tokens on all nodes",
		Long: `Revoke a user's sessions and tokens on all nodes. An offline branch applies the change
when it is back online.`,
		Example: "  tradepost user signout ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		if err := cl.SignOut(cmd.Context(), user.ID); err != nil {
			return err
		}
		return cli.PrintDone(c, "signed out everywhere:", user.Text("email"))
	})
}

func sessionCommand(c *cli.Env) *cobra.Command {
	all := &cobra.Command{
		Use: "list [EMAIL]", Short: "List the sessions on this node", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.Live(cli.Named("user", "email")),
		Example: `  tradepost user session list
  tradepost user session list ana@example.com`,
	}
	all.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		items, err := api.Sessions(cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		g := cli.Columns("id", "user", "method", "address", "signed in", "last seen")
		for _, x := range items {
			g.Add(x.ID, x.Actor, x.Way, x.Address, x.Made.In(c.Now().Location()).Format("2006-01-02 15:04"), x.Seen.In(c.Now().Location()).Format("15:04"))
		}
		return c.Print(cli.List(items), g.Render)
	}
	end := &cobra.Command{Use: "revoke ID", Short: "Revoke a session on this node", Args: cli.Want("ID"), Example: "  tradepost user session revoke 4f1c09ab77de2310"}
	end.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err == nil {
			err = api.EndSession(cmd.Context(), args[0])
		}
		if err != nil {
			return err
		}
		return cli.PrintDone(c, "revoked session", args[0])
	}
	return cli.Grouped(&cobra.Command{Use: "session", Short: "Manage sign-in sessions on this node"}, all, end)
}
