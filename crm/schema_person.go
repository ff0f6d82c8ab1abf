package crm

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/field"
)

var personFields = []string{field.FirstName, field.LastName, field.Email}

// IsPerson reports whether the records of e are people: contacts or leads with a last_name field.
func (e *Entity) IsPerson() bool {
	return (e.Name == "contact" || e.Name == "lead") && e.Field(field.LastName) != nil
}

// IdentifiesPerson reports whether f is the first name, last name or email address of a person. A person needs at
// least one of these.
func (e *Entity) IdentifiesPerson(f *Field) bool {
	return slices.Contains(personFields, f.Name) && e.IsPerson()
}

// CheckPerson returns an error with CodeRequired if e is a person, and value returns neither a name nor an email address.
func (e *Entity) CheckPerson(value func(FieldID) Value) *Error {
	isSet := func(name string) bool { return e.Field(name) != nil && !value(e.Field(name).ID).IsNull() }
	if !e.IsPerson() || slices.ContainsFunc(personFields, isSet) {
		return nil
	}
	return &Error{Code: CodeRequired, Item: "last_name", Message: "a " + e.Name + " needs a name or an email address"}
}

// TitleFrom returns the display name of a record, given the text of its fields. A person whose title fields are empty
// is shown by email address.
func (e *Entity) TitleFrom(text func(fieldName string) string) string {
	var parts []string
	for _, name := range e.Title {
		if s := text(name); s != "" {
			parts = append(parts, s)
		}
	}
	if parts == nil && e.IsPerson() && e.Field(field.Email) != nil {
		return text(field.Email)
	}
	return strings.Join(parts, " ")
}
