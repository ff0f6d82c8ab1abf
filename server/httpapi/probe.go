package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/probe"
)

func wanItems[T any](items []T, whole bool) api.WanItems[T] {
	return api.WanItems[T]{Items: append([]T{}, items...), Partial: !whole}
}

var probeOps = []fixedOp{
	{method: "get", path: "/api/v1/wan/matrix", id: "wan_matrix", summary: "Round trips between all locations, and how each is known"},
	{method: "get", path: "/api/v1/wan/links", id: "wan_links", summary: "The last probe of each line"},
	{method: "get", path: "/api/v1/wan/history", id: "wan_history", summary: "Earlier probes, the oldest first", params: [][2]string{{"from", "Site or city at one end"}, {"to", "And at the other"}, {"last", "How far back, as 24h"}}},
	{method: "get", path: "/api/v1/wan/demand", id: "wan_demand", summary: "Requests a second, by location of the clients and role"},
	{method: "post", path: "/api/v1/wan/probe", id: "wan_probe", summary: "Measure this node's lines now; with throughput true, that too", body: "Object"},
	{method: "post", path: "/api/v1/wan/links", id: "wan_record", summary: "Record at a master what a client has measured: from, and trains of node and rtt_ms", body: "Object", status: http.StatusNoContent},
	{method: "post", path: "/api/v1/wan/import", id: "wan_import", summary: "Replace the imported round trips by the CSV in the body, at a master", status: http.StatusNoContent},
	{method: "delete", path: "/api/v1/wan/import", id: "wan_clear", summary: "Forget the imported round trips, at a master", status: http.StatusNoContent},
	{method: "post", path: beaconPath, id: "wan_beacon", summary: "Tell the round trips, rtt_ms, that a browser has measured to this node", body: "Object", status: http.StatusNoContent},
}

const beaconPath = "/api/v1/wan/beacon"

// countDemand counts a request that was let in, unless it is about the node itself.
func (s *Server) countDemand(rt route, r *http.Request, caller Caller) {
	if s.cfg.Prober != nil && !rt.whole && !rt.mends && rt.path != beaconPath {
		s.cfg.Prober.Count(probe.Access{Site: r.Header.Get(api.HeaderSite), Address: caller.Address,
			Program: r.Header.Get("Authorization") != "", Edit: rt.method != "GET" && editing[rt.path]})
	}
}

// ofProber answers with what fn returns; nil is no content.
func (s *Server) ofProber(fn func(*probe.Prober, http.ResponseWriter, *http.Request) (any, error)) handler {
	return func(w http.ResponseWriter, r *http.Request, _ Caller) error {
		if s.cfg.Prober == nil {
			return elsewhere("measure the WAN", "a node of a cluster")
		}
		v, err := fn(s.cfg.Prober, w, r)
		if err != nil {
			return err
		}
		if v != nil {
			return writeJSON(w, http.StatusOK, v)
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
}

// fetched answers with a view of what is known once the masters were asked.
func (s *Server) fetched(view func(p *probe.Prober, whole bool) any) handler {
	return s.ofProber(func(p *probe.Prober, _ http.ResponseWriter, r *http.Request) (any, error) {
		if _, err := readParams(r); err != nil {
			return nil, err
		}
		whole, err := p.Fetch(r.Context())
		return view(p, whole), err
	})
}

func wanMatrix(p *probe.Prober, whole bool) any {
	return api.WanTable{Table: p.Table(), Partial: !whole}
}
func wanLinks(p *probe.Prober, whole bool) any  { return wanItems(p.Links(), whole) }
func wanDemand(p *probe.Prober, whole bool) any { return wanItems(p.Demand(), whole) }

func (s *Server) wanHistory(p *probe.Prober, _ http.ResponseWriter, r *http.Request) (any, error) {
	q, err := readParams(r, "from", "to", "last")
	if err != nil {
		return nil, err
	}
	var since time.Time
	if text := q.text("last"); text != "" {
		last, err := time.ParseDuration(text)
		if err != nil || last <= 0 {
			return nil, app.Invalid("last", "%q is not a time such as 24h", app.Truncate(text))
		}
		since = s.now().Add(-last)
	}
	links := p.History(q.text("from"), q.text("to"), since)
	for _, end := range []string{"from", "to"} {
		if m := p.Matrix(); len(links) == 0 && q.text(end) != "" && len(m.Sites) > 0 {
			if _, err := m.Find(app.Truncate(q.text(end))); err != nil {
				return nil, app.Invalid(end, "%v", err)
			}
		}
	}
	return wanItems(links, true), nil
}

func wanProbe(p *probe.Prober, w http.ResponseWriter, r *http.Request) (any, error) {
	var throughput bool
	if err := readShape(w, r, shape{"throughput": &throughput}); err != nil {
		return nil, err
	}
	unhurried(w)
	links, err := p.Probe(r.Context(), throughput)
	return wanItems(links, true), err
}

func wanRecord(p *probe.Prober, w http.ResponseWriter, r *http.Request) (any, error) {
	var from string
	var trains []wan.Train
	if err := readShape(w, r, shape{"from": &from, "trains": &trains}); err != nil {
		return nil, err
	}
	return nil, p.Record(r.Context(), from, trains)
}

func wanImport(p *probe.Prober, w http.ResponseWriter, r *http.Request) (any, error) {
	csv, err := io.ReadAll(http.MaxBytesReader(w, r.Body, probe.MaxImport))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("more than %d bytes", probe.MaxImport)}
	}
	if err != nil || len(csv) == 0 {
		return nil, app.Invalid("body", "want a whole CSV file of round trips")
	}
	return nil, p.Import(r.Context(), string(csv))
}

func wanClear(p *probe.Prober, _ http.ResponseWriter, r *http.Request) (any, error) {
	return nil, p.Import(r.Context(), "")
}

func wanBeacon(p *probe.Prober, w http.ResponseWriter, r *http.Request) (any, error) {
	var millis []float64
	if err := readShape(w, r, shape{"rtt_ms": &millis}); err != nil {
		return nil, err
	}
	return nil, p.Beacon(r.Context(), r.Header.Get(api.HeaderSite), addressOf(r), millis)
}
