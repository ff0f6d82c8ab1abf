package repo

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestDocs_Drawings: the pages that draw formats hold what the code prints.
func TestDocs_Drawings(t *testing.T) {
	for page, golden := range map[string]string{
		"docs/format.md":   "store/testdata/keys.golden",
		"docs/protocol.md": "syncproto/testdata/frames.golden",
	} {
		if !strings.Contains(read(t, page), strings.TrimSpace(read(t, golden))) {
			t.Errorf("%s does not hold %s as it is now", page, golden)
		}
	}
}

// codeLine matches a constant of type crm.Code, or one of package auth.
var codeLine = regexp.MustCompile(`(?m)^\s*(?:const )?[cC]ode\w+\s+(?:(?:crm\.)?Code\s+= "([a-z_]+)"|= "(auth/[a-z_]+)")`)

// TestDocs_Errors: every code an error can carry has a row, and no row names a
// code that does not exist.
func TestDocs_Errors(t *testing.T) {
	page := read(t, "docs/errors.md")
	codes := map[string]bool{}
	sources(t, func(file, _ string) {
		for _, m := range codeLine.FindAllStringSubmatch(read(t, file), -1) {
			codes[m[1]+m[2]] = true
		}
	})
	if len(codes) < 40 {
		t.Fatalf("found only %d codes in the source", len(codes))
	}
	for code := range codes {
		if !strings.Contains(page, "| `"+code+"` |") {
			t.Errorf("docs/errors.md has no row for %s", code)
		}
	}
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(page, -1) {
		if !codes[m[1]] {
			t.Errorf("docs/errors.md has a row for %s, which no code carries", m[1])
		}
	}
}

// TestDocs_TestCommands: every `go test` command of the pages names packages,
// tests and flags that there are, each alternative of a pattern for itself.
func TestDocs_TestCommands(t *testing.T) {
	var found int
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/design/*.md"} {
		pages, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range pages {
			for _, command := range testCommand.FindAllString(read(t, page), -1) {
				found++
				if err := testsExist(strings.Fields(command)[2:]); err != nil {
					t.Errorf("%s: %s: %v", page, command, err)
				}
			}
		}
	}
	if found < 8 {
		t.Errorf("found only %d commands", found)
	}
}

// testCommand matches what is set as code, so a page may speak of `go test` too.
var testCommand = regexp.MustCompile("go test \\.[^`\n]*")

// testsExist looks up the arguments of a `go test` of one package.
func testsExist(args []string) error {
	if args[0] == "./..." && !slices.Contains(args, "-run") {
		return nil
	}
	files, err := filepath.Glob(strings.TrimSuffix(args[0], "/...") + "/*_test.go")
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fmt.Errorf("%s has no tests", args[0])
	}
	var source strings.Builder
	for _, f := range files {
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
					return fmt.Errorf("no test is called %s", name)
				}
			}
		case strings.HasPrefix(arg, "-") && slices.Contains(args[:i], "-args") && !strings.Contains(source.String(), `("`+arg[1:]+`", `):
			return fmt.Errorf("there is no flag %s", arg)
		}
	}
	return nil
}

var testName = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// TestDocs_TestNames: a test that a page names is somewhere.
func TestDocs_TestNames(t *testing.T) {
	there := map[string]bool{}
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, "_test.go") {
			for _, m := range testName.FindAllStringSubmatch(read(t, path), -1) {
				there[m[1]] = true
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{"docs/reliability.md", "docs/relays.md", "docs/restore.md", "docs/security.md"} {
		for _, m := range regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(read(t, page), -1) {
			if !there[m[1]] {
				t.Errorf("%s: there is no %s", page, m[1])
			}
		}
	}
}
