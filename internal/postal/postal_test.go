package postal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestLines(t *testing.T) {
	for _, c := range []struct{ address, from, want string }{ // street;city;state;postal code;country
		{"1 Main St\nSuite 5;Pueblo;CO;81001;USA", "Portugal", "1 Main St|Suite 5|Pueblo, CO 81001|United States"},
		{"1 Main St;Pueblo;;81001;United States", "US", "1 Main St|Pueblo 81001"},
		{"1 Wall St;New York;New York;10005;", "US", "1 Wall St|New York, New York 10005"},
		{"Hauptstr. 6;München;Bayern;81829;Deutschland", "", "Hauptstr. 6|81829 München|Deutschland"},
		{"Hauptstr. 6;Neustadt;Bayern;;DE", "DE", "Hauptstr. 6|Neustadt|Bayern"},
		{"10 High St;Leeds;;LS1 4AB;UK", "FR", "10 High St|Leeds|LS1 4AB|United Kingdom"},
		{"Av. Brasil, 68;Belo Horizonte;MG;30170-011;Brasil", "BR", "Av. Brasil, 68|Belo Horizonte - MG|30170-011"},
		{"1-1 Marunouchi;Chiyoda;Tokyo;100-0005;Japan", "", "1-1 Marunouchi|Chiyoda, Tokyo|100-0005|Japan"},
		{"丸の内1-1;千代田区;東京都;100-0005;日本", "JP", "100-0005|東京都千代田区|丸の内1-1"},
		{"Road 1;Town;Shire;123;Atlantis", "", "Road 1|123 Town|Shire|Atlantis"},
	} {
		p := strings.Split(c.address, ";")
		if got := strings.Join(Lines(crm.PostalAddress{Street: p[0], City: p[1], State: p[2], PostalCode: p[3], Country: p[4]}, c.from), "|"); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestBlock_EastAsianNameFollowsAddress(t *testing.T) {
	got := Block(crm.PostalAddress{Street: "本町1", City: "大阪", Country: "JP"}, "FR", "", "佐藤 様")
	if want := []string{"大阪", "本町1", "佐藤 様", "Japan"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The test cases of OpenCage's address formatter are independent of the layouts here. They have more components than
// a PostalAddress, so the test compares only the parts that both sides print unchanged.
func TestLines_AgreeWithOpenCage(t *testing.T) {
	data, err := os.ReadFile("../../../shared/data/address/addresses.jsonl")
	if err != nil {
		t.Skip(err)
	}
	var total, compared, sameOrder, sameLines int
	for line := range bytes.Lines(data) {
		var c struct {
			Components map[string]any
			Expected   string
		}
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		total++
		get := func(name string) string { s, _ := c.Components[name].(string); return s }
		a := crm.PostalAddress{
			Street:     get("road"),
			City:       cmp.Or(get("city"), get("town"), get("village")),
			State:      cmp.Or(get("state_code"), get("state")),
			PostalCode: get("postcode"),
		}
		got := strings.Join(Lines(a, get("country_code")), "\n")
		for _, part := range []string{a.Street, a.City, a.PostalCode} {
			if !strings.Contains(got, strings.TrimSpace(part)) {
				t.Errorf("%q is missing from %q", part, got)
			}
		}
		parts := slices.DeleteFunc(slices.Compact([]string{a.Street, a.City, a.State, a.PostalCode}), func(p string) bool {
			return p == "" || strings.Count(got, p) != 1 || strings.Count(c.Expected, p) != 1
		})
		if len(parts) < 2 {
			continue
		}
		compared++
		ours, theirs := arrangement(got, parts), arrangement(c.Expected, parts)
		if slices.EqualFunc(ours, theirs, slices.Equal) {
			sameLines++
		}
		if slices.Equal(slices.Concat(ours...), slices.Concat(theirs...)) {
			sameOrder++
		} else {
			t.Logf("%s: %q, OpenCage %q", get("country_code"), ours, theirs)
		}
	}
	t.Logf("%d cases, %d with two or more parts to compare: %d in the same order, %d also with the same line breaks", total, compared, sameOrder, sameLines)
	if compared < total/2 || sameOrder*100 < compared*90 || sameLines*100 < compared*80 {
		t.Error("want the same order in 90% of the cases, and the same line breaks in 80%")
	}
}

// arrangement returns the parts in each line of text that has any, from left to right.
func arrangement(text string, parts []string) (lines [][]string) {
	for line := range strings.Lines(text) {
		found := slices.DeleteFunc(slices.Clone(parts), func(p string) bool { return !strings.Contains(line, p) })
		slices.SortFunc(found, func(a, b string) int { return strings.Index(line, a) - strings.Index(line, b) })
		if len(found) > 0 {
			lines = append(lines, found)
		}
	}
	return lines
}

func TestBlock_PrintsARepeatedNameOnce(t *testing.T) {
	if got := Block(crm.PostalAddress{}, "AU", "Wally Walker", "Wally Walker"); len(got) != 1 {
		t.Errorf("got %q, want one line", got)
	}
}
