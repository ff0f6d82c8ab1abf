package template

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/store"
)

// A Record reads the fields of a record by name. The zero value stands for a record that does not exist or is hidden
// from the caller, and has no values.
type Record struct {
	Entity *crm.Entity
	Data   *crm.Record
}

// Exists reports whether there is a record.
func (r Record) Exists() bool { return r.Data != nil }

func (r Record) field(name string) *crm.Field {
	if !r.Exists() {
		return nil
	}
	return r.Entity.Field(name)
}

// Value returns the value of a field as users see it, or Null if the field is unknown, hidden or encrypted.
func (r Record) Value(name string) crm.Value {
	if f := r.field(name); f != nil && !r.Data.Value(f.ID).Kind().Opaque() {
		return f.Display(r.Data.Value(f.ID))
	}
	return crm.Value{}
}

// Text returns the value of a text field.
func (r Record) Text(name string) string { return r.Value(name).Str() }

// Title returns the record's display name.
func (r Record) Title() string {
	if !r.Exists() {
		return ""
	}
	return r.Entity.TitleOf(r.Data)
}

// Linked returns the live record that a link field points to, or the one that it was merged into.
func (r Record) Linked(rd *store.Reader, name string) (Record, error) {
	if r.Value(name).Kind() != crm.Link {
		return Record{}, nil
	}
	e := rd.Schema().Entity(r.field(name).Target)
	if e == nil {
		return Record{}, nil
	}
	rec, err := app.Survivor(rd, e, r.Value(name).Link())
	if rec == nil || rec.Deleted {
		return Record{}, err
	}
	return Record{e, rec}, err
}

// Children returns the live records of an entity that link to r in a field named after the entity of r.
func (r Record) Children(rd *store.Reader, entity string) (children []Record, err error) {
	e := rd.Schema().Entity(entity)
	if e == nil || e.Field(r.Entity.Name) == nil {
		return nil, nil
	}
	for rec, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(r.Entity.Name)}, r.Data.ID) {
		if err != nil {
			return nil, err
		}
		children = append(children, Record{e, rec})
	}
	return children, nil
}

// all returns the live records of an entity that has few.
func all(rd *store.Reader, entity string) (records []Record, err error) {
	e := rd.Schema().Entity(entity)
	if e == nil {
		return nil, nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		records = append(records, Record{e, rec})
	}
	return records, nil
}

var recipientEntities = []string{"contact", "lead", "account"}

// Addressee returns the recipient of a message about rec. A contact, lead or account is its own recipient. For another
// record it is the first that rd sees of its contact, lead, primary contact role, account, and the recipient for its
// parent, such as the invoice of a credit note. It returns nil if there is none.
func Addressee(rd *store.Reader, e *crm.Entity, rec *crm.Record) (*crm.Entity, *crm.Record, error) {
	to, err := Record{e, rec}.Addressee(rd)
	return to.Entity, to.Data, err
}

// Addressee is [Addressee] for r.
func (r Record) Addressee(rd *store.Reader) (to Record, err error) {
	for depth := 0; r.Exists() && depth < maxPathLength; depth++ {
		if slices.Contains(recipientEntities, r.Entity.Name) {
			return r, nil
		}
		if r, err = r.towardAddressee(rd); err != nil {
			break
		}
	}
	return Record{}, err
}

func (r Record) towardAddressee(rd *store.Reader) (Record, error) {
	roles, err := r.Children(rd, "contact_role")
	if err != nil {
		return Record{}, err
	}
	var primary Record
	if i := slices.IndexFunc(roles, func(role Record) bool { return role.Value("primary").Bool() || len(roles) == 1 }); i >= 0 {
		primary = roles[i]
	}
	for _, link := range []struct {
		from  Record
		field string
	}{{r, "contact"}, {r, "lead"}, {primary, "contact"}, {r, "account"}, {r, r.Entity.Parent}} {
		if next, err := link.from.Linked(rd, link.field); err != nil || next.Exists() {
			return next, err
		}
	}
	return Record{}, nil
}

// Language returns the language tag of the recipient for rec, or "" if it is not known.
func Language(rd *store.Reader, e *crm.Entity, rec *crm.Record) (string, error) {
	to, err := Record{e, rec}.Addressee(rd)
	return string(locale.Parse(to.Text("locale"))), err
}

// Sender returns the user for whom rd reads. It does not exist if the actor is not a user.
func Sender(rd *store.Reader) (Record, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field("email") == nil || !e.Field("email").Unique {
		return Record{}, nil
	}
	rec, err := rd.RecordByKey(e, e.Field("email"), crm.EmailValue(rd.ActorName()))
	return Record{e, rec}, err
}

// Letterhead returns the letterhead of the sender's site, or of the node's site if the sender has no site. It falls
// back to the letterhead without a site.
func Letterhead(rd *store.Reader) (Record, error) {
	sender, err := Sender(rd)
	if err != nil {
		return Record{}, err
	}
	letterheads, err := all(rd, "letterhead")
	for _, site := range []string{cmp.Or(sender.Text("site"), rd.Site()), ""} {
		for _, l := range letterheads {
			if crm.FoldText(l.Text("site")) == crm.FoldText(site) {
				return l, nil
			}
		}
	}
	return Record{}, err
}
