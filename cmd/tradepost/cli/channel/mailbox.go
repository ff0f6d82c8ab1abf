package channel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func mailboxCommand(c *cli.Env) *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List mailboxes and the progress of their sync",
		Args:    cli.WantArgs(),
		Example: "  tradepost channel mailbox list",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			boxes, err := cl.Mailboxes().List(ctx)
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(boxes), mailboxGrid(boxes...).Render)
		})}
	remove := addressCommand("remove", "Remove a mailbox and its credentials, and keep its email")
	remove.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if err := c.Confirm("remove the mailbox " + args[0]); err != nil {
			return err
		}
		if err := cl.Mailboxes().Remove(ctx, args[0]); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", "mailbox "+args[0])
	})
	resync := mailboxAction(c, "resync", "Read a mailbox again from its start", client.Mailboxes.Resync)
	group := &cobra.Command{
		Use:   "mailbox",
		Short: "Connect IMAP mailboxes",
		Long: `Connect IMAP mailboxes. At a branch, you can set and remove only your own. To sign in with
Google or Microsoft instead of a password, use the Mailboxes page of the web app.

Email that was not stored or opened no case is a held_email record. Set its status to accepted
to store it, or to dismissed.`,
		Example: `  tradepost record list held_email --filter 'status == "held"' --sort -at
  tradepost record update held_email 5f0c1b9e-7a42-8d13-9c6e-2b8f4a7d0e31 status=accepted`,
	}
	return cli.CommandGroup(group, mailboxSet(c), list, resync, remove, mailboxRegister(c))
}

func addressCommand(use, short string) *cobra.Command {
	example := "  tradepost channel mailbox " + use + " support@example.com"
	return &cobra.Command{Use: use + " ADDRESS", Short: short, Args: cli.WantArgs("ADDRESS"), Example: example}
}

func mailboxAction(c *cli.Env, use, short string, call func(client.Mailboxes, context.Context, string) (api.Mailbox, error)) *cobra.Command {
	cmd := addressCommand(use, short)
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		box, err := call(cl.Mailboxes(), ctx, args[0])
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(box), mailboxGrid(box).Render)
	})
	return cmd
}

func mailboxGrid(boxes ...api.Mailbox) *cli.Grid {
	g := cli.NewGrid("address", "kind", "owner", "visibility",
		"stored", "sent", "held", "skipped", "earlier", "removed", "remaining", "to review", "status")
	g.NoTruncate = true
	for _, b := range boxes {
		if s := b.Status; s != nil {
			g.Add(b.Address, b.Kind, b.Owner, b.Visibility, s.Stored, s.Sent, s.Held, s.Skipped, s.Earlier, s.Removed, s.Remaining,
				s.ToReview, strings.TrimSuffix(s.State+": "+s.Error, ": "))
		} else {
			g.Add(b.Address, b.Kind, b.Owner, b.Visibility, "", "", "", "", "", "", "", "", string(b.Problem))
		}
	}
	return g
}

func mailboxSet(c *cli.Env) (cmd *cobra.Command) {
	set := func(m client.Mailboxes, ctx context.Context, address string) (api.Mailbox, error) {
		var in mailboxFlags
		current := pflag.NewFlagSet("", pflag.ContinueOnError)
		in.bind(current)
		save := m.Update
		switch box, err := m.Get(ctx, address); {
		case err == nil:
			c.Note("updating the existing mailbox %s", address)
			in.MailboxSettings, in.Connection = box.MailboxSettings, *box.Connection
		case crm.CodeOf(err) == crm.CodeNotFound:
			in.Address, save = address, m.Create
		default:
			return box, err
		}
		if err := cmp.Or(copyChangedFlags(current, cmd.Flags()), in.readSecrets(c)); err != nil {
			return api.Mailbox{}, err
		}
		return save(ctx, in.MailboxInput)
	}
	cmd = mailboxAction(c, "set", "Connect a mailbox, or change the settings that you pass", set)
	cmd.Example += " --kind support --imap imap.example.com:993 --password-file password.txt\n" + cmd.Example + " --paused"
	new(mailboxFlags).bind(cmd.Flags())
	return cmd
}

