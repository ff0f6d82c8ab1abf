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

// maxRecycleBinScan limits how many deleted records are examined for one page, so a selective filter may
// return short pages.
const maxRecycleBinScan = 20_000

// RecycleBinInput is the input of RecycleBin.
type RecycleBinInput struct {
	Entity    string `query:"entity" doc:"Only records of this entity"`
	Filter    string `query:"filter" doc:"Condition on the entity's fields; updated_at is when a record was deleted"`
	DeletedBy string `query:"deleted_by" doc:"Only records that this user deleted"`
	Paging
}

// RecycleBin returns a page of the recycle bin, most recently deleted first.
func RecycleBin(rd *app.Reader, in RecycleBinInput) (api.DeletedRecordList, error) {
	out := api.DeletedRecordList{Items: []api.DeletedRecord{}}
	b, err := newRecycleBinFilter(rd, in)
	if err != nil {
		return out, err
	}
	position, err := parseRecycleBinCursor(in.Cursor)
	if err != nil {
		return out, err
	}
	for rec, err := range rd.Recent(true, position) {
		if err != nil {
			return out, err
		}
		if len(out.Items) == cmp.Or(in.Limit, query.DefaultLimit) || rd.RecordsScanned >= maxRecycleBinScan {
			out.Next = formatRecycleBinCursor(*position)
			break
		}
		rd.RecordsScanned++
		position = new(store.RecentPositionOf(rec))
		if ok, err := b.matches(rec); err != nil {
			return out, err
		} else if !ok {
			continue
		}
		item, err := toDeletedRecord(rd, rec)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, item)
	}
	return out, nil
}

// A recycleBinFilter selects the deleted records to list.
type recycleBinFilter struct {
	rd        *app.Reader
	entity    *crm.Entity // nil: all entities except system entities
	where     *query.Expr
	deletedBy string
}

func newRecycleBinFilter(rd *app.Reader, in RecycleBinInput) (recycleBinFilter, error) {
	b := recycleBinFilter{rd: rd, deletedBy: in.DeletedBy}
	if in.Entity == "" {
		if in.Filter != "" {
			return b, app.Invalid("filter", "a filter requires the entity parameter")
		}
		return b, nil
	}
	var err error
	if b.entity, err = app.EntityOf(rd.Schema(), in.Entity); err != nil {
		return b, err
	}
	b.where, err = rd.ParseFilter(b.entity, in.Filter, nil)
	return b, err
}

func (b recycleBinFilter) matches(rec *crm.Record) (ok bool, err error) {
	e := b.rd.Schema().EntityByID(rec.Entity)
	switch {
	case e == nil, rec.Erased(), b.entity == nil && e.System, b.entity != nil && b.entity.ID != e.ID, b.deletedBy != "" && rec.Stamp.Actor != b.deletedBy:
		return false, nil
	}
	if ok, err = app.Matches(b.rd.Reader, b.where, rec); !ok {
		return false, err
	}
	withParent, err := app.DeletedWithParent(b.rd.Reader, e, rec)
	return !withParent, err
}

func toDeletedRecord(rd *app.Reader, rec *crm.Record) (api.DeletedRecord, error) {
	e := rd.Schema().EntityByID(rec.Entity)
	deletedAt := rec.Stamp.HLC.Time()
	d := api.DeletedRecord{
		Entity:          e.Name,
		ID:              rd.Disclose(e.Name, rec.ID),
		DeletedAt:       deletedAt,
		DeletedBy:       rec.Stamp.Actor,
		RestorableUntil: deletedAt.Add(crm.DeletedRetention),
		Pending:         rec.Stamp.Rev == crm.Pending,
		Node:            rec.Stamp.Node,
		Seq:             rec.Stamp.Seq,
	}
	merge, err := rd.Record(crm.EntityMerge, crm.MergeID(e.ID, rec.ID))
	if err != nil {
		return d, err
	}
	d.Title = titleOf(e, rec, merge)
	survivor, err := crm.Survivor(rd.Record, e.ID, rec.ID)
	if survivor != nil {
		d.MergedInto = survivor.ID.String()
	}
	if err == nil {
		d.DeletedWith, err = countDeletedWith(rd, e, rec, rec.Ref())
	}
	return d, err
}

// countDeletedWith counts the descendants that would be restored together with the record. top is the record at
// which the count began. It is skipped, so that a cycle of parent links cannot cause infinite recursion.
func countDeletedWith(rd *app.Reader, e *crm.Entity, rec *crm.Record, top crm.RecordRef) (int, error) {
	n := 0
	for _, c := range rd.Schema().OwnedChildren(e) {
		for child, err := range rd.Deleted(c, rec.ID) {
			if err != nil {
				return n, err
			}
			if !child.DeletedWith(rec) || child.Ref() == top {
				continue
			}
			descendants, err := countDeletedWith(rd, c.Entity, child, top)
			if err != nil {
				return n, err
			}
			n += 1 + descendants
		}
	}
	return n, nil
}

func formatRecycleBinCursor(p store.RecentPosition) string {
	b, err := json.Marshal([]any{p.Rev, p.Seq, p.Entity, p.ID.String()})
	if err != nil {
		panic("records: encode cursor: " + err.Error())
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// parseRecycleBinCursor parses the output of formatRecycleBinCursor. It returns nil for the first page.
func parseRecycleBinCursor(text string) (*store.RecentPosition, error) {
	if text == "" {
		return nil, nil
	}
	var p store.RecentPosition
	var id string
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(b, &[]any{&p.Rev, &p.Seq, &p.Entity, &id})
	}
	if err == nil {
		p.ID, err = crm.ParseRecordID(id)
	}
	if err != nil {
		return nil, app.Invalid("cursor", "the cursor is not valid for this list; start from the first page")
	}
	return &p, nil
}
