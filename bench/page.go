package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Paths relative to the root of the repository.
const (
	resultsDir = "bench/results"
	pagePath   = resultsDir + "/README.md"
)

const pageIntro = `# Benchmark results

` + "`make bench`" + ` writes this page; [Benchmarks](../README.md) describes the method. Each section names its date and
machine. Compare figures only within a section.

A cell such as "1,000/s, 1 ms / 2 ms" gives the rate and the latency at p50 / p99. Unless a section says otherwise, the
ratio is Tradepost's rate divided by the fastest peer's, or by that of the peer in the required figure.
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

// String formats the whole page.
func (p page) String() string {
	var w strings.Builder
	w.WriteString(pageIntro)
	for _, e := range excerpts {
		fmt.Fprintf(&w, "\n## %s\n\n%s", e.title, e.table(p))
	}
	for _, s := range sections {
		if text, ok := p[s.title]; ok {
			fmt.Fprintf(&w, "\n## %s\n\n%s\n", s.title, text)
		}
	}
	return w.String()
}

var measuredOn = regexp.MustCompile(`^Measured on (\S+)\.`)

// find returns the cells of an operation's row, and the date of its section. If clients is 0, it matches any
// row of the operation. The cells are nil if there is no such row.
func (p page) find(operation string, clients int) (cells []string, date string) {
	for _, s := range sections {
		for line := range strings.Lines(p[s.title]) {
			cells := strings.Split(strings.Trim(line, "| \n"), " | ")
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
