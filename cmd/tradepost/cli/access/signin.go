package access

import (
	"bufio"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// readNewPassword prompts twice on a terminal, or reads one line from standard input. A password is never
// an argument, because other users of the machine can see arguments.
func readNewPassword(c *cli.Env, email string) (string, error) {
	if !c.StdinTTY {
		line, err := bufio.NewReader(io.LimitReader(c.Stdin, 4096)).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", cli.UsageError("user password", "no password on standard input; type it at a terminal or pipe it in as one line (%v)", err)
		}
		return line, nil
	}
	c.Note("New password for %s (at least 12 characters, input is hidden):", email)
	first, err := c.ReadPassword()
	if err != nil {
		return "", cli.UsageError("user password", "cannot read the password: %v", err)
	}
	c.Note("Confirm password:")
	second, err := c.ReadPassword()
	if err != nil || first != second {
		return "", cli.UsageError("user password", "the passwords do not match; nothing was changed")
	}
	return first, nil
}

// withUser adds an EMAIL argument to cmd and makes it call run with that user.
func withUser(c *cli.Env, cmd *cobra.Command, run func(cmd *cobra.Command, cl *client.Client, user api.Record) error) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cli.WantArgs("EMAIL"), c.CompleteFromNode(cli.CompleteFieldValues("user", "email"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		user, err := findUser(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		return run(cmd, cl, user)
	}
	return cmd
}

func userPassword(c *cli.Env) *cobra.Command {
	return withUser(c, &cobra.Command{
		Use: "password EMAIL", Short: "Set a user's password and revoke their sessions",
		Long: `Set a user's password, remove their other sign-in methods, such as passkeys and the
authenticator app, and sign the user out on all nodes. The command prompts for the
password, or reads it from standard input if that is a file or a pipe.`,
		Example: "  tradepost user password ana@example.com\n  cat password.txt | tradepost user password ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Record) error {
		password, err := readNewPassword(c, user.Text(field.Email))
		if err == nil {
			err = cl.Users().SetPassword(cmd.Context(), user.ID, password)
		}
		if err != nil {
			return err
		}
		c.Note("The user's other sign-in methods, sessions and tokens were revoked. To issue a new token, run `tradepost user token %s`.",
			user.Text(field.Email))
		return cli.PrintDone(c, "changed the password for", user.Text(field.Email))
	})
}

func userInvite(c *cli.Env) *cobra.Command {
	var reset, sendEmail bool
	cmd := withUser(c, &cobra.Command{
		Use: "invite EMAIL", Short: "Create an invitation link for a user",
		Long: `Print a link that lets a user set a password. It leads to the user's branch, or to head office
if they have none or their roles reach beyond it. It works once, expires after 3 days, and
replaces any earlier link. It is a secret, so share it only with the user.

With --send-email, the node emails the link instead. This requires a mail server.`,
		Example: "  tradepost user invite ana@example.com --send-email\n  tradepost user invite ana@example.com --reset",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Record) error {
		invitation, err := cl.Users().Invite(cmd.Context(), user.ID, reset, sendEmail)
		if err != nil {
			return err
		}
		return cli.PrintInvitation(c, cl, invitation)
	})
	cmd.Flags().BoolVar(&sendEmail, "send-email", false, "email the link to the user instead of printing it")
	cmd.Flags().BoolVar(&reset, "reset", false, "also remove the user's password, passkeys and authenticator app, and sign them out on all nodes")
	return cmd
}

func userSignOut(c *cli.Env) *cobra.Command {
	return withUser(c, &cobra.Command{
		Use: "signout EMAIL", Short: "Revoke a user's sessions and tokens on all nodes",
		Long: `Revoke a user's sessions and tokens on all nodes. An offline branch applies the change
when it is back online.`,
		Example: "  tradepost user signout ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Record) error {
		if err := cl.Users().SignOut(cmd.Context(), user.ID); err != nil {
			return err
		}
		return cli.PrintDone(c, "signed out everywhere:", user.Text(field.Email))
	})
}

func sessionCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:               "sessions [EMAIL]",
		Short:             "List the sessions on this node",
		Args:              cli.WantArgs("[EMAIL]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("user", "email")),
		Example: `  tradepost user sessions
  tradepost user sessions ana@example.com`,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		items, err := api.Sessions().List(cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		g := cli.NewGrid("id", "user", "method", "address", "signed in", "last seen")
		for _, session := range items {
			signedIn := session.CreatedAt.In(c.Now().Location()).Format("2006-01-02 15:04")
			lastSeen := session.LastSeenAt.In(c.Now().Location()).Format("15:04")
			g.Add(session.ID, session.Actor, session.Method, session.Address, signedIn, lastSeen)
		}
		return c.Print(cli.NewListing(items), g.Render)
	}
	return cmd
}
