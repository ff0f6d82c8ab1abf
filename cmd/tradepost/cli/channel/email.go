package channel

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

func emailCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "email", Short: "Send and read email",
		Long: `Send and read email. Each email is an activity; to list them, run "tradepost record list activity".`},
		emailSend(c),
		emailAction(c, "show", "Show an email and its delivery state", client.Emails.Get),
		emailAction(c, "cancel", "Make a queued email a draft again", client.Emails.Cancel))
}

func emailAction(c *cli.Env, use, short string, call func(client.Emails, context.Context, string) (api.Email, error)) *cobra.Command {
	return &cobra.Command{
		Use:     use + " ID",
		Short:   short,
		Args:    cli.WantArgs("ID"),
		Example: "  tradepost channel email " + use + " 01890f3e-7c5a-7d2b-8e4f-0123456789ab",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			m, err := call(cl.Emails(), ctx, args[0])
			if err != nil {
				return err
			}
			return printEmail(c, m)
		})}
}

func printEmail(c *cli.Env, m api.Email) error {
	from := m.From
	if m.AuthenticationFailed {
		from += " (authentication failed)"
	}
	headers := [][2]string{{"ID", m.ID}, {"Date", m.At.In(c.Location()).Format(time.DateTime)}, {"From", from}, {"To", m.To}, {"Cc", m.Cc}, {"Bcc", m.Bcc},
		{"Subject", m.Subject}, {"Delivery", m.Delivery}, {"Details", m.DeliveryNote}}
	for _, f := range slices.Concat(m.Attachments, m.Images) {
		headers = append(headers, [2]string{"File", fmt.Sprintf("%s (%s, %s)", f.Name, cli.FormatBytes(f.Size), f.ID)})
	}
	return c.Print(cli.NewDetail(m), func(w io.Writer) {
		for _, h := range headers {
			if h[1] != "" {
				fmt.Fprintf(w, "%-9s %s\n", h[0]+":", cli.Sanitize(h[1]))
			}
		}
		for line := range strings.SplitSeq("\n"+m.Text, "\n") {
			fmt.Fprintln(w, cli.Sanitize(line))
		}
	})
}

// sendFlags are the flags of "email send".
type sendFlags struct {
	api.NewEmail
	template, htmlFile string
	files              []string
}

