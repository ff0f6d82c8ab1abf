package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

func serviceText(n discovery.Node) api.ServiceText {
	return api.ServiceText{URL: n.URL, Services: n.Services, Drain: n.Drain, Restart: n.Restart, Program: n.Program}
}

// setNode answers POST /api/v1/nodes/{node}/serve, whose body is a NodeChange.
func (s *Server) setNode(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var c discovery.Change
	var address, services json.RawMessage
	if err := readShape(w, r, shape{"url": &address, "services": &services, "force": &c.Forced}); err != nil {
		return err
	}
	if address != nil && json.Unmarshal(address, &c.URL) != nil {
		return app.Invalid("url", "want a text")
	}
	if services != nil && json.Unmarshal(services, &c.Services) != nil {
		return app.Invalid("services", `want roles, as {"platform":{"state":"arriving","shifted":10}}`)
	}
	return s.changeNode(w, r, caller, "serve", c)
}

// orderNode answers POST /api/v1/nodes/{node}/drain, …/resume and …/restart {"force":…}. The node
// acts when it hears of the order, and says so in its record.
func (s *Server) orderNode(verb string) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		c := map[string]discovery.Change{
			"drain":   {Drain: new(true)},
			"resume":  {Drain: new(false), Restart: new(time.Time)},
			"restart": {Restart: new(s.now())},
		}[verb]
		if err := readShape(w, r, shape{"force": &c.Forced}); err != nil {
			return err
		}
		if verb == "resume" && s.cfg.Role != "master" {
			return s.resumeHere(w, r, caller)
		}
		return s.changeNode(w, r, caller, verb, c)
	}
}

// resumeHere lets a drained branch serve again, with its line up or down. The edit is in the outbox
// before any client's, so the masters see none of those while they take the node for drained.
func (s *Server) resumeHere(w http.ResponseWriter, r *http.Request, caller Caller) error {
	ctx, cancel := context.WithTimeout(r.Context(), app.CommitTimeout)
	defer cancel()
	here := crm.Demand{Level: crm.Local}
	_, n, seen, err := s.decidedNode(ctx, r.PathValue("node"), here)
	if err != nil {
		return err
	}
	if n.Node != s.cfg.Self || !n.Drain.Given() {
		return elsewhere("node resume", "a master")
	}
	if _, err := s.cfg.App.Commit(ctx, caller.Caller, crm.Request{Intent: "node.resume", Ops: []crm.Op{n.Resumed(seen)}}); err != nil {
		return err
	}
	if _, n, _, err = s.decidedNode(ctx, r.PathValue("node"), here); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, serviceText(n))
}

// changeNode has the change decided, and answers with the ServiceText that it leaves.
func (s *Server) changeNode(w http.ResponseWriter, r *http.Request, caller Caller, verb string, c discovery.Change) error {
	if s.cfg.Role != "master" {
		return elsewhere("node "+verb, "a master")
	}
	ctx, cancel := context.WithTimeout(r.Context(), app.CommitTimeout)
	defer cancel()
	fleet, n, seen, err := s.decidedNode(ctx, r.PathValue("node"), crm.Demand{Level: crm.Leader})
	if err != nil {
		return err
	}
	op, err := c.Op(n.Record, seen)
	if err != nil {
		return err
	}
	if err := fleet.Allows(n, c); err != nil {
		return err
	}
	receipt, err := s.cfg.App.Commit(ctx, caller.Caller, crm.Request{Intent: "node." + verb, Ops: []crm.Op{op}})
	if err != nil {
		return err
	}
	o := receipt.Outcome
	if o.Kind == crm.Parked {
		return &crm.Error{Code: o.Code, Op: "node " + verb, Message: o.Message}
	}
	if _, n, _, err = s.decidedNode(ctx, r.PathValue("node"), crm.Demand{Level: crm.Session, Session: crm.Mark{Rev: o.Rev}}); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, serviceText(n))
}

// decidedNode returns the fleet, its node of that number, and the token of that node's record.
func (s *Server) decidedNode(ctx context.Context, number string, d crm.Demand) (fleet discovery.Fleet, n discovery.Node, seen crm.Token, err error) {
	id, err := strconv.ParseUint(number, 10, 32)
	if err != nil {
		return fleet, n, seen, app.Invalid("node", "%q is not the number of a node", app.Truncate(number))
	}
	_, err = s.readAs(ctx, discoverer, d, func(rd *store.Reader) (err error) {
		if fleet, err = discovery.Read(rd); err != nil {
			return err
		}
		var known bool
		if n, known = fleet.Node(crm.NodeID(id)); !known {
			return &crm.Error{Code: crm.CodeNotFound, Item: number, Message: "no such node, or it is removed; tradepost node list shows them"}
		}
		rec, err := rd.Record(crm.EntityNode, n.Record)
		if err == nil {
			seen = rd.Token(rec)
		}
		return err
	})
	return fleet, n, seen, err
}
