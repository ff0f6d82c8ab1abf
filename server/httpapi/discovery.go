package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// discoverer reads nodes and sites for callers whose rights do not reach those records.
	discoverer = "discovery"
	// settleWait bounds how long an answer waits for the caller's last edit to be decided.
	settleWait = 2 * time.Second
)

// discover answers GET /api/v1/discovery?role=&site=&key=&after= from what this node holds.
func (s *Server) discover(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "role", "site", "key", "after")
	if err != nil {
		return err
	}
	role, ok := discovery.RoleOf(cmp.Or(q.text("role"), string(discovery.Platform)))
	if !ok {
		return app.Invalid("role", "%q is not application or platform", app.Truncate(q.text("role")))
	}
	if err := s.awaitOwn(r.Context(), q.text("after")); err != nil {
		return err
	}
	d, f, err := s.directory(r, discovery.Query{Role: role, Site: q.text("site"), Key: cmp.Or(q.text("key"), caller.Actor)})
	if err != nil {
		return err
	}
	d.Portable = access.IsConnector(caller.Actor)
	if err := s.serving.refusal(role, caller.Actor); err != nil {
		d.Refuses = crm.CodeOf(err)
		w.Header().Set("Connection", "close")
	}
	s.serving.asked.WithLabelValues(string(role)).Inc()
	w.Header().Set(api.HeaderMark, string(api.AppendMark(nil, f.Mark)))
	return writeJSON(w, http.StatusOK, d)
}

// awaitOwn waits until this node's edit of that Seq is decided, so that the Rev of what is read
// next covers it at every node. "" waits for nothing.
func (s *Server) awaitOwn(ctx context.Context, text string) error {
	if text == "" {
		return nil
	}
	seq, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return app.Invalid("after", "%q is not the seq of an edit", app.Truncate(text))
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	_, err = s.cfg.App.Await(ctx, crm.Seq(seq))
	if err != nil && ctx.Err() != nil {
		return &crm.Error{Code: crm.CodeStale, Item: "edit " + text, Message: "it is saved at this node only, so no other shows it yet"}
	}
	return err
}

func (s *Server) fleet(r *http.Request) (fleet discovery.Fleet, f crm.Freshness, err error) {
	f, err = s.read(r, discoverer, func(rd *store.Reader) (err error) {
		fleet, err = discovery.Read(rd)
		return err
	})
	return fleet, f, err
}

func (s *Server) directory(r *http.Request, q discovery.Query) (api.Directory, crm.Freshness, error) {
	fleet, f, err := s.fleet(r)
	if err != nil {
		return api.Directory{}, f, err
	}
	if _, known := fleet.Sites[q.Site]; q.Site != "" && !known {
		return api.Directory{}, f, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(q.Site), Message: "no such site; tradepost site list shows them"}
	}
	own, _ := fleet.Node(s.cfg.Self)
	q.Site, q.Asked = cmp.Or(q.Site, own.ClientSite()), s.cfg.Self
	var hints map[crm.NodeID]discovery.Hint
	if s.cfg.Hints != nil {
		hints = s.cfg.Hints(fleet, cmp.Or(q.Site, own.Site))
	}
	return api.Directory{Organisation: s.cfg.Company.Name, Node: s.cfg.Self, Role: q.Role, Site: q.Site, Nodes: fleet.Nearest(q, hints)}, f, nil
}

// sendOn answers who opens a page at a node that does not serve the application.
func (s *Server) sendOn(w http.ResponseWriter, r *http.Request) error {
	d, _, err := s.directory(r, discovery.Query{Role: discovery.Application, Key: addressOf(r)})
	if err != nil {
		return err
	}
	for _, e := range d.Nodes {
		if e.URL != "" {
			http.Redirect(w, r, e.URL+r.URL.RequestURI()+"#site="+url.QueryEscape(d.Site), http.StatusTemporaryRedirect)
			return nil
		}
	}
	return &crm.Error{Code: api.CodeNotServing, Item: "app", Message: "this node does not serve it now, and knows no other that does: ask an administrator"}
}

// A traveller is a client of another site than this node's. The zero value is none.
type traveller struct {
	site    string
	home    string // code of the territory of the site's new records
	hasNode bool   // which is to show what he enters
}

func (s *Server) travellerOf(r *http.Request) (traveller, error) {
	site := r.Header.Get(api.HeaderSite)
	if site == "" || site == s.serving.own.Load().ClientSite() {
		return traveller{}, nil
	}
	fleet, _, err := s.fleet(r)
	hasNode := slices.ContainsFunc(fleet.Nodes, func(n discovery.Node) bool {
		return n.ClientSite() == site && (n.Services[discovery.Application].State != discovery.Off || n.Services[discovery.Platform].State != discovery.Off)
	})
	return traveller{site, fleet.Sites[site].Home, hasNode}, err
}

// place puts new records into the territory that the traveller's own node would. Left alone they would
// go to this node's, and be gone from his sight when he is back. One that can name no territory
// and belongs to no other record is refused for that reason.
func (g traveller) place(schema *crm.Schema, ops []crm.Op) error {
	if g.home == "" {
		return nil
	}
	for i, op := range ops {
		e := schema.EntityByID(op.Entity)
		if op.Kind != crm.OpCreate || e.Home != crm.HomeRoot || e.System {
			continue
		}
		f := e.Field(cmp.Or(e.Parent, "territory"))
		switch {
		case f != nil && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID && !c.Value.IsNull() }):
		case f != nil && e.Parent == "":
			cells := slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
			ops[i].Cells = append(cells, crm.Input{Field: f.ID, Value: crm.TextValue(g.home)})
			slices.SortFunc(ops[i].Cells, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
		case g.hasNode && (f == nil || !f.Required):
			return &crm.Error{Code: api.CodeNotServing, Item: e.Name, Message: "it belongs to no customer, so " + g.site + " would not get it from here: name the customer, or enter it at the node of " + g.site}
		}
	}
	return nil
}
