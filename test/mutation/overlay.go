package mutation

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// selector is the environment variable that names the active mutant.
const selector = "MUTANT"

// writeOverlay writes a copy of each mutated file to dir, and returns the path of an overlay file that substitutes
// the copies for the originals under root.
func writeOverlay(root, dir string, mutants []Mutant) (string, error) {
	byFile := map[string][]Mutant{}
	for _, m := range mutants {
		byFile[m.File] = append(byFile[m.File], m)
	}
	var errs []error
	replace := map[string]string{}
	for file, mutants := range byFile {
		path := filepath.Join(root, filepath.FromSlash(file))
		replace[path] = filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := injectFile(path, replace[path], mutants); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err := errors.Join(append(errs, err)...); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}

func injectFile(from, to string, mutants []Mutant) error {
	source, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	mutated, err := inject(string(source), mutants)
	if err != nil {
		return err
	}
	return os.WriteFile(to, []byte(mutated), 0o600)
}

// inject adds mutants to a source file. Each mutated function then starts with a mutated copy of its body:
//
//	if selected { return func() results { body }() }
func inject(source string, mutants []Mutant) (string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	text := func(n ast.Node) string { return source[offset(n.Pos()):offset(n.End())] }
	insertions := map[int]string{offset(file.Name.End()): `; import mutantos "os"`}
	for _, m := range mutants {
		i := slices.IndexFunc(file.Decls, func(d ast.Decl) bool {
			f, ok := d.(*ast.FuncDecl)
			return ok && f.Body != nil && strings.Contains(text(f.Body), m.Old)
		})
		if i < 0 || strings.Count(source, m.Old) != 1 {
			return "", fmt.Errorf("update the mutant %q: its snippet must occur once, in a function: %s", m.Name, m.Old)
		}
		f := file.Decls[i].(*ast.FuncDecl)
		body := strings.Replace(text(f.Body), m.Old, m.New, 1)
		call := fmt.Sprintf("func() %s(); return", body)
		if f.Type.Results != nil {
			call = fmt.Sprintf("return func() %s %s()", text(f.Type.Results), body)
		}
		selected := fmt.Sprintf("mutant%x", m.Name)
		insertions[offset(f.Body.Lbrace)+1] += fmt.Sprintf("if %s { %s };", selected, call)
		insertions[len(source)] += fmt.Sprintf("\nvar %s = mutantos.Getenv(%q) == %q\n", selected, selector, m.Name)
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(insertions))) {
		source = source[:at] + insertions[at] + source[at:]
	}
	return source, nil
}