func emailSend(c *cli.Env) *cobra.Command {
	var in sendFlags
	cmd := &cobra.Command{
		Use:               "send [ENTITY] ID",
		Short:             "Send a new email about a record, a draft, or an email that failed",
		Args:              cli.WantArgs("ID", "[ID]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Send an email with your signature, and put it on the record's timeline. To reply to an email or
forward it, name its activity. At an offline branch, the email waits until the branch reconnects.

Without ENTITY, send a draft, or an email that failed or whose outcome is unknown, as it is.

In HTML, an image with the source cid:NAME shows the attached file with that name.`,
		Example: "  tradepost channel email send quote 01890f3e-7c5a-7d2b-8e4f-0123456789ab --template Quote --pdf",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			if len(args) == 1 {
				return in.sendSaved(ctx, c, cl, args[0])
			}
			if err := cli.ResolveNames(ctx, cl, args[0], args[1:2]); err != nil {
				return err
			}
			draft, err := in.propose(ctx, cl, args[0], args[1])
			if err == nil {
				err = in.complete(c, draft)
			}
			if err != nil {
				return err
			}
			m, err := in.send(ctx, c, cl)
			if err != nil {
				return err
			}
			return printEmail(c, m)
		})}
	f := cmd.Flags()
	f.StringVar(&in.From, "from", "", "address of a mailbox (default: the one that received the email, or your own)")
	f.StringArrayVar(&in.To, "to", nil, "recipient; can be repeated (default: the record's contact)")
	f.StringArrayVar(&in.Cc, "cc", nil, "recipient of a copy; can be repeated")
	f.StringArrayVar(&in.Bcc, "bcc", nil, "hidden recipient of a copy; can be repeated")
	f.StringVar(&in.Subject, "subject", "", "subject (default: the template's)")
	f.StringVar(&in.Text, "text", "", "body as plain text")
	f.StringVar(&in.htmlFile, "html-file", "", "file with the body as HTML, or - for standard input")
	f.StringVar(&in.template, "template", "", "name of a template, which is used in the recipient's language")
	f.StringArrayVar(&in.files, "attach", nil, "file to attach; can be repeated")
	f.BoolVar(&in.AttachPDF, "pdf", false, "attach the PDF of the quote, order, invoice or credit note")
	f.BoolVar(&in.Draft, "draft", false, "save it without sending")
	f.BoolVar(&in.Forward, "forward", false, "forward the email with its attachments")
	f.BoolVar(&in.Quote, "quote", false, "include the original in a reply")
	cmd.MarkFlagsMutuallyExclusive("forward", "quote")
	cmd.MarkFlagsMutuallyExclusive("text", "html-file", "template")
	return cmd
}

// sendSaved sends an existing email. It refuses flags, which would have no effect.
func (in *sendFlags) sendSaved(ctx context.Context, c *cli.Env, cl *client.Client, id string) error {
	if !reflect.ValueOf(*in).IsZero() {
		return cli.UsageError(id, "a saved email is sent as it is; to write a new one, pass ENTITY and ID")
	}
	m, err := cl.Emails().Send(ctx, id)
	if err != nil {
		return err
	}
	return printEmail(c, m)
}

func (in *sendFlags) propose(ctx context.Context, cl *client.Client, entity, id string) (api.EmailDraft, error) {
	if in.Forward && entity == "activity" { // the node refuses any other
		return cl.Emails().ComposeForward(ctx, id, in.template)
	}
	return cl.Emails().Compose(ctx, entity, id, in.template)
}

// complete takes what the flags leave out from the node's proposal.
func (in *sendFlags) complete(c *cli.Env, draft api.EmailDraft) error {
	body := draft.HTML
	switch {
	case in.Text != "":
		body = mailhtml.FromText(in.Text)
	case in.htmlFile != "":
		b, err := cli.ReadInput(c, in.htmlFile, maxInputBytes)
		if err != nil {
			return err
		}
		body = string(b)
	case in.template == "" && !in.Forward:
		return cli.UsageError("--text", "give the body with --text, --html-file or --template")
	}
	in.Entity, in.Record, in.Text, in.HTML = draft.Entity, draft.Record, "", body+draft.Signature
	in.From, in.Subject = cmp.Or(in.From, draft.From), cmp.Or(in.Subject, draft.Subject)
	var warnings []string
	if len(draft.Missing) > 0 {
		warnings = append(warnings, "these merge fields are empty: "+strings.Join(draft.Missing, ", "))
	}
	if in.To == nil {
		if in.To = draft.To; draft.OptedOut {
			warnings = append(warnings, "the recipient has opted out of email")
		}
	}
	if len(warnings) == 0 || in.Draft {
		return nil
	}
	return c.Confirm("send the email although " + strings.Join(warnings, ", and "))
}

func (in *sendFlags) send(ctx context.Context, c *cli.Env, cl *client.Client) (api.Email, error) {
	if len(in.files) == 0 {
		return cl.Emails().Create(ctx, in.NewEmail)
	}
	for _, path := range in.files { // so that a wrong path leaves no draft behind
		f, err := c.Open(path)
		if err != nil {
			return api.Email{}, cli.LocalError("attach", path, err)
		}
		f.Close()
	}
	draft := in.NewEmail
	draft.Draft = true
	m, err := cl.Emails().Create(ctx, draft)
	if err != nil {
		return m, err
	}
	for _, path := range in.files {
		if _, err := cli.Attach(ctx, c, cl, "activity", m.ID, path); err != nil {
			c.Note("the email was not sent; its draft is the activity %s", m.ID)
			return m, err
		}
	}
	if in.Draft {
		return cl.Emails().Get(ctx, m.ID)
	}
	return cl.Emails().Send(ctx, m.ID)
}
