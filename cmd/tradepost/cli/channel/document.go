package channel

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

func pdfCommand(c *cli.Env) *cobra.Command {
	var language string
	entities := []string{"quote", "order", "invoice", "credit_note"}
	cmd := &cobra.Command{
		Use:       "pdf ENTITY ID|NUMBER",
		Short:     "Write a quote, order, invoice or credit note to standard output as a PDF",
		Args:      cli.WantArgs("ENTITY", "ID"),
		ValidArgs: entities,
		Example:   "  tradepost channel pdf invoice 01890f3e-7c5a-7d2b-8e4f-0123456789ab >invoice.pdf",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			if !slices.Contains(entities, args[0]) {
				return cli.UsageError("ENTITY", "must be quote, order, invoice or credit_note")
			}
			if err := cli.ResolveNames(ctx, cl, args[0], args[1:2]); err != nil {
				return err
			}
			pdf, err := cl.Documents().PDF(ctx, args[0], args[1], language)
			if err == nil {
				_, err = c.Stdout.Write(pdf)
			}
			return err
		})}
	cmd.Flags().StringVar(&language, "language", "", "en, fr, es or sk (default: the contact's language)")
	return cmd
}

// mergeTextFlags adds the flags for the text of a letter, and returns a function that reads it.
func mergeTextFlags(c *cli.Env, cmd *cobra.Command) func() (api.MergeText, error) {
	var text api.MergeText
	var plain, htmlFile string
	f := cmd.Flags()
	f.StringVar(&text.Template, "template", "", "name of a template")
	f.StringVar(&text.Subject, "subject", "", "subject, with merge fields")
	f.StringVar(&plain, "text", "", "body as plain text, with merge fields")
	f.StringVar(&htmlFile, "html-file", "", "file with the body as HTML, or - for standard input")
	f.StringVar(&text.Language, "language", "", "language of the text (default: the recipient's for a template, otherwise yours)")
	cmd.MarkFlagsMutuallyExclusive("template", "text", "html-file")
	return func() (api.MergeText, error) {
		if plain != "" {
			text.HTML = mailhtml.FromText(plain)
		}
		if htmlFile == "" {
			return text, nil
		}
		b, err := cli.ReadInput(c, htmlFile, maxInputBytes)
		text.HTML = string(b)
		return text, err
	}
}

func letterCommand(c *cli.Env) *cobra.Command {
	var in api.MailMergeRequest
	var path string
	var dryRun bool
	cmd := &cobra.Command{
		Use:               "letter ENTITY [ID...]",
		Short:             "Create letters as one PDF, and log them on the timeline",
		Args:              cli.WantArgs("ENTITY", "[ID...]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Create a letter for each of up to 500 records, and write them all to one PDF. The output lists
the records that get no letter, such as those without an address. More than one record needs
the export permission.`,
		Example: `  tradepost channel letter contact --view "Key contacts" --template Letter --file letters.pdf`}
	readText := mergeTextFlags(c, cmd)
	f := cmd.Flags()
	f.StringVar(&path, "file", "", "PDF file to write")
	f.StringVar(&in.View, "view", "", "name of a saved view")
	f.StringVar(&in.Filter, "filter", "", "filter expression")
	f.StringVar(&in.Sort, "sort", "", "fields to sort by; prefix a field with - for descending order")
	f.StringVar(&in.Window, "window", "", "side of the envelope's window: left or right (default: by the letterhead's country)")
	f.BoolVar(&dryRun, "dry-run", false, "write the PDF without logging the letters")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		switch in.Entity = args[0]; {
		case path == "":
			return cli.UsageError("--file", "is required; name the PDF file to write")
		case len(args) > 1:
			in.Records = args[1:]
		case in.View+in.Filter == "":
			return cli.UsageError("ID", "name the records, or pass --view or --filter")
		}
		if in.MergeText, err = readText(); err != nil {
			return err
		}
		out, err := writeLetters(cmd.Context(), c, in, path, dryRun)
		if err != nil {
			return err
		}
		return printLetters(c, out)
	}
	return cmd
}

// writeLetters starts with a preview, so that a bad request leaves the file alone, and a bad path logs no letters.
func writeLetters(ctx context.Context, c *cli.Env, in api.MailMergeRequest, path string, dryRun bool) (out api.MailMerge, err error) {
	cl, err := c.Client()
	if err != nil {
		return out, err
	}
	if err := cli.ResolveNames(ctx, cl, in.Entity, in.Records); err != nil {
		return out, err
	}
	if out, err = cl.Documents().PreviewLetters(ctx, in); err != nil || len(out.Letters) == 0 {
		return out, err
	}
	file, err := c.Create(path)
	if err != nil {
		return out, err
	}
	if !dryRun {
		out, err = cl.Documents().CreateLetters(ctx, in)
	}
	if err == nil {
		_, err = file.Write(out.PDF)
	}
	return out, cmp.Or(err, file.Close())
}

func printLetters(c *cli.Env, out api.MailMerge) error {
	out.PDF = nil
	g := cli.NewGrid("record", "title", "pages", "note")
	for _, l := range out.Letters {
		g.Add(l.Record, l.Title, l.Pages, missingNote(l.Missing))
	}
	for _, s := range out.Skipped {
		g.Add(s.Record, s.Title, 0, "skipped: "+s.Message)
	}
	if err := c.Print(cli.NewDetail(out), g.Render); err != nil || len(out.Letters) > 0 {
		return err
	}
	return cli.UsageError("records", "none of them can get a letter, so no file was written")
}

func missingNote(fields []string) string {
	if len(fields) == 0 {
		return ""
	}
	return "no value for " + strings.Join(fields, ", ")
}

func faxCommand(c *cli.Env) *cobra.Command {
	var in api.FaxRequest
	cmd := &cobra.Command{
		Use:               "fax ENTITY ID|NAME",
		Short:             "Send a letter or a sales document by fax",
		Args:              cli.WantArgs("ENTITY", "ID"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Send a fax through the company's email-to-fax gateway. Without a text, it sends the PDF of a
quote, order, invoice or credit note. To follow the delivery, run "tradepost channel email show".`,
		Example: "  tradepost channel fax invoice 01890f3e-7c5a-7d2b-8e4f-0123456789ab"}
	readText := mergeTextFlags(c, cmd)
	cmd.Flags().StringVar(&in.Number, "number", "", "fax number (default: that of the contact or the account)")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) (err error) {
		if err := cli.ResolveNames(ctx, cl, args[0], args[1:2]); err != nil {
			return err
		}
		in.Entity, in.Record = args[0], args[1]
		if in.MergeText, err = readText(); err != nil {
			return err
		}
		fax, err := cl.Documents().SendFax(ctx, in)
		if err != nil {
			return err
		}
		if len(fax.Missing) > 0 {
			c.Note("%s", missingNote(fax.Missing))
		}
		return c.Print(cli.NewDetail(fax), func(w io.Writer) {
			fmt.Fprintf(w, "Queued fax %s to %s (%s)\n", fax.Activity, cli.Sanitize(fax.Number), cli.FormatCount(fax.Pages, "page"))
		})
	})
	return cmd
}
