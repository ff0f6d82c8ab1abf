package sim

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table of exemptions in the documentation")

// An exemption counts only where a check has failed, so each script also shows that its exemption is still needed.
func TestExemptions_AreReached(t *testing.T) {
	if paths, err := filepath.Glob("testdata/exemptions/*"); err != nil || len(paths) != len(Exemptions) {
		t.Errorf("got %d scripts for %d exemptions: %v", len(paths), len(Exemptions), err)
	}
	if testing.Short() {
		t.Skip("slow: make test-smoke plays the scripts")
	}
	for _, x := range Exemptions {
		t.Run(x.Name, func(t *testing.T) {
			t.Parallel()
			r := runScript(t, mustRead(t, "testdata/exemptions/"+x.Name+".txt"))
			if r.Err == nil && r.Tally.Exempted[x] == 0 {
				t.Error("the script does not need the exemption; delete both if the product has been fixed")
			}
		})
	}
}

// A purge must not redact a rejected creation whose review item is at the branch, or a restore loses its values.
func TestExemptions_RejectedCreationStaysReadable(t *testing.T) {
	r := runScript(t, `seed 1
1 edit r1 1 add contact/c0 1000 ; make account/x territory=north
3 isolate r1
4 edit hq 2 spend contact/c0 1000
5 edit r1 3 make contact/x account=account/a0 ; spend contact/c0 1000
6 backup m1
7 heal r1
40 edit hq 4 set account/x territory east
200 recover`)
	if r.Err == nil && r.Tally.Exempted[exemptUnreadableEdit] > 0 {
		t.Error("the edit was resent without its values")
	}
}

func TestExemptions_AreDocumented(t *testing.T) {
	const path = "../../docs/internals/exemptions.md"
	table := "| Exemption | Invariant | Limits | Cap | What is accepted |\n|---|---|---|--:|---|\n"
	for _, x := range Exemptions {
		table += fmt.Sprintf("| `%s` | %s | %s | %g%% | %s |\n", x.Name, x.Invariant, x.Limits, x.Cap, x.Description)
	}
	page := mustRead(t, path)
	got := regexp.MustCompile(`\| Exemption \| Invariant .*\n(\|.*\n)*`).FindString(page)
	if *update {
		if err := os.WriteFile(path, []byte(strings.Replace(page, got, table, 1)), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != table {
		t.Errorf("%s is out of date; run this test with -update", path)
	}
}

func TestExemptions_StandBesideTheirGuarantees(t *testing.T) {
	row, name := regexp.MustCompile(`(?m)^\| (P\d+) \|[^|]*\|([^|]*)\|`), regexp.MustCompile("`([a-z-]+)`")
	var got, want []string
	for _, cells := range row.FindAllStringSubmatch(mustRead(t, "../../DESIGN.md"), -1) {
		for _, m := range name.FindAllStringSubmatch(cells[2], -1) {
			got = append(got, cells[1]+" "+m[1])
		}
	}
	for _, x := range Exemptions {
		if x.Limits != modelOnly {
			want = append(want, x.Limits+" "+x.Name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("DESIGN.md has the exceptions\n%q, want\n%q", got, want)
	}
}

func TestTallies_CheckCaps(t *testing.T) {
	const checked = 100_000
	x := exemptRolledBackEdit
	for _, tc := range []struct {
		name            string
		seeds, affected int
		timesCap        float64 // the share in an affected seed
		wantErr         bool
	}{
		{"just below the cap", 300, 300, 0.9, false},
		{"just above the cap", 20, 20, 1.1, true},
		{"one seed", 1, 1, 50, false},
		{"a few outliers", 20, 5, 50, false},
		{"rare, and below the cap on average", 300, 30, 9, false},
		{"rare, and three times the cap on average", 300, 30, 30, true},
	} {
		var tallies Tallies
		for i := range tc.seeds {
			tally := newTally()
			tally.Checked[x.Invariant] = checked
			if i < tc.affected {
				tally.Exempted[x] = int(tc.timesCap * x.Cap / 100 * checked)
			}
			tallies = append(tallies, tally)
		}
		if err := tallies.CheckCaps(); (err != nil) != tc.wantErr {
			t.Errorf("%s: got %v, want an error: %v", tc.name, err, tc.wantErr)
		}
	}
}
