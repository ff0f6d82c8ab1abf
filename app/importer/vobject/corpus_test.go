package vobject

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// walkCorpus calls fn with each file of a public corpus whose name ends in ext.
func walkCorpus(t *testing.T, name, ext string, fn func(name string, content []byte)) {
	t.Helper()
	dir := filepath.Join("../../../../shared/data", name)
	if _, err := os.Stat(dir); err != nil {
		t.Skipf("the corpus %s is not available", name)
	}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ext) {
			return err
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		fn(filepath.ToSlash(rel), b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func loadAnswers(t *testing.T, name string, dst any) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../../../../shared/data", name, "answers.json"))
	if err == nil {
		err = json.Unmarshal(b, dst)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// readItems returns the items of a file. Like an import, it reads the file twice: the first pass collects
// the time zones.
func readItems(t *testing.T, table Table, b []byte) []Item {
	t.Helper()
	var zones Zones
	for {
		r := NewReader(transform.NewReader(bytes.NewReader(b), unicode.BOMOverride(transform.Nop)), table, Options{Zones: zones})
		var out []Item
		for {
			it, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, it)
		}
		if zones != nil {
			return out
		}
		zones = r.Zones()
	}
}

// A tally counts the items of a corpus by outcome.
type tally map[string]int

var variableParts = regexp.MustCompile(`"[^"]*"|[0-9]+`)

func (n tally) add(it Item) {
	switch {
	case it.Err != nil:
		n["refused: "+variableParts.ReplaceAllString(it.Err.Text, "…")]++
	case it.SkippedType != "":
		n["left out: "+it.SkippedType]++
	default:
		n["parsed"]++
	}
}

func (n tally) log(t *testing.T) {
	t.Helper()
	for _, outcome := range slices.SortedFunc(maps.Keys(n), func(a, b string) int { return cmp.Or(n[b]-n[a], strings.Compare(a, b)) }) {
		t.Logf("%4d %s", n[outcome], outcome)
	}
}

// Every card in the corpus is either parsed or rejected with a line and a reason, and the parsed values
// match those of a reference parser.
func TestCorpus_Cards(t *testing.T) {
	var want struct {
		Files map[string]struct {
			Cards int
			List  []struct{ Emails []string }
		} `json:"per_file"`
	}
	n, files, emails := tally{}, 0, 0
	walkCorpus(t, "vcard", ".vcf", func(name string, content []byte) {
		if files++; files == 1 {
			loadAnswers(t, "vcard", &want)
		}
		cards := 0
		for i, it := range readItems(t, Contacts, content) {
			n.add(it)
			if it.SkippedType == "events" {
				continue
			}
			cards++
			list := want.Files[name].List
			if it.Err != nil || it.Cells == nil || i >= len(list) || len(list[i].Emails) == 0 {
				continue
			}
			email := Contacts.values(it.Cells)["email"]
			if !slices.ContainsFunc(list[i].Emails, func(s string) bool { return email != "" && strings.Contains(s, email) }) {
				t.Errorf("%s, card %d: the email is %q, want one of %q", name, i+1, email, list[i].Emails)
			}
			emails++
		}
		if cards != want.Files[name].Cards {
			t.Errorf("%s: %d cards, want %d", name, cards, want.Files[name].Cards)
		}
	})
	t.Logf("%d files, %d email addresses compared", files, emails)
	n.log(t)
	if n["parsed"] < 110 {
		t.Errorf("only %d cards were parsed", n["parsed"])
	}
}

func TestCorpus_Calendars(t *testing.T) {
	type counts struct{ VEVENT, VTODO int }
	type series struct{ UID, DTStart, TZ string }
	var want struct {
		Counts     map[string]counts   `json:"per_file_counts"`
		Recurrence map[string][]series `json:"recurrence"`
	}
	n, files, starts := tally{}, 0, 0
	walkCorpus(t, "ical", ".ics", func(name string, content []byte) {
		if files++; files == 1 {
			loadAnswers(t, "ical", &want)
		}
		events, canceled := 0, false
		startsByUID := map[string][]string{} // by UID
		for _, it := range readItems(t, Activities, content) {
			n.add(it)
			canceled = canceled || it.SkippedType == "canceled entries"
			if it.SkippedType != "free/busy times" {
				events++
			}
			if it.Err == nil && it.Cells != nil {
				values := Activities.values(it.Cells)
				uid, _, _ := strings.Cut(values["external_id"], "/") // the UID of the series
				startsByUID[uid] = append(startsByUID[uid], values["at"])
			}
		}
		if c := want.Counts[name]; events < c.VEVENT+c.VTODO {
			t.Errorf("%s: %d entries, want %d events and %d tasks", name, events, c.VEVENT, c.VTODO)
		}
		for _, s := range want.Recurrence[name] {
			loc, zoneErr := time.LoadLocation(s.TZ) // the reference parser ignores zones that the file defines
			if zoneErr != nil || len(startsByUID[s.UID]) == 0 || canceled {
				continue
			}
			start, err := time.ParseInLocation("2006-01-02T15:04:05", strings.TrimSuffix(s.DTStart, "Z"), loc)
			if err != nil { // an all-day event
				continue
			}
			if starts++; !slices.Contains(startsByUID[s.UID], start.UTC().Format(instantLayout)) {
				t.Errorf("%s: %s begins at %s, want %s %s", name, s.UID, startsByUID[s.UID], s.DTStart, s.TZ)
			}
		}
	})
	t.Logf("%d files, %d start times compared", files, starts)
	n.log(t)
	if n["parsed"] < 130 {
		t.Errorf("only %d entries were parsed", n["parsed"])
	}
}
