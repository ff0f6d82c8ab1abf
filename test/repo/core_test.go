package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// What the replication core may name. Any other entity or field declares its properties instead; see
// docs/internals/design/0067-entity-properties.md.
var (
	coreEntities = []string{
		"entity", "field", "rule", // the schema
		"territory", "site", "node", "join_token", "purge", // the cluster
		"review", "merge", "erasure", // the results of decisions
		"user", "credential", "permission", "break_glass", "revocation", // access
	}
	coreFields = []string{
		"id", "created_at", "created_by", "updated_at", "updated_by",
		"territory", "owner", "currency", "entity", "record", // the same on every entity, including custom ones
		"active", "email", "roles", "signed_out", "site", // of a user
	}

	// ordinaryWords are names of entities that the core uses in another sense, such as for a log key.
	ordinaryWords = []string{"file", "message", "stage"}
)

func isCore(pkg string) bool {
	return strings.HasPrefix(pkg, "crm/decide") || slices.Contains([]string{"store", "syncproto", "master", "replica"}, topFolder(pkg))
}

func TestLayers_CoreImportsNoBusiness(t *testing.T) {
	business := []string{"crm/catalog", "crm/dedupe", "crm/derive", "crm/invariant", "crm/rule", "crm/sales"}
	graph := loadImportGraph(t)
	if !slices.Contains(graph.linkedBy("server"), "crm/derive") {
		t.Error("the check misses that server links crm/derive")
	}
	for pkg := range graph {
		if !isCore(pkg) {
			continue
		}
		for _, linked := range graph.linkedBy(pkg) {
			for _, dep := range graph[linked] {
				if slices.Contains(business, dep) {
					t.Errorf("%s links %s through %s: use the decide.Business that server passes in", pkg, dep, linked)
				}
			}
		}
	}
}

func TestLayers_CoreNamesNoFeature(t *testing.T) {
	features := loadFeatureNames(t)
	for _, source := range []string{
		`crm.EntityMailbox`, `crm.EntityErasureSearch`, `crm.JobDepth`, `field.Portal`, `[]string{"lead"}`,
		`s.Entity("file")`, `f.Source == "stage"`, `e.Field("portal")`, `f.Name != "portal"`,
	} {
		if expr, err := parser.ParseExpr(source); err != nil || len(features.usedIn(expr)) == 0 {
			t.Errorf("the check misses %s (error: %v)", source, err)
		}
	}
	forEachSource(t, func(file, pkg string) {
		if !isCore(pkg) {
			return
		}
		for _, name := range features.usedIn(parseSource(t, file)) {
			t.Errorf("%s names %s: let the entity or field declare a property", file, name)
		}
	})
}

// featureNames holds the names that the core must not use.
type featureNames struct {
	entities map[string]bool
	declared map[string]bool // in package crm
}

// loadFeatureNames collects the entities other than coreEntities, their ID constants, and all that a file of package
// crm declares if it defines only such entities.
func loadFeatureNames(t *testing.T) featureNames {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		t.Fatal(err)
	}
	names := featureNames{entities: map[string]bool{}, declared: map[string]bool{}}
	for _, e := range schema.Entities {
		names.entities[e.Name] = !slices.Contains(coreEntities, e.Name)
	}
	forEachSource(t, func(file, _ string) {
		if !strings.HasPrefix(file, "crm/system") {
			return
		}
		declared, hasCore, hasFeature := topLevelNames(parseSource(t, file)), false, false
		for _, name := range declared {
			if entity, ok := strings.CutPrefix(name, "Entity"); ok && hasGoName(coreEntities, entity) {
				hasCore = true
			} else if ok {
				hasFeature, names.declared[name] = true, true
			}
		}
		if hasFeature && !hasCore {
			for _, name := range declared {
				names.declared[name] = true
			}
		}
	})
	return names
}

// usedIn returns the feature names in the syntax tree.
func (f featureNames) usedIn(root ast.Node) (found []string) {
	checkLookup := func(selector, argument ast.Expr, selectors ...string) {
		sel, ok := selector.(*ast.SelectorExpr)
		name := stringLiteral(argument)
		isAllowed := name == "" || slices.Contains(coreEntities, name) || slices.Contains(coreFields, name)
		if ok && slices.Contains(selectors, sel.Sel.Name) && !isAllowed {
			found = append(found, name)
		}
	}
	ast.Inspect(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			if name := stringLiteral(n); f.entities[name] && !slices.Contains(ordinaryWords, name) {
				found = append(found, name)
			}
		case *ast.SelectorExpr:
			pkg, ok := n.X.(*ast.Ident)
			if ok && (pkg.Name == "crm" && f.declared[n.Sel.Name] || pkg.Name == "field" && !hasGoName(coreFields, n.Sel.Name)) {
				found = append(found, pkg.Name+"."+n.Sel.Name)
			}
		case *ast.CallExpr:
			if len(n.Args) > 0 {
				checkLookup(n.Fun, n.Args[0], "Entity", "Field", "Value", "Text", "Link", "Cell", "Has", "Input")
			}
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				checkLookup(n.X, n.Y, "Name", "Parent", "Source", "Target")
			}
		}
		return true
	})
	return found
}

// hasGoName reports whether one of the lower_snake names is spelled goName in Go.
func hasGoName(names []string, goName string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.EqualFold(strings.ReplaceAll(name, "_", ""), goName)
	})
}

// stringLiteral returns the value of e, or "" if it is not a string literal.
func stringLiteral(e ast.Expr) (value string) {
	if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
		value, _ = strconv.Unquote(lit.Value)
	}
	return value
}

// topLevelNames returns the functions, constants and variables that f declares.
func topLevelNames(f *ast.File) (names []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			names = append(names, n.Name.Name)
			return false
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names = append(names, name.Name)
			}
		}
		return true
	})
	return names
}

// syntaxCache holds the files that parseSource has parsed. Tests must not change them.
var syntaxCache = map[string]*ast.File{}

func parseSource(t *testing.T, file string) *ast.File {
	t.Helper()
	if f := syntaxCache[file]; f != nil {
		return f
	}
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	syntaxCache[file] = f
	return f
}
