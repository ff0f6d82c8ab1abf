package records

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Favourites returns the caller's favorite records, in the order in which they were added.
func Favourites(rd *app.Reader, _ app.None) (out api.Items[api.Hit], err error) {
	e, err := app.EntityOf(rd.Schema(), "favourite")
	if err != nil {
		return out, err
	}
	all, err := favouritesOf(rd, e, rd.Actor)
	for _, f := range all {
		id := f.record.ID.String()
		twice := slices.ContainsFunc(out.Items, func(h api.Hit) bool { return h.ID == id }) // the two were merged
		if !f.record.Deleted && !twice {
			out.Items = append(out.Items, rd.Hit(f.of, f.record))
		}
	}
	rd.Scanned += len(all)
	return out, err
}

// A favourite is a record that a user wants at hand, or what stands for it since it was
// merged.
type favourite struct {
	self, record *crm.Record
	of           *crm.Entity
}

// favouritesOf returns the user's favourites that this node holds, also deleted ones.
func favouritesOf(rd *app.Reader, e *crm.Entity, actor string) (out []favourite, err error) {
	for self, err := range rd.Having(e, e.Field("user"), crm.TextValue(actor)) {
		if err != nil {
			return nil, err
		}
		of := rd.Schema().Entity(self.Value(e.Field("entity").ID).Str())
		id, wrong := crm.ParseRecordID(self.Value(e.Field("record").ID).Str())
		if of == nil || wrong != nil {
			continue
		}
		rec, err := app.Survivor(rd.Reader, of, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			out = append(out, favourite{self, rec, of})
		}
	}
	return out, nil
}

// favouriteOf is the id of a user's favourite: one for each record, so that it is made
// once wherever that is done.
func favouriteOf(record crm.RecordID, actor string) crm.RecordID {
	return record.Derive("favourite " + actor)
}

// AddFavourite adds a record to the caller's favorites.
func AddFavourite(ctx context.Context, c *app.Call, in api.FavouriteRequest) (app.Written, error) {
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return app.Written{}, err
	}
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		of, rec, err := app.LiveRecord(rd.Reader, in.Entity, id)
		if err != nil {
			return err
		}
		if err := ensure(rd, ed, "favourite", favouriteOf(rec.ID, c.Actor), api.Fields{"entity": of.Name, "record": rec.ID.String(), "user": c.Actor}); err != nil {
			return err
		}
		ed.Intent = "favourite." + ed.Ops[0].Kind.String()
		return nil
	})
}

// RemoveFavourite removes the record with that id from the caller's favorites.
func RemoveFavourite(ctx context.Context, c *app.Call, in app.ByID) (app.Written, error) {
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		e, err := app.EntityOf(rd.Schema(), "favourite")
		if err != nil {
			return err
		}
		all, err := favouritesOf(rd, e, c.Actor)
		if err != nil {
			return err
		}
		for _, f := range all {
			if f.record.ID == in.ID || f.self.ID == favouriteOf(in.ID, c.Actor) {
				ed.Ops = append(ed.Ops, crm.Op{Kind: crm.OpDelete, Entity: e.ID, Record: f.self.ID, Seen: rd.Token(f.self)})
			}
		}
		if len(ed.Ops) == 0 {
			return &crm.Error{Code: crm.CodeNotFound, Item: in.ID.String(), Message: "it is none of your favourites"}
		}
		ed.Intent = "favourite.delete"
		ed.Show(e, ed.Ops[0].Record)
		return nil
	})
}
