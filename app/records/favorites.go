package records

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Favorites returns the caller's favorite records, in the order in which they were added.
func Favorites(rd *app.Reader, _ app.None) (out api.Items[api.SearchHit], err error) {
	e, err := app.EntityOf(rd.Schema(), "favorite")
	if err != nil {
		return out, err
	}
	favorites, err := favoritesOf(rd, e, rd.Actor)
	for _, f := range favorites {
		id := f.record.ID.String()
		duplicate := slices.ContainsFunc(out.Items, func(h api.SearchHit) bool { return h.Entity == f.entity.Name && h.ID == id }) // happens if two favorite records were merged into one
		if !f.record.Deleted && !duplicate {
			out.Items = append(out.Items, rd.SearchHit(f.entity, f.record))
		}
	}
	rd.RecordsScanned += len(favorites)
	return out, err
}

// A favorite pairs a record of the entity "favorite" (entry) with the record that it points to, or with
// that record's survivor after a merge.
type favorite struct {
	entry, record *crm.Record
	entity        *crm.Entity
}

// favoritesOf returns the user's favorites that this node holds, including those that point to deleted
// records.
func favoritesOf(rd *app.Reader, e *crm.Entity, actor string) (out []favorite, err error) {
	for entry, err := range rd.Having(e, e.Field("user"), crm.TextValue(actor)) {
		if err != nil {
			return nil, err
		}
		entity := rd.Schema().Entity(entry.Value(e.Field("entity").ID).Str())
		id, parseErr := crm.ParseRecordID(entry.Value(e.Field("record").ID).Str())
		if entity == nil || parseErr != nil {
			continue
		}
		rec, err := app.Survivor(rd.Reader, entity, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			out = append(out, favorite{entry, rec, entity})
		}
	}
	return out, nil
}

// favoriteID returns the ID of a user's favorite. It is deterministic, so adding the same favorite on two
// nodes creates one record.
func favoriteID(e *crm.Entity, record crm.RecordID, actor string) crm.RecordID {
	return record.Derive("favorite " + e.Name + " " + actor)
}

// AddFavorite adds a record to the caller's favorites.
func AddFavorite(ctx context.Context, c *app.Call, in api.FavoriteRequest) (app.Written, error) {
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return app.Written{}, err
	}
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		entity, rec, err := app.LiveRecord(rd.Reader, in.Entity, id)
		if err != nil {
			return err
		}
		if err := ensureRecord(rd, ed, "favorite", favoriteID(entity, rec.ID, c.Actor), api.Fields{"entity": entity.Name, "record": rec.ID.String(), "user": c.Actor}); err != nil {
			return err
		}
		ed.Intent = "favorite." + ed.Ops[0].Kind.String()
		return nil
	})
}

// RemoveFavorite removes a record from the caller's favorites.
func RemoveFavorite(ctx context.Context, c *app.Call, in app.Ref) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), "favorite")
		if err != nil {
			return err
		}
		favorites, err := favoritesOf(rd, e, c.Actor)
		if err != nil {
			return err
		}
		for _, f := range favorites {
			if f.entity.Name == in.Entity && (f.record.ID == in.ID || f.entry.ID == favoriteID(f.entity, in.ID, c.Actor)) {
				ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: e.ID, Record: f.entry.ID, BaseVersion: rd.Version(f.entry)})
			}
		}
		if len(ed.Ops) == 0 {
			return &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "the record is not in your favorites"}
		}
		ed.Intent = "favorite.delete"
		ed.AddToResult(e, ed.Ops[0].Record)
		return nil
	})
}
