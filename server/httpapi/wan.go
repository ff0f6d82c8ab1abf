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
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/server/config"
)

func (s *Server) wanRoutes() []route {
	p, w := s.cfg.Prober, cmp.Or(s.cfg.WAN, new(config.WAN))
	proberOnly := func(h handler) handler { return h.onlyIf(p != nil, "measure the WAN", "a node of a cluster") }
	simulatedOnly := func(h handler) handler {
		return h.onlyIf(s.cfg.WAN != nil, "wan", "a node started by tradepost dev, which simulates the WAN")
	}
	recordLinks := func(x *exchange, in api.WanMeasurement) error { return p.RecordAdminRTTs(x.ctx(), in.From, in.Trains) }
	clearImport := func(x *exchange, _ app.None) error { return p.Import(x.ctx(), "") }
	return withTag("wan",
		newRoute("GET /api/v1/wan/matrix", "get_wan_matrix", admins, app.AuditRead,
			proberOnly(handleNoInput(s.wanMatrix)), "Get the round-trip times between all locations, and their sources"),
		newRoute("GET /api/v1/wan/links", "list_wan_links", admins, app.AuditRead,
			proberOnly(handleMeasurements(p, p.Links)), "List the last probe of each link"),
		newRoute("GET /api/v1/wan/demand", "list_wan_demand", admins, app.AuditRead,
			proberOnly(handleMeasurements(p, p.Demand)), "List requests per second, by location and role"),
		newRoute("GET /api/v1/wan/history", "list_wan_history", admins, app.AuditRead,
			proberOnly(handleCall(s.wanHistory)), "List earlier probes, oldest first"),
		newRoute("POST /api/v1/wan/probe", "probe_wan", admins, app.AuditAction,
			proberOnly(handleCall(s.wanProbe)), "Measure this node's links now", noDeadline),
		newRoute("POST /api/v1/wan/links", "record_wan_links", admins, app.AuditAction,
			proberOnly(handleNoResult(recordLinks)), "Store a client's measurements, at a master"),
		newRoute("POST /api/v1/wan/import", "import_wan", admins, app.AuditAction,
			proberOnly(handleNoResult(s.wanImport)), "Replace the imported round-trip times, at a master"),
		newRoute("DELETE /api/v1/wan/import", "clear_wan_import", admins, app.AuditAction,
			proberOnly(handleNoResult(clearImport)), "Delete the imported round-trip times, at a master"),
		newRoute("POST /api/v1/wan/beacon", "send_wan_beacon", staff, app.AuditDenials,
			proberOnly(handleNoResult(s.wanBeacon)), "Report the round-trip times that a browser measured",
			excludedFromDemand),
		newRoute("GET /api/v1/wan", "list_simulated_links", admins, app.AuditRead,
			simulatedOnly(handleList(w.Links)), "List the links of the simulated WAN", whileLocked),
		newRoute("POST /api/v1/wan", "change_simulated_wan", admins, app.AuditAction,
			simulatedOnly(handleNoResult(s.changeWAN)), "Cut or heal the simulated WAN", whileLocked),
	)
}

func wanItems[T any](items []T, complete bool) api.WanItems[T] {
	return api.WanItems[T]{Items: append([]T{}, items...), Partial: !complete}
}

// handleMeasurements returns a handler for a function that lists measurements. The handler fetches the
// masters' measurements first.
func handleMeasurements[T any](p *probe.Prober, items func() []T) handler {
	return handleNoInput(func(ctx context.Context) (api.WanItems[T], error) {
		complete, err := p.Fetch(ctx)
		return wanItems(items(), complete), err
	})
}

func (s *Server) wanMatrix(ctx context.Context) (api.WanMatrix, error) {
	complete, err := s.cfg.Prober.Fetch(ctx)
	return api.WanMatrix{Table: s.cfg.Prober.Table(), Partial: !complete}, err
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
	csv, err := io.ReadAll(io.LimitReader(in.Body, probe.MaxImportBytes+1))
	if len(csv) > probe.MaxImportBytes {
		return &crm.Error{Code: crm.CodeTooLarge, Item: "body", Message: fmt.Sprintf("exceeds the limit of %d bytes", probe.MaxImportBytes)}
	}
	if err != nil || len(csv) == 0 {
		return app.Invalid("body", "must be a complete CSV file of round-trip times")
	}
	return s.cfg.Prober.Import(x.ctx(), string(csv))
}

func (s *Server) wanBeacon(x *exchange, in api.Beacon) error {
	return s.cfg.Prober.RecordBrowserRTTs(x.ctx(), x.r.Header.Get(api.HeaderSite), x.call.Address, in.RTTMillis)
}

func (s *Server) changeWAN(x *exchange, in api.WanChange) error {
	w := s.cfg.WAN
	switch {
	case in.Action == "cut" && in.Site != "":
		return w.Cut(x.ctx(), in.Site)
	case in.Action == "satellite" && in.Site != "":
		return w.Satellite(x.ctx(), in.Site)
	case in.Action == "heal":
		return w.Heal(x.ctx(), in.Site)
	}
	return app.Invalid("action", "must be cut or satellite (with a site), or heal")
}
