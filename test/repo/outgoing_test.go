package repo

import (
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestLayers_OneOutgoingPath(t *testing.T) {
	users := map[string]bool{}
	forEachSource(t, func(file, pkg string) {
		if topFolder(pkg) == "test" || topFolder(pkg) == "bench" {
			return
		}
		ast.Inspect(parseSource(t, file), func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				if strings.HasSuffix(n.Path.Value, `smtp"`) || strings.HasSuffix(n.Path.Value, `/go-mail"`) {
					users[pkg] = true
				}
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "mail" && (n.Sel.Name == "Dial" || n.Sel.Name == "Send") {
					users[pkg] = true
				}
			}
			return true
		})
	})
	want := []string{
		"app/outgoing",
		"internal/mail",          // the client itself
		"server/demo/mailserver", // a server
		"server/host",            // a sign-up has no organization yet
	}
	if got := slices.Sorted(maps.Keys(users)); !slices.Equal(got, want) {
		t.Errorf("SMTP is used by %v, want %v: send email through package outgoing", got, want)
	}
}
