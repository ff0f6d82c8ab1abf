package workflow

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"io"
	"io/fs"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/bounded"
)

//go:embed templates/*.yaml
var templateFiles embed.FS

// Templates returns the built-in definitions, sorted by name.
func Templates(context.Context, *app.Call, app.None) (out api.Items[api.WorkflowDefinition], err error) {
	names, err := fs.Glob(templateFiles, "templates/*")
	for _, name := range names {
		text, readErr := templateFiles.ReadFile(name)
		d, parseErr := parseYAML(string(text))
		out.Items, err = append(out.Items, d), cmp.Or(err, readErr, parseErr)
	}
	return out, err
}

func definitionOf(source api.WorkflowSource) (api.WorkflowDefinition, error) {
	switch {
	case (source.Definition == nil) == (source.YAML == ""):
		return api.WorkflowDefinition{}, app.Invalid("definition", "give either a definition or a YAML document that is not empty")
	case source.Definition != nil:
		return *source.Definition, nil
	}
	return parseYAML(source.YAML)
}

// yamlTerms replaces the Go types in the errors of package yaml.
var yamlTerms = strings.NewReplacer("yaml: ", "", "unmarshal errors:\n  ", "", "\n  ", "; ",
	"cannot unmarshal !!map into string", "expected text; put a value that starts with {{ in quotes", "cannot unmarshal !!", "found ",
	" into []string", ", but expected a list such as [a, b]", " into []api.WorkflowStep", ", but expected a list of steps", " into ", ", but expected ",
	"not found in type", "is not a property of", "api.WorkflowDefinition", "a workflow", "api.WorkflowTrigger", "a trigger", "api.WorkflowStep", "a step",
	"map[string]string", "fields with values")

func parseYAML(text string) (d api.WorkflowDefinition, err error) {
	if len(text) > 4*maxDefinitionBytes {
		return d, app.Invalid("yaml", "the file is larger than 64 KiB; split it into several workflows")
	}
	if err := bounded.CheckYAML([]byte(text)); err != nil {
		return d, app.Invalid("yaml", "%s", yamlTerms.Replace(err.Error()))
	}
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&d); err != nil && !errors.Is(err, io.EOF) {
		return d, app.Invalid("yaml", "%s", yamlTerms.Replace(err.Error()))
	}
	if !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF) {
		return d, app.Invalid("yaml", "the file has more than one document; use one file per workflow")
	}
	return d, nil
}

func formatYAML(d api.WorkflowDefinition) (string, error) {
	var b strings.Builder
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(d), encoder.Close())
	return b.String(), err
}
