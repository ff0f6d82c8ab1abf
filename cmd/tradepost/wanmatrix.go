package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func (c *cli) notePartial(partial bool) {
	if partial {
		c.note("this node reaches no master: what it tells of other nodes is old or missing")
	}
}

func (c *cli) wanTable(ctx context.Context) (wan.Table, error) {
	api, err := c.client()
	if err != nil {
		return wan.Table{}, err
	}
	t, err := api.WanMatrix(ctx)
	c.notePartial(t.Partial)
	return t.Table, err
}

func (c *cli) wanMatrix() *cobra.Command {
	cmd := &cobra.Command{
		Use: "matrix [SITE...]", Short: "Show the round trips between all locations",
		Long: `Show the median round trip in milliseconds from each location to each other, or among
the sites and cities named. What nobody has measured is imported, estimated, or left
open, and marked so. tradepost wan links has the figures behind it.`,
		Example: "  tradepost wan matrix\n  tradepost wan matrix lisbon tokyo -o json",
		Args:    want("[SITE...]"), ValidArgsFunction: c.live(named("site", "name")),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := c.wanTable(cmd.Context())
		if err != nil {
			return err
		}
		if len(args) > 0 {
			if t, err = t.Among(args...); err != nil {
				return usage("", "%v", err)
			}
		}
		return c.print(one(t), func(w io.Writer) { showMatrix(w, t, c.now()) })
	}
	return cmd
}

// sourceMarks stand before the figures that no node has measured.
var sourceMarks = map[wan.Source]string{wan.Estimated: "~", wan.Imported: "i", wan.HTTP: "c", wan.Browser: "c"}

func showMatrix(w io.Writer, t wan.Table, now time.Time) {
	figures, oldest := map[[2]string]string{}, now
	for _, c := range t.Cells {
		figures[[2]string{c.From, c.To}] = sourceMarks[c.Source] + millisText(c.Millis)
		if c.At.Before(oldest) {
			oldest = c.At
		}
	}
	g := columns("ms")
	for i, from := range t.Locations {
		g.names, g.right = append(g.names, cell(from)), append(g.right, i+1)
		row := []any{from}
		for _, to := range t.Locations {
			figure, known := figures[[2]string{from, to}]
			if !known && from != to {
				figure = "?"
			}
			row = append(row, figure)
		}
		g.add(row...)
	}
	g.render(w)
	if len(t.Cells) == 0 {
		fmt.Fprintln(w, "\nNothing is measured yet; `tradepost wan probe` does it now.")
		return
	}
	fmt.Fprintf(w, "\n~ estimated   i imported   c measured by clients   ? unknown\nMatrix %s; its oldest figure is %s old.\n", t.Matrix().ID(), ago(now.Sub(oldest).Seconds()))
}

// millisText writes milliseconds so that a short time does not look like none.
func millisText(ms float64) string {
	if ms < 0.1 {
		return "<0.1"
	}
	return fmt.Sprintf("%.1f", ms)
}

func (c *cli) wanExport() *cobra.Command {
	return &cobra.Command{
		Use: "export", Short: "Write the round trips as CSV",
		Long: `Write the measured and imported round trips to standard output as from,to,rtt_ms,
which wan import, plan --rtt and dev --wan read. Estimates and unknown pairs have no line.`,
		Example: "  tradepost wan export > measured.csv", Args: want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := c.wanTable(cmd.Context())
			if err != nil {
				return err
			}
			return t.WriteCSV(c.stdout)
		},
	}
}

func (c *cli) wanImport() *cobra.Command {
	var forget bool
	cmd := &cobra.Command{
		Use: "import [FILE]", Short: "Give the cluster round trips for places where no node stands",
		Long: `Give the masters round trips from a CSV file, from,to,rtt_ms or a square table, instead
of those imported before. They count only for pairs that neither nodes nor admins have
measured. The name world stands for 24 cities, measured in July 2020. Ask a master.`,
		Example: "  tradepost wan import carrier.csv\n  tradepost wan import world\n  tradepost wan import --clear", Args: want("[FILE]"),
	}
	cmd.Flags().BoolVar(&forget, "clear", false, "forget what was imported")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if forget == (len(args) == 1) {
			return usage("FILE", "name a file, or say --clear")
		}
		api, err := c.client()
		if err != nil {
			return err
		}
		if forget {
			if err := api.ClearWan(cmd.Context()); err != nil {
				return err
			}
			return c.printDone("cleared", "the imported round trips")
		}
		m, err := c.roundTrips(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var csv bytes.Buffer
		if err := (wan.Table{Cells: m.Cells()}).WriteCSV(&csv); err != nil {
			return err
		}
		if err := api.ImportWan(cmd.Context(), &csv); err != nil {
			return err
		}
		return c.printDone("imported", "round trips between "+count(len(m.Sites), "location"))
	}
	return cmd
}

func (c *cli) demand(ctx context.Context) ([]wan.Demand, error) {
	api, err := c.client()
	if err != nil {
		return nil, err
	}
	counted, err := api.WanDemand(ctx)
	c.notePartial(counted.Partial)
	return counted.Items, err
}

func (c *cli) wanDemand() *cobra.Command {
	return &cobra.Command{Use: "demand", Short: "Show the requests a second of the last week, by where clients are and by role", Args: want(), RunE: func(cmd *cobra.Command, _ []string) error {
		counted, err := c.demand(cmd.Context())
		if err != nil {
			return err
		}
		g := columns("clients in", "application/s", "platform/s", "edits/s", "over")
		g.right = []int{1, 2, 3}
		rate := func(v float64) string { return fmt.Sprintf("%.3f", v) }
		for _, d := range counted {
			g.add(d.Location, rate(d.Requests["application"]), rate(d.Requests["platform"]), rate(d.Edits), ago(d.Seconds))
		}
		return c.print(list(counted), g.render)
	}}
}
