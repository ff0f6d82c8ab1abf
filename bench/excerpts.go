package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// An excerpt is a table of selected figures. It appears on the results page, and between two markers in a
// file of the documentation.
type excerpt struct {
	file  string
	table func(page) string // leaves out the figures that the page does not have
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
	usersFigure    = regexp.MustCompile(`^([\d,]+) users`)
	bytesFigure    = regexp.MustCompile(`^([\d.]+ (?:B|MB a day|MiB))(?:[ ;,]|$)`)
)

var excerpts = []excerpt{{"README.md", page.summaryTable}, {"docs/operations/installation.md", page.capacityTable}}

// summaryQuotes pairs each figure of the summary with a peer that is called in the same way as Tradepost.
var summaryQuotes = []struct {
	quote
	peer string
}{
	{quote{"List at a branch, 80 ms from head office", opUserList + ", round trip 80ms", 1, durationFigure}, fromHeadOffice},
	{quote{"List over HTTP, the median ratio of 50 filters and sorts", opListsMedian, 1, durationFigure}, postgres},
	{quote{"The worst ratio of those lists", opListsWorst, 1, durationFigure}, postgres},
	{quote{"First list after a start", opFirstList, 1, durationFigure}, postgres},
	{quote{"Saves at a branch over HTTP, 64 clients", opSaveHTTP, 64, rateFigure}, postgres},
	{quote{"Commits by three masters over HTTP, 64 clients", opCommitHTTP, 64, rateFigure}, etcd},
	{quote{"Indexed list, in process", opListIndexed, 1, durationFigure}, sqliteDB},
	{quote{"Repeated report over 300,000 order lines, in process", opRevenue, 1, durationFigure}, sqliteDB},
	{quote{"Durable write, in process", opCommit, 1, durationFigure}, sqliteDB},
	{quote{"Durable writes in process, 64 clients", opSaveInProcess, 64, rateFigure}, sqliteDB},
	{quote{"Sync of 100,000 offline edits, against direct commits", opCatchUp, 0, rateFigure}, busyMasters},
}

var capacityQuotes = []quote{
	{"Users of a branch with 500,000 records, p99 within 100 ms", opWorkdayUsers, 0, usersFigure},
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
}

func (p page) summaryTable() string {
	var w strings.Builder
	w.WriteString("| Operation | Tradepost | Compared with | Tradepost is | Date |\n|---|--:|---|---|---|\n")
	for _, q := range summaryQuotes {
		cells, date := p.find(q.operation, q.clients)
		if cells == nil {
			continue
		}
		if _, result, ran := strings.Cut(cells[3], q.peer+": "); ran {
			our, their := firstGroup(q.figure, cells[2]), firstGroup(q.figure, result)
			fmt.Fprintf(&w, "| %s | %s | %s: %s | %s | %s |\n", q.label, our, q.peer, their, compareSpeeds(our, their), date)
		}
	}
	return w.String()
}

// compareSpeeds says how much faster or slower the first of two rates or durations is.
func compareSpeeds(our, their string) string {
	ratio := perSecond(our) / perSecond(their)
	if ratio < 1 {
		return formatNumber(1/ratio) + "× slower"
	}
	return formatNumber(ratio) + "× faster"
}

// perSecond converts a figure such as "1,000/s" or "1.00 ms" to operations per second. It returns NaN for other text.
func perSecond(figure string) float64 {
	figure = strings.NewReplacer(" ", "", ",", "", "/s", "").Replace(figure)
	if rate, err := strconv.ParseFloat(figure, 64); err == nil {
		return rate
	}
	if d, err := time.ParseDuration(figure); err == nil {
		return 1 / d.Seconds()
	}
	return math.NaN()
}

func (p page) capacityTable() string {
	var w strings.Builder
	w.WriteString("| Measurement | Result | Date |\n|---|--:|---|\n")
	for _, q := range capacityQuotes {
		if cells, date := p.find(q.operation, q.clients); cells != nil {
			fmt.Fprintf(&w, "| %s | %s | %s |\n", q.label, firstGroup(q.figure, cells[2]), date)
		}
	}
	return w.String()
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
