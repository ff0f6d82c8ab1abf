package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/sales"
	"github.com/tradepost-crm/tradepost/store"
)

// followUp answers POST /api/v1/{from}/{id}/…, which makes a record of the entity to. The
// answer shows it, and then what it was made of.
func (s *Server) followUp(from, to string) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		var lines, fields json.RawMessage
		f := sales.FollowUp{Make: to, By: fmt.Sprintf("%s at %d", caller.Actor, s.cfg.Self), Today: crm.DateValue(s.now())}
		known := shape{"lines": &lines, "fields": &fields}
		if to == "invoice" {
			known["shipped"] = &f.Shipped
		}
		if err := readShape(w, r, known); err != nil {
			return err
		}
		id, err := pathID(r)
		if err != nil {
			return err
		}
		ed, err := s.plan(w, r, caller, func(rd *store.Reader, ed *edit) error {
			if _, f.From, err = app.LiveRecord(rd, from, id); err != nil {
				return err
			}
			if f.Portions, err = portions(rd.Schema(), from, lines); err != nil {
				return err
			}
			if f.With, err = fieldsOfNew(rd.Schema(), "fields", to, fields); err != nil {
				return err
			}
			return ed.follow(rd, &f)
		})
		for err == nil && ed.more {
			err = s.goOn(r.Context(), caller, &ed, &f)
		}
		if err != nil {
			return err
		}
		receipt, err := s.cfg.App.Commit(r.Context(), caller.Caller, ed.Request)
		if err != nil {
			return err
		}
		return s.respond(w, r, ed, receipt)
	}
}

// goOn commits one part of a long document, and fills the edit with the next.
func (s *Server) goOn(ctx context.Context, caller Caller, ed *edit, f *sales.FollowUp) error {
	if _, err := s.cfg.App.Commit(ctx, caller.Caller, ed.Request); err != nil {
		return err
	}
	_, err := s.cfg.App.Read(ctx, caller.Caller, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error { return ed.follow(rd, f) })
	return err
}

// portions reads {"1":"3","2":null}.
func portions(schema *crm.Schema, from string, lines json.RawMessage) ([]sales.Portion, error) {
	if lines == nil {
		return nil, nil
	}
	in, err := members("lines", lines)
	if err != nil {
		return nil, err
	}
	e, err := app.EntityOf(schema, from+"_line")
	if err != nil {
		return nil, err
	}
	var out []sales.Portion
	for _, m := range in {
		v, err := e.Field("quantity").ParseJSON(m.raw)
		if err != nil {
			return nil, app.InParam("line "+app.Truncate(m.name), err)
		}
		out = append(out, sales.Portion{Line: m.name, Quantity: v})
	}
	return out, nil
}

// follow fills the edit with the follow-up, as seen by who is in front of this node.
func (ed *edit) follow(rd *store.Reader, f *sales.FollowUp) error {
	next, err := f.Edit(rd)
	if err != nil {
		return err
	}
	ed.more = next.More
	ed.shown = []subject{{next.Made.Entity, next.Made.ID}, {rd.Schema().EntityByID(f.From.Entity), f.From.ID}}
	return ed.as(rd, f.Verb(), next.Ops)
}
