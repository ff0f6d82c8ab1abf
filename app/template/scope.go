package template

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/store"
)

// A Scope resolves paths for one record. It is valid as long as its Reader, and is not safe for concurrent use.
type Scope struct {
	Reader *store.Reader
	Entity *crm.Entity // of the record, with its hidden fields
	Record crm.Row     // as Reader shows it
	Now    time.Time   // in the time zone that decides the date
	// Recipient, if it exists, replaces the [Addressee] in paths that start with recipient, but not with contact.
	Recipient crm.Row
	// SenderField names the record's link to the sender. If it is empty, the sender is the user of Reader.
	SenderField string
	// OnRecord, if not nil, gets each record on a path.
	OnRecord func(crm.Row)
	// OnField, if not nil, gets each field on which a value depends, at least once.
	OnField func(crm.Row, *crm.Field)

	roots map[root]crm.Row // read on first use
}

// A Value is what a merge field stands for.
type Value struct {
	crm.Value
	Entity *crm.Entity // that has Field
	Field  *crm.Field  // nil for a calculated value
}

// Resolve returns the value of a path that has passed its check, or Null. A path that ends at a record gives a link.
func (s *Scope) Resolve(f *Field) (Value, error) {
	v, _, err := s.resolve(f)
	return v, err
}

// ResolveText is like Resolve, but gives a record's title instead of a link.
func (s *Scope) ResolveText(f *Field) (Value, error) {
	v, target, err := s.resolve(f)
	if target != nil {
		v = s.title(*target)
	}
	return v, err
}

// resolve also returns the target of a path that ends at a record, even if that is missing or hidden.
func (s *Scope) resolve(f *Field) (v Value, target *crm.Row, err error) {
	from, path := f.split(s.Entity)
	if from == rootToday {
		return Value{Value: crm.DateValue(s.Now)}, nil, nil
	}
	if from == rootSecretLink {
		return Value{Value: crm.TextValue(PlaceholderPrefix + f.path[0])}, nil, nil
	}
	r := s.Recipient
	if !r.Exists() || !f.NamesRecipient() {
		r, err = s.root(from)
	}
	for ; err == nil && r.Exists(); path = path[1:] {
		if s.OnRecord != nil {
			s.OnRecord(r)
		}
		if len(path) == 0 {
			return Value{Value: crm.LinkValue(r.Record.ID)}, &r, nil
		}
		if link := r.Field(path[0]); link == nil || link.Kind != crm.Link || link.ID == crm.FieldIDField {
			return s.valueAt(r, path), nil, nil
		}
		if len(path) == 1 { // a link keeps its value when its target is deleted
			v.Value = r.Value(path[0])
		}
		r, err = s.follow(r, path[0])
	}
	return v, &crm.Row{}, err
}

// valueAt returns the value of a path without links.
func (s *Scope) valueAt(r crm.Row, path []string) Value {
	s.read(r, path[0])
	switch f, v := r.Field(path[0]), r.Display(path[0]); {
	case f == nil && path[0] == field.Name:
		return s.title(r)
	case f == nil && path[0] == field.FirstName && r.Entity.Name == "user": // a user has only a full name
		return s.title(r)
	case f != nil && f.Kind.Opaque(): // the path may have passed its check for another kind of recipient
		return Value{}
	case f != nil && f.ID == crm.FieldIDField:
		return Value{Value: crm.LinkValue(r.Record.ID)}
	case len(path) == 1:
		return Value{v, r.Entity, f}
	case v.Kind() == crm.Address && slices.Contains(addressParts, path[1]):
		a := v.Address()
		parts := []string{a.Street, a.City, a.State, a.PostalCode, a.Country}
		return Value{Value: crm.TextValue(parts[slices.Index(addressParts, path[1])])}
	}
	return Value{}
}

func (s *Scope) title(r crm.Row) Value {
	if s.OnField != nil && r.Exists() {
		r.Entity.TitleFrom(func(name string) string {
			s.read(r, name)
			return r.Value(name).String()
		})
	}
	return Value{Value: crm.TextValue(r.Title())}
}

func (s *Scope) read(r crm.Row, name string) {
	if s.OnField != nil && r.Field(name) != nil {
		s.OnField(r, r.Field(name))
	}
}

// follow is like [Linked], but never returns a secret record, which an unrestricted Reader shows.
func (s *Scope) follow(r crm.Row, link string) (crm.Row, error) {
	s.read(r, link)
	target, err := Linked(s.Reader, r, link)
	if target.Exists() && target.Entity.Secret {
		return crm.Row{}, err
	}
	return target, err
}

func (s *Scope) root(name root) (r crm.Row, err error) {
	if known, ok := s.roots[name]; ok {
		return known, nil
	}
	switch {
	case name == rootRecord:
		return s.Record, nil
	case name == rootRecipient:
		r, err = s.addressee(s.Record)
	case name == rootLetterhead:
		if r, err = s.root(rootSender); err == nil {
			r, err = letterheadOf(s.Reader, r)
		}
	case s.SenderField != "":
		r, err = s.follow(s.Record, s.SenderField)
	default:
		r, err = Sender(s.Reader)
	}
	if err != nil {
		return crm.Row{}, err
	}
	if s.roots == nil {
		s.roots = map[root]crm.Row{}
	}
	s.roots[name] = r
	return r, nil
}

// Formatter returns the formatter of a message in a locale. If l is empty, it uses the sender's, the site's or English.
func (s *Scope) Formatter(l locale.Locale) (Formatter, error) {
	if l != "" {
		return Formatter{l, s.Now.Location()}, nil
	}
	sender, err := s.root(rootSender)
	l = cmp.Or(locale.Parse(sender.Text(field.Locale)), locale.Parse(s.Reader.SiteLanguage()), locale.English)
	return Formatter{l, s.Now.Location()}, err
}
