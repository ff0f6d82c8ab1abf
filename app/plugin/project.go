package plugin

import (
	"embed"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
)

//go:embed kit examples/*/main.go examples/*/*.yaml
var sources embed.FS

// Examples lists the plug-ins from which a project can start.
var Examples = []string{"volume-discount", "vat"}

// NewProject creates the directory dir with a copy of an example, named after the directory. The project includes the
// kit's source, so it builds without a network. It is an error if dir exists.
func NewProject(dir, example string) error {
	name := filepath.Base(dir)
	if err := checkName(name); err != nil {
		return err
	}
	if !slices.Contains(Examples, example) {
		return app.Invalid("example", "use one of: %s", strings.Join(Examples, ", "))
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return app.Invalid(dir, "cannot create the directory: %v; choose another", errors.Unwrap(err))
	}
	module := "example.com/" + name
	rename := strings.NewReplacer("github.com/tradepost-crm/tradepost/app/plugin", module, "name: "+example+"\nversion", "name: "+name+"\nversion")
	kit, err := fs.Sub(sources, "kit")
	if err != nil {
		return err
	}
	errs := []error{os.CopyFS(filepath.Join(dir, "kit"), kit), os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module "+module+"\n\ngo 1.24\n"), 0o644)}
	for _, file := range []string{"main.go", manifestFile, "tests.yaml"} {
		b, err := sources.ReadFile(path.Join("examples", example, file))
		errs = append(errs, err, os.WriteFile(filepath.Join(dir, file), []byte(rename.Replace(string(b))), 0o644))
	}
	return errors.Join(errs...)
}

// NameOf returns the name in a manifest, or a crm.CodeInvalid error if the manifest cannot be parsed.
func NameOf(manifestYAML []byte) (string, error) {
	m, err := parseManifest(manifestYAML)
	return m.Name, err
}
