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

// newPassword asks a person twice, or reads one line of what is piped in. It is never an
// argument, which everybody on the machine could see.
func newPassword(c *cli.Env, email string) (string, error) {
	if !c.StdinTTY {
		line, err := bufio.NewReader(io.LimitReader(c.Stdin, 4096)).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", cli.Usage("user password", "no password came in: type it at a terminal, or pipe it in as one line (%v)", err)
		}
		return line, nil
	}
	c.Note("New password of %s, at least 12 characters; it is not shown:", email)
	first, err := c.Hidden()
	if err != nil {
		return "", cli.Usage("user password", "the password could not be read: %v", err)
	}
	c.Note("Once more:")
	second, err := c.Hidden()
	if err != nil || first != second {
		return "", cli.Usage("user password", "the two are not the same; nothing was changed")
	}
	return first, nil
}

// ofUser returns a command about the user with an e-mail address.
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
		Use: "password EMAIL", Short: "Give a user a new password, and sign him out everywhere",
		Long: `Give a user a new password, and sign him out everywhere. It is read from the
terminal, or from standard input if that is a file or a pipe.`,
		Example: "  tradepost user password ana@example.com\n  cat password.txt | tradepost user password ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		password, err := newPassword(c, user.Text("email"))
		if err == nil {
			err = cl.SetPassword(cmd.Context(), user.ID, password)
		}
		if err != nil {
			return err
		}
		c.Note("His sessions and tokens have ended. If he needs a token: tradepost user token %s", user.Text("email"))
		return cli.PrintDone(c, "changed the password of", user.Text("email"))
	})
}

func userInvite(c *cli.Env) *cobra.Command {
	var afresh, mail bool
	cmd := ofUser(c, &cobra.Command{
		Use: "invite EMAIL", Short: "Print a link with which a user can set a password once, within 3 days",
		Long: `Print a link with which a user can set a password once, within 3 days, at any node.
It is a secret: give it to nobody else. The link before it is void. With --mail the
node sends it to the user instead, if its settings name a mail server.`,
		Example: "  tradepost user invite ana@example.com --mail\n  tradepost user invite ana@example.com --afresh",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		in, err := cl.Invite(cmd.Context(), user.ID, afresh, mail)
		if err != nil {
			return err
		}
		return c.Print(cli.One(in), cli.PrintInvitation(cl, in))
	})
	cmd.Flags().BoolVar(&mail, "mail", false, "send the link to the user's e-mail address")
	cmd.Flags().BoolVar(&afresh, "afresh", false, "the user has lost his telephone or passkeys: remove them, and his password, and sign him out everywhere")
	return cmd
}

func userSignOut(c *cli.Env) *cobra.Command {
	return ofUser(c, &cobra.Command{
		Use: "signout EMAIL", Short: "Sign a user out at every node; his tokens end too",
		Long: `Sign a user out at every node; his tokens end too. A branch that is cut off hears of
it when its line is back.`,
		Example: "  tradepost user signout ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		if err := cl.SignOut(cmd.Context(), user.ID); err != nil {
			return err
		}
		return cli.PrintDone(c, "signed out everywhere:", user.Text("email"))
	})
}

func sessionCommand(c *cli.Env) *cobra.Command {
	all := &cobra.Command{Use: "list [EMAIL]", Short: "List who is signed in at this node", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.Live(cli.Named("user", "email"))}
	all.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		items, err := api.Sessions(cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		g := cli.Columns("id", "user", "by", "from", "since", "seen")
		for _, x := range items {
			g.Add(x.ID, x.Actor, x.Way, x.Address, x.Made.In(c.Now().Location()).Format("2006-01-02 15:04"), x.Seen.In(c.Now().Location()).Format("15:04"))
		}
		return c.Print(cli.List(items), g.Render)
	}
	end := &cobra.Command{Use: "end ID", Short: "Sign out who has a session at this node", Args: cli.Want("ID"), Example: "  tradepost session end 4f1c09ab77de2310"}
	end.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err == nil {
			err = api.EndSession(cmd.Context(), args[0])
		}
		if err != nil {
			return err
		}
		return cli.PrintDone(c, "ended the session", args[0])
	}
	return cli.Grouped(&cobra.Command{Use: "session", Short: "Who is signed in at this node"}, all, end)
}
