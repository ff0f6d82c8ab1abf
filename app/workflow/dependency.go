package workflow

import (
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// Describe describes the current version of a workflow for [dependency.Sources].
func Describe(rd *store.Reader, r *crm.Record) (d dependency.Definition, err error) {
	def := versionOf(r).Definition
	d.Names = dependency.Names{catalog.User: addressesIn(def.Steps)}
	for _, name := range templatesIn(def.Steps) {
		current, err := derive.CurrentTemplateName(rd, crm.TextValue(name))
		if err != nil {
			return d, err
		}
		d.Names[catalog.MessageTemplate] = append(d.Names[catalog.MessageTemplate], current.Str())
	}
	d.Compile = func(s *crm.Schema) error {
		_, err := compile(s, def)
		return err
	}
	return d, nil
}

// addressesIn returns the email addresses that steps have as recipients or values.
func addressesIn(steps []api.WorkflowStep) (out []string) {
	for _, s := range steps {
		out = slices.Concat(out, s.To, []string{s.ReplyTo}, slices.Collect(maps.Values(s.Set)), addressesIn(s.Then), addressesIn(s.Else))
	}
	return slices.DeleteFunc(out, func(text string) bool { return !strings.Contains(text, "@") })
}

// templatesIn returns the names of the message templates that steps use.
func templatesIn(steps []api.WorkflowStep) (out []string) {
	for _, s := range steps {
		out = slices.Concat(out, []string{s.Template}, templatesIn(s.Then), templatesIn(s.Else))
	}
	return slices.DeleteFunc(out, func(name string) bool { return name == "" })
}
