package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// mayForget refuses who may not make erasures: what he sees of a person does not matter then.
func mayForget(rd *store.Reader) error {
	ok, err := mayErase(rd)
	if !ok && err == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: "person", Message: "this is for the data protection officer, whose role may make erasures"}
	}
	return err
}

func mayErase(rd *store.Reader) (bool, error) {
	return rd.May(access.Create, &crm.Record{Entity: crm.EntityErasure, Territory: crm.Shared})
}

func recordsOf(rd *store.Reader) privacy.Records {
	return privacy.Records{View: rd, All: rd.Recent(false, nil), Past: rd.Past, Scan: rd.Scan}
}

func somebody(e *crm.Entity, r *crm.Record) api.Somebody {
	s := api.Somebody{ID: r.ID.String(), Entity: e.Name, Title: e.TitleOf(r), Since: r.Value(crm.FieldCreatedAt).Time(), Deleted: r.Deleted, Erased: r.Erased()}
	if f := e.Field("email"); f != nil {
		s.Email = r.Value(f.ID).Str()
	}
	return s
}

// findPerson answers GET /api/v1/person/find?q=.
func (s *Server) findPerson(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "q")
	if err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "search", func(rd *store.Reader, p *page) (int, error) {
		if err := mayForget(rd); err != nil {
			return 0, err
		}
		found, err := privacy.Find(recordsOf(rd), q.text("q"))
		out := api.People{Items: []api.Somebody{}}
		for _, rec := range found {
			out.Items = append(out.Items, somebody(rd.Schema().EntityByID(rec.Entity), rec))
		}
		if err != nil {
			return 0, err
		}
		return len(found), p.marshal(out)
	})
}

// personOf gathers what is about the contacts and leads that are named.
func personOf(rd *store.Reader, names []string) (*privacy.Person, error) {
	var who []*crm.Record
	for _, name := range names {
		e, id, err := rd.Schema().ParseSubject(strings.Replace(strings.TrimSpace(name), "/", ":", 1))
		if err != nil {
			return nil, app.InParam("of", err)
		}
		if e.Name != "contact" && e.Name != "lead" {
			return nil, app.Invalid("of", "%s: a person is a contact or a lead", e.Name)
		}
		rec, err := rd.Record(e.ID, id)
		if err != nil {
			return nil, err
		}
		if rec != nil {
			who = append(who, rec)
		}
	}
	return privacy.About(recordsOf(rd), who...)
}

// exportPerson answers GET /api/v1/person/export?of=: all that is known of a person, and who
// has looked at it here.
func (s *Server) exportPerson(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "of")
	if err != nil {
		return err
	}
	unhurried(w)
	return s.answer(w, r, caller.Actor, "search", func(rd *store.Reader, p *page) (int, error) {
		if err := mayForget(rd); err != nil {
			return 0, err
		}
		if err := caller.RequireRecentLogin(s.now()); err != nil {
			return 0, err
		}
		person, err := personOf(rd, strings.Split(q.text("of"), ","))
		if err != nil {
			return 0, err
		}
		out, err := person.Export(s.now().UTC(), s.name(rd))
		if err == nil {
			err = s.addLooks(&out, person)
		}
		if err != nil {
			return 0, err
		}
		return len(out.Records), p.marshal(out)
	})
}

// name says which node this is, as people call it.
func (s *Server) name(rd *store.Reader) string {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err == nil && crm.NodeID(rec.Value(crm.NodeNumber).Int()) == s.cfg.Self {
			return "node " + rec.Value(crm.NodeNumber).String() + " at " + rec.Value(crm.NodeSite).Str()
		}
	}
	return "this node"
}

// addLooks adds who has seen the person's records at this node.
func (s *Server) addLooks(out *privacy.Export, p *privacy.Person) error {
	if s.cfg.Audit == nil {
		return nil
	}
	about := map[crm.RecordID]bool{}
	for _, i := range p.Items {
		about[i.Record.ID] = i.Part == privacy.Self || i.Part == privacy.Note
	}
	for f, err := range s.cfg.Audit.Read(audit.Query{}) {
		if err != nil {
			return err
		}
		if slices.ContainsFunc(f.Records, func(id crm.RecordID) bool { return about[id] }) {
			out.Saw(f.Actor, f.Action, f.Time)
		}
	}
	return nil
}

// erasePerson answers POST /api/v1/person/erase.
func (s *Server) erasePerson(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	var ask api.Forgetting
	if err := (shape{"of": &ask.Of, "reason": &ask.Reason, "preview": &ask.Preview, "force": &ask.Force}).fill(in); err != nil {
		return err
	}
	if !ask.Preview && strings.TrimSpace(ask.Reason) == "" {
		return &crm.Error{Code: crm.CodeRequired, Item: "reason", Message: "say why the person is erased, without a name: it is on the receipt"}
	}
	if !ask.Preview && s.cfg.Peers == nil {
		return elsewhere("erasure", "a master, which has all records")
	}
	unhurried(w)
	var out api.Forgotten
	var edits []crm.Request
	_, err = s.read(r, caller.Actor, func(rd *store.Reader) error {
		if err := mayForget(rd); err != nil {
			return err
		}
		if err := caller.RequireRecentLogin(s.now()); err != nil {
			return err
		}
		rd, err := rd.As("cluster", access.Read, s.now()) // what he does not see is to be forgotten, too
		if err != nil {
			return err
		}
		person, err := personOf(rd, ask.Of)
		if err != nil {
			return err
		}
		rules, _, err := privacy.Rules(recordsOf(rd))
		if err != nil {
			return err
		}
		plan, err := privacy.PlanOf(person, privacy.Holds(rules), s.now())
		if err != nil {
			return err
		}
		out = forgotten(plan)
		if ask.Preview || len(plan.Blocks) > 0 && !ask.Force {
			return nil
		}
		edits, err = plan.Requests(caller.Actor, ask.Reason, s.now(), rd.Token, func() crm.RecordID {
			id := crm.NewRecordID(s.now(), s.cfg.Rand)
			out.Erasures = append(out.Erasures, id.String())
			return id
		})
		return err
	})
	if err != nil {
		return err
	}
	if !ask.Preview && len(edits) == 0 {
		return &crm.Error{Code: crm.CodeGuard, Op: "erase", Item: out.Blocks[0].Entity + " " + out.Blocks[0].Title, Message: out.Blocks[0].Why + "; end that first, or say force with a reason. A preview lists all that is under way"}
	}
	for _, req := range edits {
		if err := s.decided(r.Context(), caller, req); err != nil {
			return err
		}
	}
	return writeJSON(w, http.StatusOK, out)
}

