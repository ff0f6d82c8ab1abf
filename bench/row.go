package main

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"
)

// A row is one line of the result table.
type row struct {
	operation string
	clients   int
	ours      string   // Tradepost's result
	peers     []string // the results that it is compared with, each as "name: result"
	ratio     string
	budget    string // the required figure; "" if there is none
	met       bool
	goal      string // the figure to aim for beyond the required one; "" if there is none
	goalMet   bool
}

const tableHeader = "| operation | clients | Tradepost | compared with | ratio | required | goal |\n|---|--:|---|---|--:|---|---|\n"

// requiredColumn is the index of the required figure in tableHeader.
const requiredColumn = 5

const metPrefix, notMetPrefix = "met: ", "NOT MET: "

// String formats the row as a line of a Markdown table.
func (r row) String() string {
	clients := ""
	if r.clients > 0 {
		clients = fmt.Sprint(r.clients)
	}
	cells := []string{r.operation, clients, r.ours, strings.Join(r.peers, "<br>"), r.ratio, verdict(r.budget, r.met), verdict(r.goal, r.goalMet)}
	return "| " + strings.Join(mapSlice(cells, func(c string) string { return cmp.Or(c, "-") }), " | ") + " |"
}

// verdict says whether a target is met. It returns "" if there is no target.
func verdict(target string, met bool) string {
	switch {
	case target == "":
		return ""
	case met:
		return metPrefix + target
	}
	return notMetPrefix + target
}

// atMost returns r with upper limits on its figure v.
func atMost[V cmp.Ordered](r row, v, required, goal V, format func(V) string) row {
	r.budget, r.met = "≤ "+format(required), v <= required
	r.goal, r.goalMet = "≤ "+format(goal), v <= goal
	return r
}

// atLeast returns r with lower limits on its figure v.
func atLeast(r row, v, required, goal float64, format func(float64) string) row {
	r.budget, r.met = "≥ "+format(required), v >= required
	r.goal, r.goalMet = "≥ "+format(goal), v >= goal
	return r
}

// inUnit returns a function that formats a whole number with a unit.
func inUnit(unit string) func(float64) string {
	return func(v float64) string { return formatThousands(v) + " " + unit }
}

// timesPeer returns a function that formats a multiple of a peer's speed.
func timesPeer(peer string) func(float64) string {
	return func(v float64) string { return fmt.Sprintf("%g × %s", v, peer) }
}

// scaled returns the share of a time limit that applies to a fraction of the full workload.
func scaled(limit time.Duration, fraction float64) time.Duration {
	return time.Duration(float64(limit) * fraction)
}

// verdicts formats the rows that have a required figure as a table for a terminal.
func verdicts(rows []row) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STATUS\tREQUIRED\tRATIO\tRESULT\tCLIENTS\tOPERATION")
	var met, all int
	for _, r := range rows {
		if r.budget == "" {
			continue
		}
		status := "NOT MET"
		if all++; r.met {
			status, met = "met", met+1
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\n", status, r.budget, cmp.Or(r.ratio, "-"), r.ours, max(r.clients, 1), r.operation)
	}
	if _ = w.Flush(); all == 0 { // a strings.Builder does not fail
		return ""
	}
	return fmt.Sprintf("%s\n%d of %d required figures are met.\n", &out, met, all)
}

// formatDuration formats a duration with about three significant digits.
func formatDuration(d time.Duration) string {
	switch {
	case d < time.Microsecond:
		return fmt.Sprintf("%d ns", d.Nanoseconds())
	case d < time.Millisecond:
		return formatNumber(float64(d)/1e3) + " µs"
	case d < time.Second:
		return formatNumber(float64(d)/1e6) + " ms"
	}
	return formatNumber(d.Seconds()) + " s"
}

func formatNumber(v float64) string {
	switch {
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}

// formatThousands formats v as an integer with thousands separators.
func formatThousands(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
