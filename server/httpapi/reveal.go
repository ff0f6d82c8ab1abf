package httpapi

import (
	"net/http"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// maxReason bounds why somebody looks, in bytes.
const maxReason = 500

// reveal answers POST /api/v1/{entity}/{id}/reveal: the body has the field and a reason. The value
// leaves only once it is on the disk of the witness who sees it, and why.
func (s *Server) reveal(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	var name, reason string
	if err := (shape{"field": &name, "reason": &reason}).fill(in); err != nil {
		return err
	}
	if reason = strings.TrimSpace(reason); reason == "" || len(reason) > maxReason {
		return app.Invalid("reason", "say in 1 to %d bytes why you have to see it; it is kept with your name", maxReason)
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	var e *crm.Entity
	var f *crm.Field
	var rec *crm.Record
	_, err = s.read(r, caller.Actor, func(rd *store.Reader) (err error) {
		if e, rec, err = app.LiveRecord(rd, r.PathValue("entity"), id); err != nil {
			return err
		}
		if f = e.Field(name); f == nil {
			return app.UnknownField(e, name)
		}
		if f.Kind != crm.Sealed {
			return app.Invalid("field", "%s is not sealed; it is shown with the record", app.Truncate(name))
		}
		if err := mayReveal(rd, e, rec.ID); err != nil {
			return err
		}
		if err := caller.RequireRecentLogin(s.now()); err != nil || rec.Value(f.ID).IsNull() {
			return err
		}
		return s.cfg.Keys.Edge(rd, "").Belongs(e.ID, rec.ID, rec.Value(f.ID))
	})
	if err != nil {
		return err
	}
	if err := w.(*recorder).look.reveal(f.Name, reason); err != nil {
		return err
	}
	out := api.Revealed{ID: rec.ID.String(), Field: f.Name}
	if v := rec.Value(f.ID); !v.IsNull() {
		if out.Value, err = s.cfg.Keys.Ring().Open(e.ID, f.ID, v); err != nil {
			return err
		}
	}
	return writeJSON(w, http.StatusOK, out)
}

// mayReveal returns nil if the roles of whom the Reader is for let him reveal what is sealed in the record.
func mayReveal(rd *store.Reader, e *crm.Entity, id crm.RecordID) error {
	may, err := rd.To(access.Reveal)
	if err != nil {
		return err
	}
	if may.Schema().Entity(e.Name) != nil {
		if rec, err := may.Record(e.ID, id); rec != nil || err != nil {
			return err
		}
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you see what is sealed in this record; ask who may, or an administrator"}
}

// reveal has it on the disk who sees the field and why, before it is opened.
func (l *look) reveal(field, reason string) error {
	if l.log == nil {
		return &crm.Error{Code: audit.CodeUnavailable, Op: "reveal", Message: "this node keeps no record of who sees what, so it reveals nothing"}
	}
	l.entry.Action, l.entry.Reason = "reveal."+field, reason
	l.duty.foretold = true
	return l.log.Write(l.entry)
}

// find returns the Finder of a list, and notes in asked that the filter looks for something sealed:
// then the list is of what its reader may reveal.
func (s *Server) find(asked *bool) query.Finder {
	return func(f *crm.Field, e *crm.Entity, text string) func(crm.Value) bool {
		*asked = true
		return s.cfg.Keys.Ring().Search(e.ID, f.ID, text).Matches
	}
}

// forSealed returns the Reader of a list whose filter looks for something sealed.
func forSealed(rd *store.Reader, e *crm.Entity) (*store.Reader, error) {
	may, err := rd.To(access.Reveal)
	if err == nil && may.Schema().Entity(e.Name) == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you look for what is sealed; ask who may, or an administrator"}
	}
	return may, err
}
