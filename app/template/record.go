package template

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/store"
)

// Linked returns the live record that a link field points to, or the one that it was merged into.
func Linked(rd *store.Reader, r crm.Row, name string) (crm.Row, error) {
	if r.Value(name).Kind() != crm.Link {
		return crm.Row{}, nil
	}
	e := rd.Schema().Entity(r.Field(name).Target)
	if e == nil {
		return crm.Row{}, nil
	}
	rec, err := app.Survivor(rd, e, r.Value(name).Link())
	if rec == nil || rec.Deleted {
		return crm.Row{}, err
	}
	return e.Row(rec), err
}

// Children returns the live records of an entity that link to r in a field named after the entity of r.
func Children(rd *store.Reader, r crm.Row, entity string) (children []crm.Row, err error) {
	e := rd.Schema().Entity(entity)
	if e == nil || e.Field(r.Entity.Name) == nil {
		return nil, nil
	}
	for rec, err := range rd.Children(crm.Child{Entity: e, Field: e.Field(r.Entity.Name)}, r.Record.ID) {
		if err != nil {
			return nil, err
		}
		children = append(children, e.Row(rec))
	}
	return children, nil
}

// all returns the live records of an entity that has few.
func all(rd *store.Reader, entity string) (records []crm.Row, err error) {
	e := rd.Schema().Entity(entity)
	if e == nil {
		return nil, nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		records = append(records, e.Row(rec))
	}
	return records, nil
}

var recipientEntities = []string{"contact", "lead", "account"}

// CanReceive reports whether r is a user, contact, lead or account.
func CanReceive(r crm.Row) bool {
	return r.Exists() && (r.Entity.Name == "user" || slices.Contains(recipientEntities, r.Entity.Name))
}

// Addressee returns the recipient of a message about r. A contact, lead or account is its own recipient. For another
// record it is the first that rd sees of its contact, lead, primary contact role, account, and the recipient for its
// parent, such as the invoice of a credit note. It returns the zero Row if there is none.
func Addressee(rd *store.Reader, r crm.Row) (crm.Row, error) {
	return (&Scope{Reader: rd}).addressee(r)
}

func (s *Scope) addressee(r crm.Row) (to crm.Row, err error) {
	for depth := 0; r.Exists() && depth < maxPathLength; depth++ {
		if slices.Contains(recipientEntities, r.Entity.Name) {
			return r, nil
		}
		if r, err = s.towardAddressee(r); err != nil {
			break
		}
	}
	return crm.Row{}, err
}

func (s *Scope) towardAddressee(r crm.Row) (crm.Row, error) {
	roles, err := Children(s.Reader, r, "contact_role")
	if err != nil {
		return crm.Row{}, err
	}
	var primary crm.Row
	if i := slices.IndexFunc(roles, func(role crm.Row) bool { return role.Value(field.Primary).Bool() || len(roles) == 1 }); i >= 0 {
		primary = roles[i]
		s.read(primary, field.Primary)
	}
	for _, link := range []struct {
		from  crm.Row
		field string
	}{{r, field.Contact}, {r, field.Lead}, {primary, field.Contact}, {r, field.Account}, {r, r.Entity.Parent}} {
		if next, err := s.follow(link.from, link.field); err != nil || next.Exists() {
			return next, err
		}
	}
	return crm.Row{}, nil
}

// Language returns the language tag of the recipient for rec, or "" if it is not known.
func Language(rd *store.Reader, e *crm.Entity, rec *crm.Record) (string, error) {
	to, err := Addressee(rd, e.Row(rec))
	return string(locale.Parse(to.Text(field.Locale))), err
}

// Sender returns the user for whom rd reads. It does not exist if the actor is not a user.
func Sender(rd *store.Reader) (crm.Row, error) {
	e := rd.Schema().Entity("user")
	if e == nil || e.Field(field.Email) == nil || !e.Field(field.Email).Unique {
		return crm.Row{}, nil
	}
	rec, err := rd.RecordByKey(e, e.Field(field.Email), crm.EmailValue(rd.ActorName()))
	return e.Row(rec), err
}

// Letterhead returns the letterhead of the sender's site, or of the node's site if the sender has no site. It falls
// back to the letterhead without a site.
func Letterhead(rd *store.Reader) (crm.Row, error) {
	sender, err := Sender(rd)
	if err != nil {
		return crm.Row{}, err
	}
	return letterheadOf(rd, sender)
}

func letterheadOf(rd *store.Reader, sender crm.Row) (crm.Row, error) {
	letterheads, err := all(rd, "letterhead")
	for _, site := range []string{cmp.Or(sender.Text(field.Site), rd.Site()), ""} {
		for _, l := range letterheads {
			if crm.FoldText(l.Text(field.Site)) == crm.FoldText(site) {
				return l, nil
			}
		}
	}
	return crm.Row{}, err
}
