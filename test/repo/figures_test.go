package repo

import (
	"regexp"
	"strings"
	"testing"
)

const resultsPage = "bench/results/README.md"

var (
	quotedTable = regexp.MustCompile(`(?s)<!-- make bench writes this table -->\n(.*?)<!-- end of table -->`)
	resultsLink = regexp.MustCompile(`\[([^\]]*)\]\(([^)]*(?:bench/results/[^)]*|#capacity))\)`)
	figure      = regexp.MustCompile(`\d+(?:[,.]\d+)*`)
)

// TestDocs_TablesMatchResults checks that the tables of measurements are copies of tables on the results page.
func TestDocs_TablesMatchResults(t *testing.T) {
	results := readFile(t, resultsPage)
	for _, page := range []string{"README.md", "docs/operations/installation.md"} {
		m := quotedTable.FindStringSubmatch(readFile(t, page))
		if m == nil || !strings.HasPrefix(m[1], "\n|") || !strings.Contains(results, "\n"+m[1]) {
			t.Errorf("%s does not have the current table of %s: run make bench instead of editing either", page, resultsPage)
		}
	}
}

// TestDocs_LinkedFiguresMatchResults checks that each number in the text of a link to measurements appears on
// the linked page.
func TestDocs_LinkedFiguresMatchResults(t *testing.T) {
	var found int
	for _, page := range docPages(t) {
		for _, link := range resultsLink.FindAllStringSubmatch(readFile(t, page), -1) {
			file, err := resolveLink(page, link[2])
			if err != nil {
				continue // TestDocs_LinksResolve reports it
			}
			found++
			measured := " " + strings.Join(figure.FindAllString(readFile(t, file), -1), " ") + " "
			for _, n := range figure.FindAllString(link[1], -1) {
				if !strings.Contains(measured, " "+n+" ") {
					t.Errorf("%s quotes %s, which is not in %s", page, n, file)
				}
			}
		}
	}
	if found < 3 {
		t.Errorf("found only %d links", found)
	}
}
