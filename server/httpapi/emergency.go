package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// headerEmergency says, in answers to somebody who has a role for a while, which, and until when.
const headerEmergency = "Tradepost-Emergency"

// askEmergency answers POST /api/v1/emergencies with an EmergencyText. Where the line is down, so that
// nobody can approve it, the role is there at once, and everybody is told who has all rights.
func (s *Server) askEmergency(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var t api.EmergencyText
	if err := readShape(w, r, shape{"role": &t.Role, "reason": &t.Reason, "ticket": &t.Ticket, "minutes": &t.Minutes}); err != nil {
		return err
	}
	now := s.now()
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityEmergency, Record: crm.NewRecordID(now, s.cfg.Rand)}
	for f, v := range map[crm.FieldID]crm.Value{crm.EmergencyUser: crm.TextValue(caller.Actor), crm.EmergencyRole: crm.TextValue(t.Role), crm.EmergencyReason: crm.TextValue(t.Reason),
		crm.EmergencyTicket: crm.TextValue(t.Ticket), crm.EmergencyUntil: crm.InstantMillis(now.Add(time.Duration(cmp.Or(t.Minutes, 60)) * time.Minute).UnixMilli())} {
		if !v.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
		}
	}
	f, err := s.readAs(r.Context(), caller.Actor, crm.Demand{Level: crm.Local}, func(*store.Reader) error { return nil })
	if err != nil {
		return err
	}
	if !f.Connected {
		op.Cells = append(op.Cells, crm.Input{Field: crm.EmergencyAlone, Value: crm.BoolValue(true)})
	}
	slices.SortFunc(op.Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return s.emergency(w, r, caller, "ask", op)
}

// turnEmergency answers POST /api/v1/emergencies/{id}/approve, by somebody else than the user, and
// …/end, before its time.
func (s *Server) turnEmergency(verb string) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		id, err := pathID(r)
		if err != nil {
			return err
		}
		in := crm.Input{Field: crm.EmergencyApproved, Value: crm.TextValue(caller.Actor)}
		if verb == "end" {
			in = crm.Input{Field: crm.EmergencyUntil, Value: crm.InstantMillis(s.now().UnixMilli())}
		}
		return s.emergency(w, r, caller, verb, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityEmergency, Record: id, Cells: []crm.Input{in}})
	}
}

func (s *Server) emergency(w http.ResponseWriter, r *http.Request, caller Caller, verb string, op crm.Op) error {
	return s.write(w, r, caller, func(rd *store.Reader, ed *edit) (err error) {
		e, err := app.EntityOf(rd.Schema(), "emergency")
		if err != nil {
			return err
		}
		if op.Kind == crm.OpPatch {
			if _, _, err := app.LiveRecord(rd, e.Name, op.Record); err != nil {
				return err
			}
			if op.Seen, err = seenNow(rd, e, op.Record); err != nil {
				return err
			}
		}
		ed.Intent, ed.Ops, ed.shown, ed.one, ed.created = "emergency."+verb, []crm.Op{op}, []subject{{e, op.Record}}, true, op.Kind == crm.OpCreate
		return nil
	})
}

// declare says in the answer, and in the witness, that the actor has a role because of an emergency.
func declare(w http.ResponseWriter, emergency *crm.Record) {
	if emergency == nil {
		return
	}
	text := emergency.Value(crm.EmergencyRole).Str() + "; until=" + emergency.Value(crm.EmergencyUntil).Time().Format(time.RFC3339)
	w.Header().Set(headerEmergency, text)
	if rec, ok := w.(*recorder); ok {
		rec.look.entry.Reason = app.Truncate("emergency " + emergency.ID.String() + " " + rec.look.entry.Reason)
	}
}
