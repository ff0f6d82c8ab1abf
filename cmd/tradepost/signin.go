package main

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// newPassword asks a person twice, or reads one line of what is piped in. It is never an
// argument, which everybody on the machine could see.
func (c *cli) newPassword(email string) (string, error) {
	if !c.stdinTTY {
		line, err := bufio.NewReader(io.LimitReader(c.stdin, 4096)).ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line == "" {
			return "", usage("user password", "no password came in: type it at a terminal, or pipe it in as one line (%v)", err)
		}
		return line, nil
	}
	c.note("New password of %s, at least 12 characters; it is not shown:", email)
	first, err := c.hidden()
	if err != nil {
		return "", usage("user password", "the password could not be read: %v", err)
	}
	c.note("Once more:")
	second, err := c.hidden()
	if err != nil || first != second {
		return "", usage("user password", "the two are not the same; nothing was changed")
	}
	return first, nil
}

// ofUser returns a command about the user with an e-mail address.
func (c *cli) ofUser(cmd *cobra.Command, run func(cmd *cobra.Command, cl *client.Client, user api.Item) error) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = want("EMAIL"), c.live(named("user", "email"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.client()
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

func (c *cli) userPassword() *cobra.Command {
	return c.ofUser(&cobra.Command{
		Use: "password EMAIL", Short: "Give a user a new password, and sign him out everywhere",
		Long: `Give a user a new password, and sign him out everywhere. It is read from the
terminal, or from standard input if that is a file or a pipe.`,
		Example: "  tradepost user password ana@example.com\n  cat password.txt | tradepost user password ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		password, err := c.newPassword(user.Text("email"))
		if err == nil {
			err = cl.SetPassword(cmd.Context(), user.ID, password)
		}
		if err != nil {
			return err
		}
		c.note("His sessions and tokens have ended. If he needs a token: tradepost user token %s", user.Text("email"))
		return c.printDone("changed the password of", user.Text("email"))
	})
}

func (c *cli) userInvite() *cobra.Command {
	var afresh, mail bool
	cmd := c.ofUser(&cobra.Command{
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
		return c.print(one(in), invited(cl, in))
	})
	cmd.Flags().BoolVar(&mail, "mail", false, "send the link to the user's e-mail address")
	cmd.Flags().BoolVar(&afresh, "afresh", false, "the user has lost his telephone or passkeys: remove them, and his password, and sign him out everywhere")
	return cmd
}

// invited writes the link for who is to pass it on, or whom it was sent to.
func invited(cl *client.Client, in api.Invitation) func(io.Writer) {
	return func(w io.Writer) {
		if in.SentTo != "" {
			fmt.Fprintln(w, "sent to", in.SentTo)
			return
		}
		fmt.Fprintln(w, strings.TrimRight(cl.BaseURL, "/")+in.Path)
	}
}

func (c *cli) userSignOut() *cobra.Command {
	return c.ofUser(&cobra.Command{
		Use: "signout EMAIL", Short: "Sign a user out at every node; his tokens end too",
		Long: `Sign a user out at every node; his tokens end too. A branch that is cut off hears of
it when its line is back.`,
		Example: "  tradepost user signout ana@example.com",
	}, func(cmd *cobra.Command, cl *client.Client, user api.Item) error {
		if err := cl.SignOut(cmd.Context(), user.ID); err != nil {
			return err
		}
		return c.printDone("signed out everywhere:", user.Text("email"))
	})
}

func (c *cli) sessionCommand() *cobra.Command {
	all := &cobra.Command{Use: "list [EMAIL]", Short: "List who is signed in at this node", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.live(named("user", "email"))}
	all.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		items, err := api.Sessions(cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		g := columns("id", "user", "by", "from", "since", "seen")
		for _, x := range items {
			g.add(x.ID, x.Actor, x.Way, x.Address, x.Made.In(c.now().Location()).Format("2006-01-02 15:04"), x.Seen.In(c.now().Location()).Format("15:04"))
		}
		return c.print(list(items), g.render)
	}
	end := &cobra.Command{Use: "end ID", Short: "Sign out who has a session at this node", Args: want("ID"), Example: "  tradepost session end 4f1c09ab77de2310"}
	end.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.client()
		if err == nil {
			err = api.EndSession(cmd.Context(), args[0])
		}
		if err != nil {
			return err
		}
		return c.printDone("ended the session", args[0])
	}
	return grouped(&cobra.Command{Use: "session", Short: "Who is signed in at this node"}, all, end)
}
