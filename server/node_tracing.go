package server

import (
	"fmt"
	"log/slog"

	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/server/config"
)

// openTracer creates the tracer if a collector is configured.
func (n *Node) openTracer() error {
	settings := n.settings.Traces
	if settings.Endpoint == "" {
		return nil
	}
	authorization, err := settings.Authorization()
	if err != nil {
		return err
	}
	allowed := append([]string{"127.0.0.0/8", "::1"}, n.settings.EgressAllow...) // most collectors run on the same machine
	n.env.Logger = tracing.Logger(n.env.Logger)
	n.tracer = tracing.New(tracing.Config{
		Endpoint:      settings.Endpoint,
		Authorization: authorization,
		Client:        egress.Client(config.Prefixes(allowed)),
		Sample:        settings.Sample,
		Cluster:       n.id.Cluster,
		Now:           n.env.Now,
		Logger:        n.env.Logger,
		Resource: []slog.Attr{
			slog.String("service.name", "tradepost-"+string(n.id.Role)),
			slog.String("service.namespace", n.id.Cluster),
			slog.String("service.version", n.env.Version),
			slog.String("service.instance.id", fmt.Sprintf("node-%d", n.id.Node)),
			slog.String("tradepost.site", n.id.Site),
		},
	})
	return n.registry.Register(n.tracer.Metrics())
}