func copyChangedFlags(to, from *pflag.FlagSet) (err error) {
	to.VisitAll(func(f *pflag.Flag) {
		given := from.Lookup(f.Name)
		switch list, isList := given.Value.(pflag.SliceValue); {
		case !given.Changed:
		case isList:
			err = errors.Join(err, f.Value.(pflag.SliceValue).Replace(list.GetSlice()))
		default:
			err = errors.Join(err, f.Value.Set(given.Value.String()))
		}
	})
	return err
}

// mailboxFlags takes secrets from files, because other users of the machine can read a command line.
type mailboxFlags struct {
	api.MailboxInput
	passwordFile string
}

func (in *mailboxFlags) bind(f *pflag.FlagSet) {
	f.StringVar(&in.Kind, "kind", "", "personal (default), shared or support")
	f.StringVar(&in.Name, "name", "", "sender name (default: the name of the user who sends)")
	f.StringVar(&in.Owner, "owner", "", "user whose personal mailbox it is (default: you)")
	f.StringSliceVar(&in.Roles, "roles", nil, "roles that may send from a shared or support mailbox (default: all)")
	f.StringVar(&in.Visibility, "visibility", "",
		"what to copy from the mail server: private, full, subject or participants (default: private if personal, else full)")
	f.StringVar(&in.Queue, "queue", "", "name of the queue for new cases")
	f.StringVar(&in.Account, "account", "", "ID of the account for the email and cases of unknown senders")
	f.StringVar(&in.Acknowledge, "acknowledge", "", "name of the template that confirms a new case")
	f.BoolVar(&in.Paused, "paused", false, "do not fetch email")
	f.StringVar(&in.Connection.IMAP, "imap", "", "IMAP server as host:port")
	f.StringVar(&in.Connection.SMTP, "smtp", "", "SMTP server as host:port (default: the company's)")
	f.BoolVar(&in.Connection.Plain, "plain", false, "do not use TLS; only for a server on the master's machine")
	f.StringSliceVar(&in.Connection.Folders, "folders", nil, "folders to read (default: the inbox, sent email and spam)")
	f.StringVar(&in.Connection.Since, "since", "", "skip email that arrived before this date, YYYY-MM-DD")
	f.StringVar(&in.Connection.User, "user", "", "user name (default: the address)")
	f.StringVar(&in.passwordFile, "password-file", "", "file with the password, or - for standard input")
}

func (in *mailboxFlags) readSecrets(c *cli.Env) (err error) {
	if in.passwordFile != "" {
		in.Connection.Provider = ""
		in.Connection.Password, err = readSecretFile(c, in.passwordFile)
	}
	return err
}

func readSecretFile(c *cli.Env, path string) (string, error) {
	b, err := cli.ReadInput(c, path, maxInputBytes)
	return strings.TrimRight(string(b), "\r\n"), err
}

func mailboxRegister(c *cli.Env) *cobra.Command {
	var in api.MailProviderInput
	var secretFile string
	var remove bool
	cmd := &cobra.Command{
		Use:     "register PROVIDER",
		Short:   "Save the company's OAuth client for google or microsoft",
		Args:    cli.WantArgs("PROVIDER"),
		Example: "  tradepost channel mailbox register microsoft --tenant example.com --client-id 6731de76 --secret-file secret.txt",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) (err error) {
			if remove {
				if err := cl.Mailboxes().RemoveProvider(ctx, args[0]); err != nil {
					return err
				}
				return cli.PrintDone(c, "removed", "provider "+args[0])
			}
			if secretFile == "" {
				return cli.UsageError("--secret-file", "give the file with the client secret")
			}
			if in.ClientSecret, err = readSecretFile(c, secretFile); err != nil {
				return err
			}
			p, err := cl.Mailboxes().SetProvider(ctx, args[0], in)
			if err != nil {
				return err
			}
			return c.Print(cli.NewDetail(p), func(w io.Writer) {
				fmt.Fprintln(w, "Register this redirect URI with the provider:", cli.Sanitize(p.RedirectURI))
			})
		})}
	f := cmd.Flags()
	f.StringVar(&in.ClientID, "client-id", "", "ID of the OAuth client")
	f.StringVar(&secretFile, "secret-file", "", "file with the client secret, or - for standard input")
	f.StringVar(&in.Tenant, "tenant", "", "directory ID or domain, for microsoft")
	f.BoolVar(&remove, "remove", false, "remove the registration")
	return cmd
}
