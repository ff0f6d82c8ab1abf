package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// syncStateOf returns the node's sync state, or "" if it is a master or its state is unknown.
func syncStateOf(n api.Node) api.SyncState {
	if n.SyncStatus == nil {
		return ""
	}
	return n.SyncStatus.State
}

func formatSyncState(s api.SyncState) string { return strings.ReplaceAll(string(s), "_", " ") }

// formatSync describes the state, the work that is left, and the rate and estimate if they are known.
func formatSync(s api.SyncStatus) string {
	state := formatSyncState(s.State)
	if len(s.Stalled) > 0 {
		state += " (" + strings.Join(s.Stalled, ", ") + ")"
	}
	var details []string
	if left := formatBacklog(s.Records, "record", s.Downloads); left != "" {
		details = append(details, left+" to receive")
	}
	if left := formatBacklog(s.Edits, "edit", s.Uploads); left != "" {
		details = append(details, left+" to send")
	}
	if s.BytesPerSecond > 0 {
		details = append(details, fmt.Sprintf("%.1f kbit/s", float64(s.BytesPerSecond)/125))
	}
	if s.RemainingSeconds > 0 {
		details = append(details, "about "+formatSeconds(float64(s.RemainingSeconds))+" left")
	}
	if len(details) == 0 {
		return state
	}
	return state + ": " + strings.Join(details, ", ")
}

func formatBacklog(count int, noun string, files api.FileBacklog) string {
	var parts []string
	if count > 0 {
		parts = append(parts, cli.FormatCount(count, noun))
	}
	if files.Files > 0 {
		parts = append(parts, fmt.Sprintf("%s (%s)", cli.FormatCount(files.Files, "file"), cli.FormatBytes(files.Bytes)))
	}
	return strings.Join(parts, " and ")
}

func formatTrafficToday(days []api.TrafficDay, now time.Time) string {
	if len(days) == 0 {
		return ""
	}
	today := api.TrafficOn(days, now)
	return cli.FormatBytes(today.Received + today.Sent)
}

// formatTraffic summarizes days, which must not be empty.
func formatTraffic(days []api.TrafficDay, now time.Time) string {
	var total int64
	for _, d := range days {
		total += d.Received + d.Sent
	}
	return fmt.Sprintf("%s today, %s since %s", formatTrafficToday(days, now), cli.FormatBytes(total), days[0].Date)
}

func writeTraffic(w io.Writer, days []api.TrafficDay) {
	if len(days) == 0 {
		return
	}
	g := cli.NewGrid("day (UTC)", "received", "sent", "total")
	g.RightAligned = []int{1, 2, 3}
	for _, d := range slices.Backward(days) {
		g.Add(d.Date, cli.FormatBytes(d.Received), cli.FormatBytes(d.Sent), cli.FormatBytes(d.Received+d.Sent))
	}
	fmt.Fprintln(w, "\nTraffic with other nodes:")
	g.Render(w)
}
