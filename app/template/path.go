package template

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// A root is what a path starts from.
type root int

const (
	rootRecord root = iota
	rootRecipient
	rootSender
	rootLetterhead
	rootToday
	rootSecretLink
)

// PlaceholderPrefix and a name form the URL that stands for a secret link until its email is transmitted.
const PlaceholderPrefix = "https://link.invalid/"

// RatingLink names the link with which a recipient rates the company's service.
const RatingLink = "rating_link"

// UnsubscribeLink names the link with which a recipient opts out of marketing email.
const UnsubscribeLink = "unsubscribe_link"

var namedRoots = map[string]root{
	"recipient": rootRecipient, "sender": rootSender, "letterhead": rootLetterhead, "today": rootToday,
	RatingLink: rootSecretLink, UnsubscribeLink: rootSecretLink,
}

// split returns the root of the field for a record of e, and the path from there. e must have all its fields, so
// that the meaning of a path does not depend on permissions.
func (f *Field) split(e *crm.Entity) (root, []string) {
	first, rest := f.path[0], f.path[1:]
	switch r, named := namedRoots[first]; {
	case named:
		return r, rest
	case e.Field(first) != nil:
	case first == e.Name:
		return rootRecord, rest
	case first == "contact":
		return rootRecipient, rest
	}
	return rootRecord, f.path
}

// NamesRecipient reports whether the field is a path that starts with the word recipient. f may be nil.
func (f *Field) NamesRecipient() bool {
	return f != nil && f.IsPath() && namedRoots[f.path[0]] == rootRecipient
}

// FromRecord returns the names by which a path leads from a record of e, or nil if it starts at another record.
func (f *Field) FromRecord(e *crm.Entity) []string {
	from, path := f.split(e)
	if from == rootRecord || from == rootRecipient && slices.Contains(recipientEntities, e.Name) {
		return path
	}
	return nil
}

var addressParts = []string{"street", "city", "state", "postal_code", "country"}

// Schemas gives the schema that a caller sees, and the complete one. A store.Reader implements it.
type Schemas interface {
	Schema() *crm.Schema
	FullSchema() *crm.Schema
}

// Check returns a crm.CodeUnknownField error if a merge field does not exist for records of e, and a crm.CodeInvalid
// error if it is encrypted. If e is nil, the fields must exist for a contact, a lead and an account. A field that is
// hidden from the caller is not an error; it renders as missing.
func (c *Compiled) Check(rd Schemas, e *crm.Entity) error {
	entities, advice := recipientEntities, " (a template without an entity can use recipient, sender, letterhead and today)"
	if e != nil {
		entities, advice = []string{e.Name}, ""
	}
	for _, f := range c.fields {
		for _, name := range entities {
			e, err := app.EntityOf(rd.FullSchema(), name)
			if err != nil {
				return err
			}
			if err := f.check(rd, e); err != nil {
				problem := app.ErrorOf(err)
				message := fmt.Sprintf("merge field {{ %s }}: %s%s", app.Truncate(f.Source), problem.Message, advice)
				return &crm.Error{Code: problem.Code, Item: f.item, Message: message}
			}
		}
	}
	return nil
}

// Check is like [Compiled.Check] for one path, and for a caller from whom nothing in the schema is hidden.
func (f *Field) Check(s *crm.Schema, e *crm.Entity) error { return f.check(unscoped{s}, e) }

func (f *Field) check(rd Schemas, e *crm.Entity) error {
	switch from, path := f.split(e); from {
	case rootRecipient:
		err := checkPath(rd, recipientEntities[0], path)
		if err != nil && slices.ContainsFunc(recipientEntities[1:], func(name string) bool { return checkPath(rd, name, path) == nil }) {
			return nil
		}
		return err
	case rootSender:
		return checkPath(rd, "user", path)
	case rootLetterhead:
		return checkPath(rd, "letterhead", path)
	case rootToday, rootSecretLink:
		return checkEnd(f.path[0], path)
	default:
		return checkPath(rd, e.Name, path)
	}
}

func checkPath(rd Schemas, entity string, path []string) error {
	e := rd.FullSchema().Entity(entity)
	if len(path) == 0 || e == nil {
		return nil
	}
	switch f, rest := e.Field(path[0]), path[1:]; {
	case f == nil && path[0] == "name":
		return checkEnd("name", rest)
	case f == nil || f.Retired:
		if e = rd.Schema().Entity(entity); e == nil { // suggest only visible fields
			e = &crm.Entity{Name: entity}
		}
		return app.UnknownField(e, path[0])
	case f.Kind.Opaque():
		return app.Invalid("", "encrypted fields and files cannot be merged")
	case f.Kind == crm.Link:
		return checkPath(rd, f.Target, rest)
	case f.Kind == crm.Address && len(rest) == 1 && slices.Contains(addressParts, rest[0]):
		return nil
	default:
		return checkEnd(f.Name, rest)
	}
}

func checkEnd(name string, rest []string) error {
	if len(rest) == 0 {
		return nil
	}
	return &crm.Error{Code: crm.CodeUnknownField, Message: fmt.Sprintf("%s has no part named %q", name, app.Truncate(rest[0]))}
}
