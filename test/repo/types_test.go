package repo

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

const maxFilesPerType = 15

// TestTypes_AreNotSpreadOut checks that a type with methods in many files explains why in its doc comment.
func TestTypes_AreNotSpreadOut(t *testing.T) {
	positions, packages := token.NewFileSet(), map[string][]*ast.File{}
	forEachSource(t, func(file, pkg string) {
		f, err := parser.ParseFile(positions, file, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		packages[pkg] = append(packages[pkg], f)
	})
	for pkg, sources := range packages {
		docs, err := doc.NewFromFiles(positions, sources, pkg, doc.AllDecls)
		if err != nil {
			t.Fatal(err)
		}
		for _, typ := range docs.Types {
			files := map[*token.File]bool{}
			for _, method := range typ.Methods {
				if method.Level == 0 { // not promoted from an embedded type
					files[positions.File(method.Decl.Pos())] = true
				}
			}
			hasReason := strings.Contains(strings.ReplaceAll(typ.Doc, "\n", " "), "spread over")
			if len(files) > maxFilesPerType && !hasReason {
				t.Errorf("%s.%s has methods in %d files: split it, or say in its doc comment why it is spread over them",
					pkg, typ.Name, len(files))
			}
		}
	}
}
