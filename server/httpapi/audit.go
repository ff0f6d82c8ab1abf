package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxDeeds   = 200
	maxAsTitle = 3 // records that a Deed names
)

// echoes are the routes whose requests tell again what an edit of them has told.
var echoes = []string{"/api/v1/{entity}", "/api/v1/{entity}/{id}", "/api/v1/{entity}/{id}/restore", "/api/v1/{entity}/{id}/merge", "/api/v1/lead/{id}/convert", "/api/v1/mutations",
	"/api/v1/undo", "/api/v1/views", "/api/v1/favourites", "/api/v1/favourites/{id}", "/api/v1/rules/apply", "/api/v1/schema", "/api/v1/attention/{id}/resolve"}

// kindOf says what kind of deed an entry is of, "" if it is nothing that people ask for.
func kindOf(e *audit.Entry) string {
	method, path, _ := strings.Cut(e.Way, " ")
	switch {
	case e.Outcome == "" && (path == "/api/v1/nodes" || path == "/api/v1/reports" && e.Entity == "attention"): // the app asks that all the time
		return ""
	case strings.HasPrefix(e.Action, "reveal."):
		return "reveal"
	case path == "": // a channel, not a route: the entry is that of app.Write
		return "edit"
	case taking[path]:
		return "export"
	case strings.HasPrefix(path, "/api/v1/session") && method != "GET":
		return "session"
	case e.Outcome == "" && (method == "GET" && len(e.Records) == 0 && e.Entity == "" || method != "GET" && slices.Contains(echoes, path)):
		return ""
	case method == "GET" || editing[path] && !slices.Contains(echoes, path):
		return "look"
	case editing[path]:
		return "edit"
	}
	return "act"
}

// mayAudit reports whether somebody may read who has seen and done what: he sees all emergencies, and the
// accounts of every territory.
func mayAudit(rd *store.Reader) (bool, error) {
	for _, name := range []string{"emergency", "account"} {
		e := rd.Schema().Entity(name)
		if e == nil {
			return false, nil
		}
		if ok, err := rd.May(access.Read, &crm.Record{Entity: e.ID, Territory: crm.HeadOffice}); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

// audited returns the question of a request to the witness, if the caller may ask it.
func (s *Server) audited(r *http.Request, rd *store.Reader, more ...string) (q audit.Query, p params, err error) {
	if s.cfg.Audit == nil {
		return q, nil, elsewhere("audit", "a node where people work")
	}
	if ok, err := mayAudit(rd); !ok || err != nil {
		return q, nil, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: "audit", Message: "your role does not let you read who has seen what; ask an auditor or an administrator"}))
	}
	if p, err = readParams(r, append(more, "actor", "record", "entity", "action", "outcome", "kind", "since", "until")...); err != nil {
		return q, p, err
	}
	q = audit.Query{Actor: p.text("actor"), Entity: p.text("entity"), Action: p.text("action"), Outcome: p.text("outcome")}
	if text := p.text("record"); text != "" {
		if q.Record, err = crm.ParseRecordID(text); err != nil {
			return q, p, app.Invalid("record", "%s", err.Error())
		}
	}
	for name, into := range map[string]*time.Time{"since": &q.From, "until": &q.To} {
		if text := p.text(name); text != "" {
			if *into, err = time.Parse(time.RFC3339, text); err != nil {
				return q, p, app.Invalid(name, "%q is no time, such as 2026-03-02T15:04:05Z", app.Truncate(text))
			}
		}
	}
	return q, p, nil
}

// listAudit answers GET /api/v1/audit.
func (s *Server) listAudit(w http.ResponseWriter, r *http.Request, caller Caller) error {
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		q, asked, err := s.audited(r, rd, "limit", "before")
		if err != nil {
			return 0, err
		}
		limit, err := asked.limit("limit", maxDeeds)
		if err != nil {
			return 0, err
		}
		before, err := asked.limit("before", 1<<53)
		if err != nil {
			return 0, err
		}
		kind := asked.text("kind")
		q.Only = func(e *audit.Entry) bool { k := kindOf(e); return k != "" && (kind == "" || kind == k) }
		found, err := s.cfg.Audit.Last(q, int64(before), cmp.Or(limit, maxDeeds/2))
		if err != nil {
			return 0, err
		}
		out := api.Deeds{Items: []api.Deed{}}
		for i := range found {
			d, err := deed(rd, &found[i])
			if err != nil {
				return 0, err
			}
			out.Items = append(out.Items, d)
		}
		if len(found) == cmp.Or(limit, maxDeeds/2) {
			out.Next = found[len(found)-1].Number
		}
		return len(found), p.marshal(out)
	})
}

func deed(rd *store.Reader, f *audit.Found) (api.Deed, error) {
	d := api.Deed{Number: f.Number, Time: f.Time, Kind: kindOf(&f.Entry), Actor: f.Actor, Action: f.Action, Entity: f.Entity, Count: max(len(f.Records), f.Rows), Outcome: f.Outcome, Reason: f.Reason}
	if name, _, _ := strings.Cut(f.Action, "."); d.Entity == "" && rd.Schema().Entity(name) != nil {
		d.Entity = name
	}
	e := rd.Schema().Entity(d.Entity)
	if e == nil || len(f.Records) > maxAsTitle {
		return d, nil
	}
	for _, id := range f.Records {
		title, err := rd.Title(e.ID, id)
		if err != nil {
			return d, err
		}
		if title != "" {
			d.Records = append(d.Records, api.Titled{ID: id.String(), Title: title})
		}
	}
	return d, nil
}

// exportAudit answers GET /api/v1/audit/export with a line of JSON for each entry, as the log has it.
func (s *Server) exportAudit(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var q audit.Query
	if _, err := s.read(r, caller.Actor, func(rd *store.Reader) (err error) { q, _, err = s.audited(r, rd); return err }); err != nil {
		return err
	}
	if err := caller.RequireRecentLogin(s.now()); err != nil {
		return err
	}
	if kind := r.URL.Query().Get("kind"); kind != "" {
		q.Only = func(e *audit.Entry) bool { return kindOf(e) == kind }
	}
	unhurried(w)
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set("Content-Disposition", `attachment; filename="audit.jsonl"`)
	return caller.while(r.Context(), func(ctx context.Context) error {
		out := bufio.NewWriterSize(w, 64<<10)
		for f, err := range s.cfg.Audit.Read(q) {
			if err = cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
			if _, err := out.Write(append(f.AppendLine(out.AvailableBuffer()), '\n')); err != nil {
				return err
			}
		}
		return out.Flush()
	})
}

// verifyAudit answers GET /api/v1/audit/verify.
func (s *Server) verifyAudit(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := s.read(r, caller.Actor, func(rd *store.Reader) error { _, _, err := s.audited(r, rd); return err }); err != nil {
		return err
	}
	if s.cfg.VerifyAudit == nil {
		return elsewhere("verify audit log", "a node where people work")
	}
	unhurried(w)
	v, signer, err := s.cfg.VerifyAudit()
	if err != nil {
		return err
	}
	out := api.AuditCheck{Signer: signer, First: v.First, Entries: v.Size, Root: v.Root.String(), Heads: v.Checkpoints}
	if v.Finding != nil {
		out.Finding, out.Root = v.Finding.Err().Message, ""
	}
	return writeJSON(w, http.StatusOK, out)
}
