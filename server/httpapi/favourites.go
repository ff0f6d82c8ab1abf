package httpapi

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// listFavourites answers GET /api/v1/favourites with the user's own that this node holds,
// in the order in which they were added.
func (s *Server) listFavourites(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		out := api.Items[api.Hit]{Items: []api.Hit{}}
		e, err := app.EntityOf(rd.Schema(), "favourite")
		if err != nil {
			return 0, err
		}
		all, err := favouritesOf(rd, e, caller.Actor)
		if err != nil {
			return 0, err
		}
		for _, f := range all {
			id := f.record.ID.String()
			twice := slices.ContainsFunc(out.Items, func(h api.Hit) bool { return h.ID == id }) // the two were merged
			if !f.record.Deleted && !twice {
				out.Items = append(out.Items, api.Hit{ID: id, Entity: f.of.Name, Title: f.of.TitleOf(f.record), Token: rd.Token(f.record).String()})
			}
		}
		return len(out.Items), p.marshal(out)
	})
}

// A favourite is a record that a user wants at hand, or what stands for it since it was
// merged.
type favourite struct {
	self, record *crm.Record
	of           *crm.Entity
}

// favouritesOf returns the user's favourites that this node holds, also deleted ones.
func favouritesOf(rd *store.Reader, e *crm.Entity, actor string) (out []favourite, err error) {
	for self, err := range rd.Having(e, e.Field("user"), crm.TextValue(actor)) {
		if err != nil {
			return nil, err
		}
		of := rd.Schema().Entity(self.Value(e.Field("entity").ID).Str())
		id, wrong := crm.ParseRecordID(self.Value(e.Field("record").ID).Str())
		if of == nil || wrong != nil {
			continue
		}
		rec, err := app.Survivor(rd, of, id)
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

// addFavourite answers POST /api/v1/favourites {"entity":…,"record":…}.
func (s *Server) addFavourite(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var entity, record string
	if err := readShape(w, r, shape{"entity": &entity, "record": &record}); err != nil {
		return err
	}
	id, err := crm.ParseRecordID(record)
	if err != nil {
		return app.Invalid("record", "%s", err.Error())
	}
	return s.favourite(w, r, caller, func(rd *store.Reader, e *crm.Entity) ([]crm.Op, error) {
		of, rec, err := app.LiveRecord(rd, entity, id)
		if err != nil {
			return nil, err
		}
		op := crm.Op{Kind: crm.OpFill, Entity: e.ID, Record: favouriteOf(rec.ID, caller.Actor)}
		old, err := rd.Record(e.ID, op.Record)
		if err != nil {
			return nil, err
		}
		if old != nil && old.Deleted {
			op.Kind, op.Seen = crm.OpRestore, rd.Token(old)
			return []crm.Op{op}, nil
		}
		for name, text := range map[string]string{"entity": of.Name, "record": rec.ID.String(), "user": caller.Actor} {
			op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: crm.TextValue(text)})
		}
		slices.SortFunc(op.Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
		return []crm.Op{op}, nil
	})
}

// removeFavourite answers DELETE /api/v1/favourites/{id}, with the id of the record.
func (s *Server) removeFavourite(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	return s.favourite(w, r, caller, func(rd *store.Reader, e *crm.Entity) ([]crm.Op, error) {
		all, err := favouritesOf(rd, e, caller.Actor)
		if err != nil {
			return nil, err
		}
		var ops []crm.Op
		for _, f := range all {
			if f.record.ID == id || f.self.ID == favouriteOf(id, caller.Actor) {
				ops = append(ops, crm.Op{Kind: crm.OpDelete, Entity: e.ID, Record: f.self.ID, Seen: rd.Token(f.self)})
			}
		}
		if len(ops) == 0 {
			return nil, &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "it is none of your favourites"}
		}
		return ops, nil
	})
}

// favourite commits ops on favourites.
func (s *Server) favourite(w http.ResponseWriter, r *http.Request, caller Caller, make func(*store.Reader, *crm.Entity) ([]crm.Op, error)) error {
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) error {
		e, err := app.EntityOf(rd.Schema(), "favourite")
		if err != nil {
			return err
		}
		if ed.Ops, err = make(rd, e); err != nil {
			return err
		}
		ed.Intent, ed.shown, ed.one = "favourite."+ed.Ops[0].Kind.String(), []subject{{e, ed.Ops[0].Record}}, true
		return nil
	})
}
