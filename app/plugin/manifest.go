package plugin

import (
	"archive/zip"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/internal/bounded"
)

// A package is a ZIP archive of these two files.
const (
	manifestFile = "plugin.yaml"
	moduleFile   = "plugin.wasm"
)

// Size limits, in bytes.
const (
	MaxPackage  = 8 << 20
	maxModule   = 32 << 20
	maxManifest = 32 << 10
)

var (
	validName  = regexp.MustCompile(`^[a-z][a-z0-9-]{0,63}$`)
	hookEvents = []string{"create", "update", "delete", "restore"}
	// offLimits lists the entities that no plug-in may use, besides system entities. They grant access, erase data, or
	// are written in several edits.
	offLimits = []string{"user", "share", "retention_rule", "report_schedule", "file", "mass_update", "mass_update_part"}
)

// A manifest is the content of plugin.yaml.
type manifest struct {
	api.PluginManifest
	schemadiff.Spec
}

// Pack returns the package of a manifest and a module. Equal inputs give equal packages.
func Pack(manifestYAML, module []byte) ([]byte, error) {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	add := func(name string, content []byte) error {
		w, err := archive.Create(name)
		if err == nil {
			_, err = w.Write(content)
		}
		return err
	}
	err := cmp.Or(add(manifestFile, manifestYAML), add(moduleFile, module), archive.Close())
	return b.Bytes(), err
}

func hashOf(pkg []byte) string { return fmt.Sprintf("%x", sha256.Sum256(pkg)) }

// unpack writes a file of a package to w.
func unpack(w io.Writer, pkg []byte, name string, limit int64) error {
	files, err := bounded.ZIPFiles(bytes.NewReader(pkg), int64(len(pkg)))
	if err != nil {
		return app.Invalid("package", "the file is not a plug-in package; create one with `tradepost plugin build`")
	}
	i := slices.IndexFunc(files, func(f *zip.File) bool { return path.Clean(f.Name) == name })
	if i < 0 {
		return app.Invalid("package", "%s is missing; create the package with `tradepost plugin build`", name)
	}
	f, err := files[i].Open()
	if err != nil {
		return app.Invalid(name, "cannot read the file: %v", err)
	}
	defer f.Close()
	return copyAtMost(w, f, name, limit)
}

func copyAtMost(w io.Writer, r io.Reader, name string, limit int64) error {
	n, err := io.Copy(w, io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return app.Invalid(name, "cannot read the file: %v", err)
	case n > limit:
		return &crm.Error{Code: crm.CodeTooLarge, Item: name, Message: fmt.Sprintf("exceeds the limit of %d KiB", limit>>10)}
	}
	return nil
}

// decodeJSON is json.Unmarshal, but refuses unknown members.
func decodeJSON(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil || !d.More() {
		return err
	}
	return errors.New("unexpected data after the value")
}

func parseManifest(text []byte) (m manifest, err error) {
	var tree map[string]any
	if err = bounded.CheckYAML(text); err == nil {
		err = yaml.Unmarshal(text, &tree)
	}
	if err == nil {
		text, err = json.Marshal(tree)
	}
	if err == nil {
		err = decodeJSON(text, &m)
	}
	switch {
	case err != nil:
		err = app.Invalid("", "%s", strings.TrimPrefix(err.Error(), "json: "))
	case m.Version == "" || len(m.Version) > 64:
		err = app.Invalid("version", "use 1 to 64 characters, such as 1.0.0")
	default:
		err = checkName(m.Name)
	}
	return m, inManifest(err)
}

// inManifest reports err, which may be nil, as a mistake in the manifest.
func inManifest(err error) error {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return app.Invalid(strings.TrimSpace(manifestFile+" "+e.Item), "%s", e.Message)
	}
	return err
}

func checkName(name string) error {
	if !validName.MatchString(name) {
		return app.Invalid("name", "%q is not valid: use up to 64 lowercase letters, digits and hyphens, starting with a letter", app.Truncate(name))
	}
	return nil
}

// validate checks the manifest against the schema that installing it in s would produce.
func (m manifest) validate(s *crm.Schema) error {
	plan, err := schemadiff.New(s, m.Spec)
	if err = cmp.Or(m.checkBuiltInsUnchanged(), err); err != nil {
		return err
	}
	for _, entity := range slices.Sorted(maps.Keys(m.Permissions)) {
		if err := checkPermission(plan.Schema, entity, m.Permissions[entity]); err != nil {
			return err
		}
	}
	return cmp.Or(m.checkHooks(), m.checkFeatures("actions", m.Actions), m.checkFeatures("panels", m.Panels))
}

func (m manifest) checkBuiltInsUnchanged() error {
	for _, builtIn := range catalog.Entities() {
		isBuiltIn := func(f schemadiff.Field) bool {
			return slices.ContainsFunc(builtIn.Fields, func(b *crm.Field) bool { return b.Name == f.Name })
		}
		for _, e := range m.Entities {
			switch {
			case e.Name != builtIn.Name:
			case slices.Contains(offLimits, e.Name):
				return app.Invalid(e.Name, "plug-ins cannot use this entity")
			case len(e.Want) > 0 || slices.ContainsFunc(e.Fields, isBuiltIn):
				return app.Invalid(e.Name, "a plug-in can only add fields to a built-in entity")
			}
		}
	}
	return nil
}

func checkPermission(s *crm.Schema, entity string, p api.PluginPermission) error {
	e, err := app.EntityOf(s, entity)
	if err != nil {
		return err
	}
	if e.System || slices.Contains(offLimits, entity) {
		return app.Invalid(entity, "plug-ins cannot use this entity")
	}
	for _, name := range readable(p) {
		if f := e.Field(name); f == nil {
			return app.UnknownField(e, name)
		} else if f.Kind.Opaque() {
			return app.Invalid(entity+"."+name, "plug-ins cannot use encrypted fields or files")
		}
	}
	for _, name := range p.Write {
		if _, err := app.WritableField(e, name); err != nil {
			return err
		}
	}
	return nil
}

func readable(p api.PluginPermission) []string { return slices.Concat(p.Read, p.Write) }

func isSubset(items, of []string) bool {
	return !slices.ContainsFunc(items, func(s string) bool { return !slices.Contains(of, s) })
}

func (m manifest) checkHooks() error {
	for _, h := range m.Hooks {
		if p, ok := m.Permissions[h.Entity]; !ok || !isSubset(h.Fields, readable(p)) {
			return app.Invalid("hooks", "add the entity %q and the hook's fields to permissions", app.Truncate(h.Entity))
		}
		if len(h.Events) == 0 || !isSubset(h.Events, hookEvents) {
			return app.Invalid("hooks", "events must list one or more of %s", strings.Join(hookEvents, ", "))
		}
	}
	return nil
}

func (m manifest) checkFeatures(item string, features []api.PluginFeature) error {
	seen := map[string]bool{}
	for _, f := range features {
		if err := checkName(f.Name); err != nil {
			return app.WithParam(item, err)
		}
		if _, ok := m.Permissions[f.Entity]; !ok {
			return app.Invalid(item, "add the entity %q to permissions", app.Truncate(f.Entity))
		}
		if seen[f.Name] || f.Label == "" || len(f.Label) > 80 {
			return app.Invalid(item, "%s needs a unique name and a label of 1 to 80 bytes", f.Name)
		}
		seen[f.Name] = true
	}
	return nil
}
