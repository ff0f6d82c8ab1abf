package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Paths relative to the root of the repository.
const (
	resultsDir = "bench/results"
	pagePath   = resultsDir + "/README.md"
)

const pageIntro = `# Benchmark results

Each row compares Tradepost with a peer on the same machine in the same run: its HTTP API with a server over TCP, and
its calls in process with SQLite. The first and last rows compare Tradepost with itself. Times are medians for one client.
`

const detailsIntro = "`make bench`" + ` writes this page; [Benchmarks](../README.md) describes the method. Each section names its date and
machine. Compare figures only within a section.

A cell such as "1,000/s, 1 ms / 2 ms" gives the rate and the latency at p50 / p99. Unless a section says otherwise, the
ratio is Tradepost's rate divided by the fastest peer's, or by that of the peer in the required figure. A required
figure is a target that the project must meet, and a goal is one that it aims for. "First" is the time of the first request.
`

// A page holds the Markdown text of each measured section by title. The results page is the only record of
// the results, so a run reads it to keep the sections that it does not measure.
type page map[string]string

func parsePage(text string) page {
	p := page{}
	for _, part := range strings.Split(text, "\n## ")[1:] {
		title, body, _ := strings.Cut(part, "\n")
		p[title] = strings.TrimSpace(body)
	}
	return p
}

// String formats the whole page: a summary that fits on one screen, and then the details.
func (p page) String() string {
	var w strings.Builder
	fmt.Fprintf(&w, "%s\n%s\n%s", pageIntro, p.summaryTable(), p.summaryCharts())
	fmt.Fprintf(&w, "\n## Details\n\n%s\n%s", detailsIntro, p.contents())
	fmt.Fprintf(&w, "\n## Capacity\n\n%s", p.capacityTable())
	for _, s := range sections {
		if text, ok := p[s.title]; ok {
			fmt.Fprintf(&w, "\n## %s\n\n%s\n", s.title, text)
		}
	}
	return w.String()
}

// summaryCharts shows two charts side by side: the first of the main charts whose sections have been measured.
func (p page) summaryCharts() string {
	var images []string
	for _, c := range []chart{listChart, sustainedChart, userChart} {
		if slices.ContainsFunc(sections, func(s section) bool { return strings.Contains(p[s.title], "("+c.file+")") }) {
			images = append(images, fmt.Sprintf("<img src=%q alt=%q width=\"49%%\" align=\"top\">\n", c.file, c.title))
		}
	}
	return strings.Join(images[:min(2, len(images))], "")
}

var notInAnchor = regexp.MustCompile(`[^a-z0-9 -]`)

// contents links to each measured section, and counts the required figures that it meets.
func (p page) contents() string {
	var w strings.Builder
	w.WriteString("| Section | Required figures met |\n|---|--:|\n")
	for _, s := range sections {
		if p[s.title] == "" {
			continue
		}
		var met, missed int
		for line := range strings.Lines(p[s.title]) {
			if cells := cellsOf(line); len(cells) > requiredColumn {
				met += strings.Count(cells[requiredColumn], metPrefix)
				missed += strings.Count(cells[requiredColumn], notMetPrefix)
			}
		}
		count := "-"
		if met+missed > 0 {
			count = fmt.Sprintf("%d of %d", met, met+missed)
		}
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(s.title), ""), " ", "-")
		fmt.Fprintf(&w, "| [%s](#%s) | %s |\n", s.title, anchor, count)
	}
	return w.String()
}

func cellsOf(line string) []string { return strings.Split(strings.Trim(line, "| \n"), " | ") }

var measuredOn = regexp.MustCompile(`^Measured on (\S+)\.`)

// find returns the cells of an operation's row, and the date of its section. If clients is 0, it matches any
// row of the operation. The cells are nil if there is no such row.
func (p page) find(operation string, clients int) (cells []string, date string) {
	for _, s := range sections {
		for line := range strings.Lines(p[s.title]) {
			cells := cellsOf(line)
			if cells[0] == operation && (clients == 0 || cells[1] == fmt.Sprint(clients)) {
				return cells, firstGroup(measuredOn, p[s.title])
			}
		}
	}
	return nil, ""
}

// firstGroup returns the first group of the first match in text, or "".
func firstGroup(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// markdown formats the results of a section.
func (b *bench) markdown() string {
	var w strings.Builder
	fmt.Fprintf(&w, "Measured on %s.\n\n", time.Now().UTC().Format(time.DateOnly))
	for _, p := range b.plots {
		fmt.Fprintf(&w, "![%s](%s)\n\n", p.title, p.file)
	}
	w.WriteString(tableHeader)
	for _, r := range b.rows {
		fmt.Fprintln(&w, r)
	}
	fmt.Fprintln(&w)
	for _, line := range b.notes {
		fmt.Fprintf(&w, "- %s\n", line)
	}
	return strings.TrimSpace(w.String())
}

// publish replaces a section of the results page in the repository at root, writes its charts, and updates
// the tables that the documentation quotes.
func (b *bench) publish(root string, s section) error {
	old, err := os.ReadFile(filepath.Join(root, pagePath))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, p := range b.plots {
		svg, err := p.svg()
		if err != nil {
			return fmt.Errorf("draw %s: %w", p.file, err)
		}
		if err := os.WriteFile(filepath.Join(root, resultsDir, p.file), svg, 0o644); err != nil {
			return err
		}
	}
	p := parsePage(string(old))
	p[s.title] = b.markdown()
	return p.write(root)
}

// write writes the page and its excerpts to the repository at root.
func (p page) write(root string) error {
	errs := []error{os.WriteFile(filepath.Join(root, pagePath), []byte(p.String()), 0o644)}
	for _, e := range excerpts {
		errs = append(errs, e.update(root, p))
	}
	return errors.Join(errs...)
}
