package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func warnIfPartial(c *cli.Env, partial bool) {
	if partial {
		c.Note("This node cannot reach a master, so its data about other nodes may be stale or missing.")
	}
}

func fetchWANTable(ctx context.Context, c *cli.Env) (wan.Table, error) {
	api, err := c.Client()
	if err != nil {
		return wan.Table{}, err
	}
	t, err := api.WAN().Matrix(ctx)
	warnIfPartial(c, t.Partial)
	return t.Table, err
}

func wanMatrix(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "matrix [SITE...]",
		Short: "Show round-trip times between locations",
		Long: `Show the median round-trip time, in milliseconds, between all locations or between the
given sites and cities. Unmeasured pairs are marked as imported, estimated or unknown.
For the underlying measurements, use "tradepost wan links".

A saved matrix has the columns from,to,rtt_ms, without the estimated and unknown pairs.
"wan import", "plan --rtt" and "dev --wan" accept it.`,
		Example:           "  tradepost wan matrix\n  tradepost wan matrix lisbon tokyo --save measured.csv",
		Args:              cli.WantArgs("[SITE...]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("site", "name")),
	}
	to := cmd.Flags().String("save", "", "CSV file to save the matrix to")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := fetchWANTable(cmd.Context(), c)
		if err != nil {
			return err
		}
		if len(args) > 0 {
			if t, err = t.Subset(args...); err != nil {
				return cli.UsageError("", "%v", err)
			}
		}
		if *to != "" {
			var csv bytes.Buffer
			if err := t.WriteCSV(&csv); err != nil {
				return err
			}
			if err := c.WriteFile(*to, csv.Bytes(), 0o644); err != nil {
				return cli.LocalError("write", *to, err)
			}
		}
		return c.Print(cli.NewDetail(t), func(w io.Writer) { showMatrix(w, t, c.Now()) })
	}
	return cmd
}

// sourcePrefixes maps the source of a round-trip time to the prefix that marks it in the printed matrix.
// Values that a node measured have no prefix.
var sourcePrefixes = map[wan.Source]string{wan.Estimated: "~", wan.Imported: "i", wan.HTTP: "c", wan.Browser: "c"}

func showMatrix(w io.Writer, t wan.Table, now time.Time) {
	cells, oldest := map[[2]string]string{}, now
	for _, c := range t.Cells {
		cells[[2]string{c.From, c.To}] = sourcePrefixes[c.Source] + formatMillis(c.Millis)
		if c.At.Before(oldest) {
			oldest = c.At
		}
	}
	g := cli.NewGrid("ms")
	for i, from := range t.Locations {
		g.ColumnNames, g.RightAligned = append(g.ColumnNames, cli.Cell(from)), append(g.RightAligned, i+1)
		row := []any{from}
		for _, to := range t.Locations {
			cell, known := cells[[2]string{from, to}]
			if !known && from != to {
				cell = "?"
			}
			row = append(row, cell)
		}
		g.Add(row...)
	}
	g.Render(w)
	if len(t.Cells) == 0 {
		fmt.Fprintln(w, "\nNo measurements yet. Run `tradepost wan probe` to measure now.")
		return
	}
	fmt.Fprintf(w, "\n~ estimated   i imported   c measured by clients   ? unknown\n"+
		"Matrix %s; the oldest value is %s old.\n",
		t.Matrix().ID(), formatSeconds(now.Sub(oldest).Seconds()))
}

// formatMillis formats milliseconds so that a very short time does not appear as zero.
func formatMillis(ms float64) string {
	if ms < 0.1 {
		return "<0.1"
	}
	return fmt.Sprintf("%.1f", ms)
}

func wanImport(c *cli.Env) *cobra.Command {
	var clearAll bool
	cmd := &cobra.Command{
		Use:   "import [FILE]",
		Short: "Import round-trip times for locations without a node",
		Long: `Import round-trip times from a CSV file, replacing any previous import. The file has the
columns from,to,rtt_ms or is a square matrix. Pass "world" as FILE for the 24 cities
of "tradepost dev", measured in July 2020.

Imported values apply only to pairs that have no measurement from a node or from
"tradepost wan probe --from-here". Run this command against a master.`,
		Example: "  tradepost wan import carrier.csv\n  tradepost wan import world\n  tradepost wan import --clear",
		Args:    cli.WantArgs("[FILE]"),
	}
	cmd.Flags().BoolVar(&clearAll, "clear", false, "delete the imported values")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if clearAll == (len(args) == 1) {
			return cli.UsageError("FILE", "specify a file, or pass --clear")
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		if clearAll {
			if err := api.WAN().ClearImported(cmd.Context()); err != nil {
				return err
			}
			return cli.PrintDone(c, "cleared", "imported round-trip times")
		}
		m, err := loadRTTMatrix(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		var csv bytes.Buffer
		if err := (wan.Table{Cells: m.Cells()}).WriteCSV(&csv); err != nil {
			return err
		}
		if err := api.WAN().Import(cmd.Context(), &csv); err != nil {
			return err
		}
		return cli.PrintDone(c, "imported", "round-trip times between "+cli.FormatCount(len(m.Sites), "location"))
	}
	return cmd
}

func fetchDemand(ctx context.Context, c *cli.Env) ([]wan.Demand, error) {
	api, err := c.Client()
	if err != nil {
		return nil, err
	}
	demands, err := api.WAN().Demand(ctx)
	warnIfPartial(c, demands.Partial)
	return demands.Items, err
}

func wanDemand(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "demand",
		Short:   "Show last week's request rates by location and service",
		Example: `  tradepost wan demand`,
		Args:    cli.WantArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			demands, err := fetchDemand(cmd.Context(), c)
			if err != nil {
				return err
			}
			g := cli.NewGrid("location", "application/s", "platform/s", "edits/s", "period")
			g.RightAligned = []int{1, 2, 3}
			rate := func(v float64) string { return fmt.Sprintf("%.3f", v) }
			for _, d := range demands {
				g.Add(d.Location, rate(d.Requests["application"]), rate(d.Requests["platform"]), rate(d.Edits), formatSeconds(d.Seconds))
			}
			return c.Print(cli.NewListing(demands), g.Render)
		},
	}
}
