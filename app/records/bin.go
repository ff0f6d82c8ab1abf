package records

import (
	"cmp"
	"encoding/base64"
	"encoding/json"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// binScan bounds how many deleted records a page looks at, so that a filter that fits
// few is answered in parts.
const binScan = 20_000

// BinInput is the input of Bin.
type BinInput struct {
	Entity string `query:"entity" doc:"Only records of this entity"`
	Filter string `query:"filter" doc:"Condition on the entity's fields; updated_at is when a record was deleted"`
	By     string `query:"by" doc:"Only records that this user deleted"`
	Paging
}

// Bin returns a page of the recycle bin, the most recently deleted record first.
func Bin(rd *app.Reader, in BinInput) (api.Bin, error) {
	out := api.Bin{Items: []api.Deleted{}}
	b, err := newBinFilter(rd, in)
	if err != nil {
		return out, err
	}
	at, err := parsePlace(in.Cursor)
	if err != nil {
		return out, err
	}
	for rec, err := range rd.Recent(true, at) {
		if err != nil {
			return out, err
		}
		if len(out.Items) == cmp.Or(in.Limit, query.DefaultLimit) || rd.Scanned >= binScan {
			out.Next = placeText(*at)
			break
		}
		rd.Scanned++
		at = new(store.PlaceOf(rec))
		if ok, err := b.holds(rec); err != nil {
			return out, err
		} else if !ok {
			continue
		}
		item, err := deletedOf(rd, rec)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, item)
	}
	return out, nil
}

// A binFilter says which deleted records are listed.
type binFilter struct {
	rd    *app.Reader
	only  *crm.Entity // nil: all that people work with
	where *query.Expr
	by    string
}

func newBinFilter(rd *app.Reader, in BinInput) (binFilter, error) {
	b := binFilter{rd: rd, by: in.By}
	if in.Entity == "" {
		if in.Filter != "" {
			return b, app.Invalid("filter", "a filter needs an entity, whose fields it names")
		}
		return b, nil
	}
	var err error
	if b.only, err = app.EntityOf(rd.Schema(), in.Entity); err != nil {
		return b, err
	}
	if b.where, err = query.Parse(rd.Schema(), b.only, in.Filter); err != nil {
		return b, app.InParam("filter", err)
	}
	return b, nil
}

func (b binFilter) holds(rec *crm.Record) (ok bool, err error) {
	e := b.rd.Schema().EntityByID(rec.Entity)
	switch {
	case e == nil, rec.Erased(), b.only == nil && e.System, b.only != nil && b.only.ID != e.ID, b.by != "" && rec.Stamp.Actor != b.by:
		return false, nil
	}
	if ok, err = app.Matches(b.rd.Reader, b.where, rec); !ok {
		return false, err
	}
	along, err := app.DeletedWithParent(b.rd.Reader, e, rec)
	return !along, err
}

func deletedOf(rd *app.Reader, rec *crm.Record) (api.Deleted, error) {
	e := rd.Schema().EntityByID(rec.Entity)
	at := rec.Stamp.HLC.Time()
	d := api.Deleted{Entity: e.Name, ID: rd.Disclose(rec.ID), DeletedAt: at, DeletedBy: rec.Stamp.Actor, Until: at.Add(crm.KeptDeleted),
		Pending: rec.Stamp.Rev == crm.Pending, Node: rec.Stamp.Node, Seq: rec.Stamp.Seq}
	merge, err := rd.Record(crm.EntityMerge, crm.MergeID(e.ID, rec.ID))
	if err != nil {
		return d, err
	}
	d.Title = titleOf(e, rec, merge)
	kept, err := crm.Survivor(rd.Record, e.ID, rec.ID)
	if kept != nil {
		d.MergedInto = kept.ID.String()
	}
	if err == nil {
		d.With, err = deletedWith(rd, e, rec)
	}
	return d, err
}

// deletedWith counts what a restore of the record brings back beside it.
func deletedWith(rd *app.Reader, e *crm.Entity, rec *crm.Record) (int, error) {
	n := 0
	for _, c := range rd.Schema().Owned(e) {
		for child, err := range rd.Deleted(c, rec.ID) {
			if err != nil {
				return n, err
			}
			if child.Stamp != rec.Stamp {
				continue
			}
			below, err := deletedWith(rd, c.Entity, child)
			if err != nil {
				return n, err
			}
			n += 1 + below
		}
	}
	return n, nil
}

func placeText(p store.Place) string {
	b, err := json.Marshal([]any{p.Rev, p.Seq, p.Entity, p.ID.String()})
	if err != nil {
		panic("records: a place does not encode: " + err.Error())
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// parsePlace reads what placeText wrote; nil is the start.
func parsePlace(text string) (*store.Place, error) {
	if text == "" {
		return nil, nil
	}
	var p store.Place
	var id string
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(b, &[]any{&p.Rev, &p.Seq, &p.Entity, &id})
	}
	if err == nil {
		p.ID, err = crm.ParseRecordID(id)
	}
	if err != nil {
		return nil, app.Invalid("cursor", "this cursor is not of this list; start from the first page")
	}
	return &p, nil
}
