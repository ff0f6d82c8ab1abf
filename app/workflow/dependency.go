package workflow

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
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

// ValidateTemplateNames is an app.Validator. A definition keeps the name of a renamed or deleted template, so another
// template that took the name would replace the workflow's email. Only a user with full access may replace a deleted one.
func ValidateTemplateNames(rd *store.Reader, req *crm.Request, _ time.Time) error {
	for _, op := range req.Ops {
		if op.Entity != catalog.MessageTemplate {
			continue
		}
		all := rd.Unscoped()
		name := all.Row(op.Draft()).Text(field.Name)
		isName := func(s string) bool { return crm.FoldText(s) == crm.FoldText(name) }
		usesName := func(w workflow) bool {
			return slices.ContainsFunc(templatesIn(versionOf(w.Record).Definition.Steps), isName)
		}
		workflows, listErr := allWorkflows(all)
		current, err := template.Translations(all, name)
		switch err = cmp.Or(err, listErr); {
		case err != nil:
			return err
		case !slices.ContainsFunc(workflows, usesName), len(current) == 0 && !rd.Restricted():
		case !slices.ContainsFunc(current, func(t template.Template) bool { return isName(t.Name) || t.ID == op.Record }):
			return app.Invalid("name", "a workflow uses this name for another template; choose another name")
		}
	}
	return nil
}
