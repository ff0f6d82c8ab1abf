package access

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// checkTranslations keeps the templates of one name under one owner. A translation replaces the others for some
// recipients, so adding one, by any means, needs permission to edit them all. s is nil for an unrestricted actor.
func checkTranslations(d *decide.Draft, s *Scope) error {
	schema := d.Schema()
	e, name := schema.LookupTarget(crm.LookupTemplate)
	for was, now := range d.Changes() {
		if e == nil || now.Entity != e.ID || now.Deleted {
			continue
		}
		if was != nil && !was.Deleted && !differ(schema, was, now, field.Name, field.Language, field.Owner) {
			continue
		}
		if err := checkNewTemplateName(d, s, now); err != nil {
			return err
		}
		for other, err := range d.HavingNow(e, name, now.Value(name.ID)) {
			if err != nil {
				return err
			}
			stored, err := d.Before().Record(e.ID, other.ID)
			allowed := !differ(schema, now, other, field.Owner)
			if allowed && s != nil && stored != nil && other.ID != now.ID {
				allowed, err = s.May(Edit, stored)
			}
			if err != nil {
				return err
			}
			if !allowed {
				const format = "the template %q has another owner; ask them to add the translation, or choose another name"
				return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "name", Message: fmt.Sprintf(format, now.Value(name.ID).Str())})
			}
		}
	}
	return nil
}

// checkNewTemplateName checks a name that no template had before the mutation. Mailboxes and campaigns keep the name of a
// deleted template, so reusing it needs permission to edit them. Restoring the template that they named does not.
func checkNewTemplateName(d *decide.Draft, s *Scope, template *crm.Record) error {
	templates, field := d.Schema().LookupTarget(crm.LookupTemplate)
	name := template.Cell(field.ID)
	if name == nil {
		return nil
	}
	for _, err := range d.Having(templates, field, name.Value) {
		return err
	}
	if strings.ContainsFunc(name.Value.Str(), isInvisible) {
		return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "name", Message: "the name has an invisible character; type it again"})
	}
	for _, e := range d.Schema().Entities {
		for _, f := range e.Fields {
			if s == nil || f.Lookup != crm.LookupTemplate || !f.Indexed {
				continue
			}
			for r, err := range d.Having(e, f, name.Value) {
				if err != nil {
					return err
				}
				if !d.IsOwn(name.Stamp) && name.Stamp.Rev <= r.Cell(f.ID).Stamp.Rev {
					continue
				}
				if ok, err := s.May(Edit, r); err != nil {
					return err
				} else if !ok {
					return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "name",
						Message: "a deleted template with this name is still in use; restore it, or choose another name"})
				}
			}
		}
	}
	return checkFormerTemplateName(d, s, templates, name.Value)
}

// checkFormerTemplateName requires permission to edit the template that had a name, because the name still refers to it.
func checkFormerTemplateName(d *decide.Draft, s *Scope, templates *crm.Entity, name crm.Value) error {
	former := templates.Field(field.FormerNames)
	if s == nil || former == nil {
		return nil
	}
	for t, err := range d.Having(templates, former, crm.ChoicesValue(name.Str())) {
		if err != nil {
			return err
		}
		if ok, err := s.May(Edit, t); err != nil {
			return err
		} else if !ok {
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "name",
				Message: "this is the former name of another template; choose another name"})
		}
	}
	return nil
}

// isInvisible reports whether r can make two names differ that look the same.
func isInvisible(r rune) bool {
	const brailleBlank = '\u2800'
	return r == brailleBlank || !unicode.IsSpace(r) && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Other_Default_Ignorable_Code_Point)
}
