package channel

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/phone"
	"github.com/tradepost-crm/tradepost/store"
)

// Parties are the records that an email address or a phone number can stand for: all contacts that have it, or else
// all accounts, or else all leads. A channel never chooses among them.
type Parties []*crm.Record

// FirstParties returns the first result of find that is not empty, in the order of preference of [Parties].
func FirstParties(find func(crm.EntityID) ([]*crm.Record, error)) (Parties, error) {
	for _, entity := range []crm.EntityID{catalog.Contact, catalog.Account, catalog.Lead} {
		if found, err := find(entity); len(found) > 0 || err != nil {
			return found, err
		}
	}
	return nil, nil
}

// FindParties returns the parties with an email address that rd shows.
func FindParties(rd *store.Reader, address string) (Parties, error) {
	return FirstParties(func(entity crm.EntityID) ([]*crm.Record, error) { return WithAddress(rd, entity, address) })
}

// FindCallers returns the parties with a phone number that rd shows.
func FindCallers(rd *store.Reader, number string) (Parties, error) {
	return FirstParties(func(entity crm.EntityID) ([]*crm.Record, error) { return WithNumber(rd, entity, number) })
}

// WithAddress returns the records of an entity that have an email address, as the primary one or as another.
func WithAddress(rd *store.Reader, entity crm.EntityID, address string) ([]*crm.Record, error) {
	return crm.WithEmail(rd, rd.Schema().EntityByID(entity), address)
}

// maxNumberMatches limits the records with the same number that are examined.
const maxNumberMatches = 200

// WithNumber returns up to 200 records of an entity that have a number in one of their phone fields.
func WithNumber(rd *store.Reader, entity crm.EntityID, number string) (out []*crm.Record, err error) {
	e := rd.Schema().EntityByID(entity)
	if e == nil {
		return nil, nil
	}
	q, want := store.SearchQuery{Text: number}, crm.SplitPhone(number)
	q.Phone, q.PhoneComplete = phone.ParseQuery(number, "")
	isWanted := func(v crm.Value) bool { return want.SameNumber(crm.SplitPhone(v.Str())) }
	hits, err := rd.SearchFor(q, []*crm.Entity{e}, maxNumberMatches)
	for _, h := range hits {
		if slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
			return f.ElementKind() == crm.Phone && slices.ContainsFunc(slices.Collect(f.Elements(h.Record.Value(f.ID))), isWanted)
		}) {
			out = append(out, h.Record)
		}
	}
	return out, err
}

// Links returns the [Links] that all parties have in common, such as the account of colleagues who share an address.
// The result is empty, but not nil, if there are none.
func (p Parties) Links(rd *store.Reader) (Values, error) {
	common := Values{}
	for i, r := range p {
		links, err := Links(rd, r)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			common = links
		}
		maps.DeleteFunc(common, func(name string, v crm.Value) bool { return !links[name].Equal(v) })
	}
	return common, nil
}

// Only returns the only party, or nil if there are none or several. If account is not Null, only that account and its
// contacts count.
func (p Parties) Only(account crm.Value) *crm.Record {
	p = slices.DeleteFunc(slices.Clone(p), func(r *crm.Record) bool { return !account.IsNull() && r.Root != account.Link() })
	if len(p) != 1 {
		return nil
	}
	return p[0]
}

// maxCandidates limits the result of Candidates.
const maxCandidates = 20

// CandidatesInput is the input of Candidates.
type CandidatesInput struct {
	Entity string `query:"entity" required:"true" doc:"activity or case"`
	Record string `query:"record" required:"true" doc:"ID of the record"`
}

// Candidates returns up to 20 records that have the address or number from which an activity or a case came. It returns
// none once the record is linked to a person, or to one of them.
func Candidates(rd *app.Reader, in CandidatesInput) (out api.Items[api.SearchHit], err error) {
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return out, err
	}
	e, r, err := app.LiveRecord(rd.Reader, in.Entity, id)
	if err != nil {
		return out, err
	}
	if e.ID != catalog.Activity && e.ID != catalog.Case {
		return out, app.Invalid("entity", "only an activity or a case has a sender")
	}
	row := rd.Row(r)
	if row.Has(field.Contact) || row.Has(field.Lead) {
		return out, nil
	}
	if e.ID == catalog.Case {
		if r, err = firstInbound(rd.Reader, r.ID); err != nil {
			return out, err
		}
	}
	var parties Parties
	switch source := rd.Row(r); {
	case source.Has(field.Number):
		parties, err = FindCallers(rd.Reader, source.Text(field.Number))
	case source.Text(field.Direction) == "out":
		parties, err = FindParties(rd.Reader, source.Text(field.Recipients))
	case !source.Value(field.AuthenticationFailed).Bool():
		parties, err = FindParties(rd.Reader, source.Text(field.Sender))
	}
	if err != nil || slices.ContainsFunc(parties, func(p *crm.Record) bool { return p.ID == row.Link(field.Account) }) {
		return out, err
	}
	for _, p := range parties[:min(len(parties), maxCandidates)] {
		out.Items = append(out.Items, rd.SearchHit(rd.Row(p).Entity, p))
	}
	return out, nil
}

// firstInbound returns the earliest activity that a case has received, or nil.
func firstInbound(rd *store.Reader, id crm.RecordID) (first *crm.Record, _ error) {
	e := rd.Schema().EntityByID(catalog.Activity)
	if e == nil || e.Field(field.Case) == nil {
		return nil, nil
	}
	for r, err := range rd.Having(e, e.Field(field.Case), crm.LinkValue(id)) {
		if err != nil {
			return nil, err
		}
		isEarlier := first == nil || crm.Compare(r.Value(crm.FieldCreatedAt), first.Value(crm.FieldCreatedAt)) < 0
		if isEarlier && e.Row(r).Text(field.Direction) == "in" {
			first = r
		}
	}
	return first, nil
}
