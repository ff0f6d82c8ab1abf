package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/probe"
)

func (s *Server) wanRoutes() []route {
	p, w := s.cfg.Prober, cmp.Or(s.cfg.Wan, new(Wan))
	probes := func(h handler) handler { return h.only(p != nil, "measure the WAN", "a node of a cluster") }
	simulated := func(h handler) handler {
		return h.only(s.cfg.Wan != nil, "wan", "a node started by tradepost dev, which simulates the WAN")
	}
	return tagged("wan",
		op("GET /api/v1/wan/matrix", "get_wan_matrix", admins, app.AuditRead, probes(get(s.wanMatrix)), "Get the round-trip times between all locations, and their sources"),
		op("GET /api/v1/wan/links", "list_wan_links", admins, app.AuditRead, probes(fetched(p, p.Links)), "List the last probe of each link"),
		op("GET /api/v1/wan/demand", "list_wan_demand", admins, app.AuditRead, probes(fetched(p, p.Demand)), "List requests per second, by location and role"),
		op("GET /api/v1/wan/history", "list_wan_history", admins, app.AuditRead, probes(call(s.wanHistory)), "List earlier probes, oldest first"),
		op("POST /api/v1/wan/probe", "probe_wan", admins, app.AuditAction, probes(call(s.wanProbe)), "Measure this node's links now", slow),
		op("POST /api/v1/wan/links", "record_wan_links", admins, app.AuditAction, probes(do(func(x *exchange, in api.Measurement) error { return p.Record(x.ctx(), in.From, in.Trains) })), "Store a client's measurements, at a master"),
		op("POST /api/v1/wan/import", "import_wan", admins, app.AuditAction, probes(do(s.wanImport)), "Replace the imported round-trip times, at a master"),
		op("DELETE /api/v1/wan/import", "clear_wan_import", admins, app.AuditAction, probes(do(func(x *exchange, _ app.None) error { return p.Import(x.ctx(), "") })), "Delete the imported round-trip times, at a master"),
		op("POST /api/v1/wan/beacon", "send_wan_beacon", staff, app.AuditDenials, probes(do(s.wanBeacon)), "Report the round-trip times that a browser measured", notDemand),
		op("GET /api/v1/wan", "list_simulated_links", admins, app.AuditRead, simulated(list(w.Links)), "List the links of the simulated WAN", whileLocked),
		op("POST /api/v1/wan", "change_simulated_wan", admins, app.AuditAction, simulated(do(w.change)), "Cut or heal the simulated WAN", whileLocked),
	)
}

func wanItems[T any](items []T, whole bool) api.WanItems[T] {
	return api.WanItems[T]{Items: append([]T{}, items...), Partial: !whole}
}

// withFetch adapts a function that lists measurements. It fetches the masters' measurements first.
func fetched[T any](p *probe.Prober, items func() []T) handler {
	return get(func(ctx context.Context) (api.WanItems[T], error) {
		whole, err := p.Fetch(ctx)
		return wanItems(items(), whole), err
	})
}

func (s *Server) wanMatrix(ctx context.Context) (api.WanMatrix, error) {
	whole, err := s.cfg.Prober.Fetch(ctx)
	return api.WanMatrix{Table: s.cfg.Prober.Table(), Partial: !whole}, err
}

type wanHistoryInput struct {
	From string       `query:"from" doc:"Site or city at one end"`
	To   string       `query:"to" doc:"Site or city at the other end"`
	Last api.Duration `query:"last" doc:"How far back to look, such as 24h"`
}

func (s *Server) wanHistory(_ context.Context, _ *app.Call, in wanHistoryInput) (out api.WanItems[wan.Link], err error) {
	var since time.Time
	if in.Last < 0 {
		return out, app.Invalid("last", "%q is not valid; use a positive duration such as 24h", in.Last)
	} else if in.Last > 0 {
		since = s.now().Add(-time.Duration(in.Last))
	}
	links := s.cfg.Prober.History(in.From, in.To, since)
	for _, end := range [][2]string{{"from", in.From}, {"to", in.To}} {
		if m := s.cfg.Prober.Matrix(); len(links) == 0 && end[1] != "" && len(m.Sites) > 0 {
			if _, err := m.Find(app.Truncate(end[1])); err != nil {
				return out, app.Invalid(end[0], "%v", err)
			}
		}
	}
	return wanItems(links, true), nil
}

func (s *Server) wanProbe(ctx context.Context, _ *app.Call, in api.ProbeRequest) (api.WanItems[wan.Link], error) {
	links, err := s.cfg.Prober.Probe(ctx, in.Throughput)
	return wanItems(links, true), err
}

type csvInput struct {
	Body io.Reader `contentType:"text/csv"`
}

func (s *Server) wanImport(x *exchange, in csvInput) error {
	csv, err := io.ReadAll(io.LimitReader(in.Body, probe.MaxImport+1))
	if len(csv) > probe.MaxImport {
		return &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("exceeds the limit of %d bytes", probe.MaxImport)}
	}
	if err != nil || len(csv) == 0 {
		return app.Invalid("body", "must be a complete CSV file of round-trip times")
	}
	return s.cfg.Prober.Import(x.ctx(), string(csv))
}

func (s *Server) wanBeacon(x *exchange, in api.Beacon) error {
	return s.cfg.Prober.Beacon(x.ctx(), x.r.Header.Get(api.HeaderSite), x.call.Address, in.RTTMillis)
}

func (w *Wan) change(x *exchange, in api.WanChange) error {
	switch {
	case in.Action == "cut" && in.Site != "":
		return w.Cut(x.ctx(), in.Site)
	case in.Action == "heal":
		return w.Heal(x.ctx(), in.Site)
	}
	return app.Invalid("action", "must be cut (with a site) or heal")
}