// decided commits an edit and waits until the masters have accepted it.
func (s *Server) decided(ctx context.Context, caller Caller, req crm.Request) error {
	ctx, cancel := context.WithTimeout(ctx, app.CommitTimeout)
	defer cancel()
	receipt, err := s.cfg.App.Commit(ctx, caller.Caller, req)
	if err != nil || receipt.Outcome != nil {
		return err
	}
	o, err := s.cfg.App.Await(ctx, receipt.Seq)
	if err != nil {
		return err
	}
	return app.Rejected(req.Intent, &o)
}

func forgotten(plan *privacy.Plan) api.Forgotten {
	out := api.Forgotten{Records: []api.Fate{}, Blocks: []api.Fate{}, Alike: []api.Somebody{}, Erasures: []string{}}
	fate := func(s privacy.Step) api.Fate {
		f := api.Fate{ID: s.Record.ID.String(), Entity: s.Entity.Name, Title: s.Entity.TitleOf(s.Record), Part: string(s.Part), Fate: string(s.Fate), Why: s.Why}
		if !s.Until.IsZero() {
			f.Until = s.Until.Format(time.DateOnly)
		}
		return f
	}
	for _, s := range plan.Steps {
		out.Records = append(out.Records, fate(s))
	}
	for _, s := range plan.Blocks {
		out.Blocks = append(out.Blocks, fate(s))
	}
	for _, i := range plan.Person.Alike {
		out.Alike = append(out.Alike, somebody(i.Entity, i.Record))
	}
	if !plan.Due.IsZero() {
		out.Due = plan.Due.Format(time.DateOnly)
	}
	return out
}

// personReceipt answers GET /api/v1/person/receipt?id=.
func (s *Server) personReceipt(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "id")
	if err != nil {
		return err
	}
	id, err := crm.ParseRecordID(q.text("id"))
	if err != nil {
		return app.Invalid("id", "%s", err.Error())
	}
	return s.answer(w, r, caller.Actor, "point", func(rd *store.Reader, p *page) (int, error) {
		if err := mayForget(rd); err != nil {
			return 0, err
		}
		_, erasure, err := app.LiveRecord(rd, "erasure", id)
		if crm.CodeOf(err) == crm.CodeNotFound {
			err = &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "this is no erasure: name the one that `tradepost person erase` has printed, not the person; `tradepost record list erasure` shows them all"}
		}
		if err != nil {
			return 0, err
		}
		var nodes []*crm.Record
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return 0, err
			}
			nodes = append(nodes, rec)
		}
		var out api.PersonReceipt
		if out.Receipt, err = privacy.ReceiptOf(erasure, nodes, s.now().UTC()); err != nil {
			return 0, err
		}
		if s.cfg.Sign != nil {
			signed, err := s.cfg.Sign(out.Text())
			if err != nil {
				return 0, err
			}
			out.Signed = string(signed)
		}
		return 1, p.marshal(out)
	})
}

// retentionSamples is how many records a preview shows of each rule.
const retentionSamples = 5

// previewRetention answers GET /api/v1/person/retention: what each rule would do, whether it is on or not.
func (s *Server) previewRetention(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	unhurried(w)
	return s.answer(w, r, caller.Actor, "search", func(rd *store.Reader, p *page) (int, error) {
		if err := mayForget(rd); err != nil {
			return 0, err
		}
		all := recordsOf(rd)
		rules, broken, err := privacy.Rules(all)
		if err != nil {
			return 0, err
		}
		out := struct {
			Items  []api.RetentionDue `json:"items"`
			Broken []string           `json:"broken"` // rules that name what there is not
		}{[]api.RetentionDue{}, append([]string{}, broken...)}
		for _, rule := range rules {
			if rule.Action == privacy.Keep {
				continue
			}
			due, err := privacy.DueOf(all, rule, privacy.Holds(rules), s.now(), retentionSamples)
			if err != nil {
				return 0, err
			}
			item := api.RetentionDue{Rule: rule.Name, Entity: rule.Entity.Name, Action: string(rule.Action), Active: rule.Active, Count: due.Count, Held: due.Held, First: []api.Somebody{}}
			for _, rec := range due.Records {
				item.First = append(item.First, somebody(rule.Entity, rec))
			}
			out.Items = append(out.Items, item)
		}
		return len(out.Items), p.marshal(out)
	})
}
