package repo

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fieldConstant = regexp.MustCompile(`(\w+) += "(\w+)"`)
	literalLookup = regexp.MustCompile(`\.(?:(?:Field|Cell|Value|Has|Text|Link|Display|Input)\(|(?:InputValue|value)\([\w.]+, )"(\w+)"[,)]`)
)

// literalLookupExempt lists the path prefixes of files that may look up the name of a built-in field as a literal.
var literalLookupExempt = []string{
	"test/",
	"app/plugin/kit/", "app/plugin/examples/", // plugins depend only on the kit
	"cmd/tradepost/cli/data/history.go", // "from" and "to" are the sides of a change
}

// TestFieldNames_AreConstants matters because a misspelled name compiles, and then reads as null.
func TestFieldNames_AreConstants(t *testing.T) {
	matches := func(pattern *regexp.Regexp, file string) [][]string {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return pattern.FindAllStringSubmatch(string(source), -1)
	}
	constants := map[string]string{}
	for _, m := range matches(fieldConstant, "crm/field/names.go") {
		constants[m[2]] = m[1]
	}
	if constants["email"] != "Email" {
		t.Fatal("the constants of package field were not found")
	}
	forEachSource(t, func(file, _ string) {
		if slices.ContainsFunc(literalLookupExempt, func(prefix string) bool { return strings.HasPrefix(file, prefix) }) {
			return
		}
		for _, m := range matches(literalLookup, file) {
			if constant := constants[m[1]]; constant != "" {
				t.Errorf("%s: %s: use field.%s", file, m[0], constant)
			}
		}
	})
}
