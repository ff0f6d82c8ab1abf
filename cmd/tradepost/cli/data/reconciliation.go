package data

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// writeReconciliation writes the rows, amounts and dropped columns of each file. The caller writes the total counts.
func writeReconciliation(w io.Writer, list []api.Reconciliation, dryRun bool) {
	if len(list) == 1 {
		fmt.Fprintf(w, "\nrows read: %d\n", list[0].Read)
	} else if len(list) > 1 {
		writeFileCounts(w, list, dryRun)
	}
	writeSums(w, list, dryRun)
	writeDroppedColumns(w, list)
}

func writeFileCounts(w io.Writer, list []api.Reconciliation, dryRun bool) {
	created, updated := "created", "updated"
	if dryRun {
		created, updated = "to create", "to update"
	}
	g := cli.NewGrid("file", "entity", "read", created, updated, "unchanged", "failed", "skipped")
	g.RightAligned, g.NoTruncate = []int{2, 3, 4, 5, 6, 7}, true
	for _, r := range list {
		n := r.Counts
		g.Add(r.File, r.Entity, r.Read, n.Created, n.Updated, n.Unchanged, n.Failed, n.Skipped)
	}
	fmt.Fprintln(w)
	g.Render(w)
}

func writeSums(w io.Writer, list []api.Reconciliation, dryRun bool) {
	if !slices.ContainsFunc(list, func(r api.Reconciliation) bool { return len(r.Sums) > 0 }) {
		return
	}
	stored := "stored"
	if dryRun {
		stored = "to store"
	}
	g := cli.NewGrid("file", "sum of", "currency", "read", stored, "result")
	g.RightAligned, g.NoTruncate = []int{3, 4}, true
	for _, r := range list {
		for _, s := range r.Sums {
			result := "equal"
			if s.Read != s.Stored {
				result = "different"
			}
			g.Add(r.File, r.Entity+"."+s.Field, s.Currency, s.Read, s.Stored, result)
		}
	}
	fmt.Fprintln(w)
	g.Render(w)
}

// writeDifferences names the values that a migration kept, and the edits that it replaced.
func writeDifferences(w io.Writer, list []api.SkippedRecord) {
	if len(list) == 0 {
		return
	}
	g := cli.NewGrid("entity", "id", "title", "field", "result", "reason")
	g.NoTruncate = true
	for _, s := range list {
		result := "kept"
		if s.Code != "" {
			result = "replaced"
		}
		g.Add(s.Entity, s.ID, s.Title, s.Field, result, s.Reason)
	}
	fmt.Fprintln(w)
	g.Render(w)
}

// writeDroppedColumns writes a paragraph for each file, because an export can have hundreds of such columns.
func writeDroppedColumns(w io.Writer, list []api.Reconciliation) {
	for _, r := range list {
		if len(r.NotKept) == 0 {
			continue
		}
		var columns []string
		for _, c := range r.NotKept {
			columns = append(columns, fmt.Sprintf("%s (%d)", c.Header, c.Rows))
		}
		writeWrappedList(w, "columns of "+r.File+" that are not kept (rows with a value)", columns)
	}
}

// writeWrappedList writes a heading and an indented paragraph of items.
func writeWrappedList(w io.Writer, heading string, items []string) {
	const width = 100
	fmt.Fprintf(w, "\n%s:\n", cli.Sanitize(heading))
	line := ""
	for _, item := range items {
		text := " " + cli.Sanitize(item) + ","
		if line != "" && len(line)+len(text) > width {
			fmt.Fprintf(w, " %s\n", line)
			line = ""
		}
		line += text
	}
	fmt.Fprintf(w, " %s\n", strings.TrimSuffix(line, ","))
}

// linesChangedAmounts reports whether an archive with opportunity lines has other amounts than its opportunities, although
// none of their rows or amounts was skipped.
func linesChangedAmounts(job api.Job) bool {
	if slices.ContainsFunc(job.Skipped, func(s api.SkippedRecord) bool { return s.Field == "amount" && s.Code == "" }) {
		return false
	}
	hasLines := func(r api.Reconciliation) bool { return r.Entity == "opportunity_line" }
	differs := func(s api.AmountSum) bool { return s.Field == "amount" && s.Read != s.Stored }
	return slices.ContainsFunc(job.Reconciliation, hasLines) && slices.ContainsFunc(job.Reconciliation, func(r api.Reconciliation) bool {
		return r.Entity == "opportunity" && r.Counts.Skipped == 0 && slices.ContainsFunc(r.Sums, differs)
	})
}
