package records

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Bookmarks is a personal list of records. Each entry is a record with the fields entity, record and user.
type Bookmarks struct {
	entity  string // of the entries
	missing string // the error message for a record that is not in the list
}

// The lists that every user has.
var (
	Favorites = Bookmarks{"favorite", "the record is not in your favorites"}
	Follows   = Bookmarks{"follow", "you do not follow the record"}
)

// A Bookmark is an entry of a list, with the record that it points to, or with that record's survivor after a merge.
type Bookmark struct {
	Entity *crm.Entity
	Record *crm.Record
	entry  *crm.Record
}

// AddedAt returns when the user last added the record to the list.
func (b Bookmark) AddedAt() time.Time { return b.entry.Stamp.HLC.Time() }

// Of returns the caller's bookmarks that this node holds, including those that point to deleted records.
func (l Bookmarks) Of(rd *app.Reader) (out []Bookmark, err error) {
	e, err := app.EntityOf(rd.Schema(), l.entity)
	if err != nil {
		return nil, err
	}
	for entry, err := range rd.Having(e, e.Field(field.User), crm.TextValue(rd.Actor)) {
		if err != nil {
			return nil, err
		}
		rd.RecordsScanned++
		entity := rd.Schema().Entity(e.Row(entry).Text(field.Entity))
		id, parseErr := crm.ParseRecordID(e.Row(entry).Text(field.Record))
		if entity == nil || parseErr != nil {
			continue
		}
		rec, err := app.Survivor(rd.Reader, entity, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			out = append(out, Bookmark{entity, rec, entry})
		}
	}
	return out, nil
}

// List returns the records in the caller's list, in the order in which they were added.
func (l Bookmarks) List(rd *app.Reader, _ app.None) (out api.Items[api.SearchHit], err error) {
	bookmarks, err := l.Of(rd)
	for _, b := range bookmarks {
		id := b.Record.ID.String()
		isSame := func(h api.SearchHit) bool { return h.Entity == b.Entity.Name && h.ID == id }
		duplicate := slices.ContainsFunc(out.Items, isSame) // happens if two bookmarked records were merged into one
		if !b.Record.Deleted && !duplicate {
			out.Items = append(out.Items, rd.SearchHit(b.Entity, b.Record))
		}
	}
	return out, err
}

// entryID returns the ID of a user's entry. It is deterministic, so adding the same record on two nodes creates one entry.
func (l Bookmarks) entryID(e *crm.Entity, record crm.RecordID, actor string) crm.RecordID {
	return record.Derive(l.entity + " " + e.Name + " " + actor)
}

// Add adds a record to the caller's list.
func (l Bookmarks) Add(ctx context.Context, c *app.Call, in api.BookmarkRequest) (app.Written, error) {
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return app.Written{}, err
	}
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		entity, rec, err := app.LiveRecord(rd.Reader, in.Entity, id)
		if err != nil {
			return err
		}
		fields := api.Fields{field.Entity: entity.Name, field.Record: rec.ID.String(), field.User: c.Actor}
		if err := EnsureRecord(rd, ed, l.entity, l.entryID(entity, rec.ID, c.Actor), fields); err != nil {
			return err
		}
		ed.Intent = l.entity + "." + ed.Ops[0].Kind.String()
		return nil
	})
}

// Remove removes a record from the caller's list.
func (l Bookmarks) Remove(ctx context.Context, c *app.Call, in app.Ref) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		bookmarks, err := l.Of(rd)
		if err != nil {
			return err
		}
		for _, b := range bookmarks {
			if b.Entity.Name == in.Entity && (b.Record.ID == in.ID || b.entry.ID == l.entryID(b.Entity, in.ID, c.Actor)) {
				ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: b.entry.Entity, Record: b.entry.ID, BaseVersion: rd.Version(b.entry)})
			}
		}
		if len(ed.Ops) == 0 {
			return &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: l.missing}
		}
		ed.Intent = l.entity + ".delete"
		ed.AddToResult(rd.Schema().Entity(l.entity), ed.Ops[0].Record)
		return nil
	})
}
