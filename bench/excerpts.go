package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// An excerpt is a table of selected figures. It appears on the results page, and between two markers in a
// file of the documentation.
type excerpt struct {
	title, file string
	withPeers   bool
	quotes      []quote
}

const (
	excerptStart = "<!-- make bench writes this table -->\n"
	excerptEnd   = "<!-- end of table -->\n"
)

// A quote is one figure of a row.
type quote struct {
	label     string
	operation string
	clients   int            // 0 if the operation has only one row
	figure    *regexp.Regexp // its first group matches the figure in a result
}

var (
	rateFigure     = regexp.MustCompile(`([\d,]+(?: \w+)?/s)`)
	durationFigure = regexp.MustCompile(`([\d.]+ [nµm]?s)\b`) // the first duration, which is the p50 of a comparison
	p99Figure      = regexp.MustCompile(`p99 ([\d.]+ [nµm]?s)\b`)
	bytesFigure    = regexp.MustCompile(`^([\d.]+ (?:B|MB a day|MiB))(?:[ ;,]|$)`)
)

var excerpts = []excerpt{
	{title: "Summary", file: "README.md", withPeers: true, quotes: []quote{
		{"List at a branch, 80 ms from head office", opUserList + ", round trip 80ms", 1, durationFigure},
		{"Save at that branch", opUserSave + ", round trip 80ms", 1, durationFigure},
		{"Filtered, sorted list of 50 accounts", opListIndexed, 1, durationFigure},
		{"Revenue report over 300,000 order lines", opRevenue, 1, durationFigure},
		{"The same report, first run", opRevenueCold, 1, durationFigure},
		{"Durable local write", opCommit, 1, durationFigure},
		{"Durable local writes, 64 clients", opCommit, 64, rateFigure},
		{"Writes through three masters, 64 clients", opConsensus, 64, rateFigure},
		{"Sync 100,000 offline edits over loopback", opCatchUp, 0, durationFigure},
		{"Local write during that sync, 99th percentile", opCatchUpWrite, 1, p99Figure},
		{"Edit visible at another branch, 200 ms round trip", opVisible + ", round trip 200ms", 1, durationFigure},
	}},
	{title: "Capacity", file: "docs/operations/installation.md", quotes: []quote{
		{"Edits committed by three masters, one client", opConsensus, 1, rateFigure},
		{"Edits committed by three masters, 64 clients", opConsensus, 64, rateFigure},
		{"Edits saved by a replica, one client", opCommit, 1, rateFigure},
		{"Edits saved by a replica, 64 clients", opCommit, 64, rateFigure},
		{"Reads by ID over HTTP, 16 clients", opPointHTTP, 16, rateFigure},
		{"Overview of a large customer, p50", opOverview, 1, durationFigure},
		{"Search by name, p50", opSearchName, 1, durationFigure},
		{"Import", opImport, 1, rateFigure},
		{"Additional memory during an import", opImportMemory, 0, bytesFigure},
		{"Memory of a node with 500,000 records", opMemory, 0, bytesFigure},
		{"Memory of that node after reports", opMemoryReports, 0, bytesFigure},
		{"Restart of that node", opRestart, 0, durationFigure},
		{"Initial sync of that node over loopback", opBootstrap, 1, durationFigure},
		{"WAN traffic of an idle replica", opIdle, 0, bytesFigure},
		{"WAN traffic to a replica for one changed field", opWireField + ", alone", 0, bytesFigure},
		{"Start of a replica with 100,000 pending edits", opReopen, 0, durationFigure},
		{"Sync of those edits over loopback", opCatchUp, 0, durationFigure},
	}},
}

// table formats the excerpt. It leaves out the figures that the page does not have.
func (e excerpt) table(p page) string {
	header := "| Measurement | Result | Date |\n|---|--:|---|\n"
	if e.withPeers {
		header = "| Operation | Tradepost | Compared with | Date |\n|---|--:|---|---|\n"
	}
	var w strings.Builder
	for _, q := range e.quotes {
		cells, date := p.find(q.operation, q.clients)
		if cells == nil {
			continue
		}
		out := []string{q.label, firstGroup(q.figure, cells[2])}
		if e.withPeers {
			out = append(out, q.peerFigures(cells[3]))
		}
		fmt.Fprintf(&w, "| %s | %s |\n", strings.Join(out, " | "), date)
	}
	return header + w.String()
}

// peerFigures returns the quoted figure of each peer in a cell.
func (q quote) peerFigures(cell string) string {
	var figures []string
	for peer := range strings.SplitSeq(cell, "<br>") {
		if name, result, ok := strings.Cut(peer, ": "); ok {
			figures = append(figures, name+" "+firstGroup(q.figure, result))
		}
	}
	return strings.Join(figures, ", ")
}

// update replaces the table in the excerpt's file.
func (e excerpt) update(root string, p page) error {
	path := filepath.Join(root, e.file)
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(text), excerptStart)
	_, after, ok := strings.Cut(rest, excerptEnd)
	if !ok {
		return fmt.Errorf("%s has no table to update: add the lines %q and %q", path, excerptStart, excerptEnd)
	}
	return os.WriteFile(path, []byte(before+excerptStart+"\n"+e.table(p)+"\n"+excerptEnd+after), 0o644)
}
