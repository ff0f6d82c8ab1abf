package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/tradepost-crm/tradepost/"

// layers lists the top-level folders from the bottom up. A package may import its own folder and
// folders on earlier lines.
var layers = [][]string{
	{"crm", "configs"},
	{"store", "internal"},
	{"client", "web", "syncproto"},
	{"app", "replica", "master"},
	{"server"},
	{"cmd", "test"},
	{"bench"},
}

// TestMain runs the tests from the root of the repository, which all their paths are relative to.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	m.Run()
}

func folder(pkg string) string {
	top, _, _ := strings.Cut(pkg, "/")
	return top
}

func layer(pkg string) int {
	return slices.IndexFunc(layers, func(l []string) bool { return slices.Contains(l, folder(pkg)) })
}

// sources yields the repository's Go files that are not tests, as slash paths.
func sources(t *testing.T, each func(file, pkg string)) {
	t.Helper()
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "node_modules" || d.Name() == "bench" || d.Name() == "tradepost-dev") {
			return fs.SkipDir
		}
		if strings.HasSuffix(p, ".go") && !strings.HasSuffix(p, "_test.go") {
			each(p, path.Dir(filepath.ToSlash(p)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// imports calls each for every import of every source file. It parses the files instead of asking
// go list, so that the test cache sees what was read.
func imports(t *testing.T, each func(file, pkg, imported string)) {
	t.Helper()
	sources(t, func(file, pkg string) {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if ignored(f.Comments) {
			return
		}
		for _, spec := range f.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			each(file, pkg, imported)
		}
	})
}

func TestLayers_ImportsGoDown(t *testing.T) {
	imports(t, func(file, pkg, imported string) {
		if pkg == "crm" && strings.Contains(imported, ".") {
			t.Errorf("%s imports %s: package crm imports only the standard library", file, imported)
		}
		if pkg == "crm/decide" && imported != module+"crm" && strings.Contains(imported, ".") {
			t.Errorf("%s imports %s: the decision imports only crm and the standard library", file, imported)
		}
		dep, ours := strings.CutPrefix(imported, module)
		switch from, to := folder(pkg), folder(dep); {
		case !ours || from == to:
		case layer(dep) >= layer(pkg):
			t.Errorf("%s imports %s, which is not below it", file, dep)
		case from == "client" && to != "crm":
			t.Errorf("%s imports %s: the client imports only crm", file, dep)
		case from == "app" && dep == "client":
			t.Errorf("%s imports the client: app may import only client/api", file)
		}
	})
}

func TestLayers_Folders(t *testing.T) {
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		name := e.Name()
		other := strings.HasPrefix(name, ".") || slices.Contains([]string{"docs", "dist", "tradepost-dev"}, name)
		if e.IsDir() && !other && layer(name) < 0 {
			t.Errorf("%s is a new top-level folder: put its code in one of those in DESIGN.md", name)
		}
	}
}

func TestLayers_ClientLinksNoServerCode(t *testing.T) {
	deps := map[string][]string{}
	imports(t, func(_, pkg, imported string) { deps[module+pkg] = append(deps[module+pkg], imported) })
	linked := []string{module + "client"}
	for i := 0; i < len(linked); i++ {
		for _, dep := range deps[linked[i]] {
			if heavy.MatchString(dep) {
				t.Errorf("the client links %s through %s", dep, linked[i])
			}
			if !slices.Contains(linked, dep) {
				linked = append(linked, dep)
			}
		}
	}
	if !slices.Contains(linked, module+"crm") {
		t.Errorf("the client's imports were not found: %v", linked)
	}
}

var heavy = regexp.MustCompile(`bbolt|hashicorp/raft|cel-go|excelize|fpdf|minio`)

func TestLayers_AppDoesNotServeHTTP(t *testing.T) {
	imports(t, func(file, pkg, imported string) {
		if folder(pkg) == "app" && imported == "net/http" && file != "app/identity/openid.go" {
			t.Errorf("%s imports net/http: protocols belong in server", file)
		}
	})
}

func TestLayers_HTTPDoesNotReadTheStore(t *testing.T) {
	imports(t, func(file, pkg, imported string) {
		if pkg == "server/httpapi" && imported == module+"store" {
			t.Errorf("%s imports the store: put the use case in app", file)
		}
	})
}

// TestLayers_CommitsGoThroughApp looks for calls of Node.Commit, which has two arguments where
// App.Commit has three. The demo calls it on App.Trusted, which runs app.Write.
func TestLayers_CommitsGoThroughApp(t *testing.T) {
	sources(t, func(file, pkg string) {
		if slices.Contains([]string{"app", "replica", "master", "test"}, folder(pkg)) || pkg == "server/demo" {
			return
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) == 2 {
				if sel, ok := call.Fun.(*ast.SelectorExpr); ok && sel.Sel.Name == "Commit" {
					t.Errorf("%s calls Node.Commit: use app.Write", file)
				}
			}
			return true
		})
	})
}

// callers are the files that may make an HTTP client: they call nodes, at addresses that whoever
// started them has given. All else goes through package egress.
var callers = []string{"internal/egress/egress.go", "client/client.go", "cmd/tradepost/cli/env.go", "cmd/tradepost/cli/completion.go", "cmd/tradepost/cli/agent/doctor.go", "server/demo/desk.go",
	"test/e2e/place.go", "test/e2e/post.go", "test/e2e/proof.go"}

// TestEgress looks for ways past the client that refuses private networks.
func TestEgress(t *testing.T) {
	ways := []string{"Client", "Transport", "DefaultClient", "DefaultTransport", "Get", "Head", "Post", "PostForm"}
	used := map[string]bool{}
	sources(t, func(file, _ string) {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if _, ok := n.(*ast.StarExpr); ok { // a client that somebody else has made
				return false
			}
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && x.Name == "http" && slices.Contains(ways, sel.Sel.Name) {
				used[filepath.ToSlash(file)] = true
				if !slices.Contains(callers, filepath.ToSlash(file)) {
					t.Errorf("%s uses http.%s: call the outside with a client of package egress", file, sel.Sel.Name)
				}
			}
			return true
		})
	})
	for _, file := range callers {
		if !used[file] {
			t.Errorf("%s makes no HTTP client any more", file)
		}
	}
}

// TestPackageDocs asks for exactly one package comment a package.
func TestPackageDocs(t *testing.T) {
	docs := map[string][]string{}
	sources(t, func(file, pkg string) {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if ignored(f.Comments) {
			return
		}
		docs[pkg] = append(docs[pkg], nil...)
		if f.Doc != nil {
			docs[pkg] = append(docs[pkg], file)
		}
	})
	for pkg, files := range docs {
		if len(files) != 1 {
			t.Errorf("package %s has %d package comments (%s), want 1", pkg, len(files), strings.Join(files, ", "))
		}
	}
}

// ignored reports a file that only go run sees.
func ignored(comments []*ast.CommentGroup) bool {
	return len(comments) > 0 && strings.HasPrefix(comments[0].List[0].Text, "//go:build ignore")
}
