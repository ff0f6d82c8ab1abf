package repo

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// linesWith returns the lines of the text that contain substr. A regular expression without a literal prefix is too
// slow to run over all of the source.
func linesWith(text, substr string) string {
	var found strings.Builder
	for line := range strings.Lines(text) {
		if strings.Contains(line, substr) {
			found.WriteString(line)
		}
	}
	return found.String()
}

// docPages returns the Markdown files in the repository root and under docs/.
func docPages(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(repoFiles(t, ".md"), func(p string) bool { return strings.Contains(p, "/") && topFolder(p) != "docs" })
}

// TestDocs_FormatDiagrams checks that the format diagrams in the docs match the golden files that the code
// generates.
func TestDocs_FormatDiagrams(t *testing.T) {
	for page, golden := range map[string]string{
		"docs/internals/storage-format.md": "store/testdata/keys.golden",
		"docs/internals/protocol.md":       "syncproto/testdata/frames.golden",
	} {
		if !strings.Contains(readFile(t, page), strings.TrimSpace(readFile(t, golden))) {
			t.Errorf("%s does not contain the current contents of %s", page, golden)
		}
	}
}

// TestDocs_TestCommands checks that every `go test` command in the docs names existing packages, tests and
// flags. Each alternative in a -run pattern is checked separately.
func TestDocs_TestCommands(t *testing.T) {
	var found int
	for _, page := range docPages(t) {
		for _, command := range testCommand.FindAllString(readFile(t, page), -1) {
			found++
			if err := checkTestCommand(strings.Fields(command)[2:]); err != nil {
				t.Errorf("%s: %s: %v", page, command, err)
			}
		}
	}
	if found < 8 {
		t.Errorf("found only %d commands", found)
	}
}

// testCommand matches only commands with a package path, so that prose can still mention `go test`.
var testCommand = regexp.MustCompile("go test \\.[^`\n]*")

// checkTestCommand checks that the package, tests and flags in the arguments of a `go test` command exist.
func checkTestCommand(args []string) error {
	if args[0] == "./..." && !slices.Contains(args, "-run") {
		return nil
	}
	testFiles, err := filepath.Glob(strings.TrimSuffix(args[0], "/...") + "/*_test.go")
	if err != nil {
		return err
	}
	if len(testFiles) == 0 {
		return fmt.Errorf("%s has no tests", args[0])
	}
	var source strings.Builder
	for _, f := range testFiles {
		b, err := os.ReadFile(f)
		if err != nil {
			return err
		}
		source.Write(b)
	}
	tests := testName.FindAllStringSubmatch(source.String(), -1)
	for i, arg := range args {
		switch {
		case arg == "-run":
			for _, name := range strings.Split(strings.Trim(args[i+1], "'"), "|") {
				if !slices.ContainsFunc(tests, func(m []string) bool { return strings.Contains(m[1], name) }) {
					return fmt.Errorf("no test matches %s", name)
				}
			}
		case strings.HasPrefix(arg, "-") && slices.Contains(args[:i], "-args") && !strings.Contains(source.String(), `("`+arg[1:]+`", `):
			return fmt.Errorf("there is no flag %s", arg)
		}
	}
	return nil
}

var testName = regexp.MustCompile(`\nfunc (Test\w+)\(`)

// TestDocs_TestNames checks that the tests named in the docs exist.
func TestDocs_TestNames(t *testing.T) {
	declared := map[string]bool{}
	for _, file := range repoFiles(t, "_test.go") {
		for _, m := range testName.FindAllStringSubmatch(readFile(t, file), -1) {
			declared[m[1]] = true
		}
	}
	for _, page := range docPages(t) {
		for _, m := range regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(readFile(t, page), -1) {
			if !declared[m[1]] {
				t.Errorf("%s: there is no %s", page, m[1])
			}
		}
	}
}
