package analyze

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// An analysis requests a result R for a query Q, and prints it.
type analysis[Q any, R cli.Aggregate] struct {
	kind    string // of the saved models that work with too little data for a fit; may be ""
	request func(client.Analytics, context.Context, Q) (R, crm.Freshness, error)
	write   func(io.Writer, R)
	rows    func(R) csvTable
}

// bind makes cmd run the analysis with q, which the flags of cmd fill in.
func (a analysis[Q, R]) bind(c *cli.Env, cmd *cobra.Command, q *Q) {
	asCSV := cmd.Flags().Bool("csv", false, "write the rows as CSV, with unrounded numbers")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		if *asCSV && c.Format != cli.FormatTable {
			return cli.UsageError("--csv", "cannot be combined with --output %s; use one of them", c.Format)
		}
		r, freshness, err := a.request(cl.Analytics(), ctx, *q)
		if crm.CodeOf(err) == analytics.CodeInsufficientData && a.kind != "" && c.Format == cli.FormatTable {
			noteSavedModels(ctx, c, cl, a.kind)
		}
		if err != nil {
			return err
		}
		defer cli.NoteFreshness(c, freshness)
		defer cli.NoteBasis(c, r)
		if !*asCSV {
			return c.Print(cli.NewDetail(r), func(w io.Writer) { a.write(w, r) })
		}
		t := a.rows(r)
		if t.omitted > 0 {
			c.Note("showing %d of %d rows", len(t.rows), len(t.rows)+t.omitted)
		}
		return t.write(c.Stdout)
	})
}

func noteSavedModels(ctx context.Context, c *cli.Env, cl *client.Client, kind string) {
	models, err := cl.Models().List(ctx)
	if err != nil {
		return // the caller reports the error of the analysis
	}
	var flags []string
	for _, m := range models.Items {
		if m.Kind == kind && m.Fit != nil {
			flags = append(flags, "--model "+m.Name)
		}
	}
	if len(flags) > 0 {
		c.Note("A saved model needs less data. Try %s.", strings.Join(flags, " or "))
	}
}

func addSourceFlag(cmd *cobra.Command, value *string) {
	cmd.Flags().StringVar(value, "source", "", "`documents` to analyze: orders or invoices (default orders, or invoices if there are none)")
	cli.CompleteFlagChoices(cmd, "source", "orders", "invoices")
}

// documentOf returns the singular of a result's source.
func documentOf(source string) string { return strings.TrimSuffix(source, "s") }
