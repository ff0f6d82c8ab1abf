package server

import (
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// Traces say where a node sends OpenTelemetry traces; see docs/observe.md.
type Traces struct {
	Endpoint          string  `yaml:"endpoint"`           // a collector's OTLP/HTTP port, as http://127.0.0.1:4318; empty (default): no traces
	Sample            float64 `yaml:"sample"`             // share of edits and requests that are traced, 0 to 1; default 0.01
	AuthorizationFile string  `yaml:"authorization_file"` // holds the Authorization header that the collector asks for
}

func (t Traces) validate() error {
	if !(t.Sample >= 0 && t.Sample <= 1) {
		return badSetting("traces.sample", "%v is not a share from 0 to 1; 0.01 traces one edit in a hundred", t.Sample)
	}
	switch u, err := url.Parse(t.Endpoint); {
	case t.Endpoint == "":
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return badSetting("traces.endpoint", "%q is not the URL of a collector's OTLP/HTTP port, as http://127.0.0.1:4318", t.Endpoint)
	case u.User != nil || u.RawQuery != "":
		return badSetting("traces.endpoint", "the URL is shown in logs and may have neither password nor query: use traces.authorization_file")
	}
	return nil
}

func (t Traces) authorization() (string, error) {
	if t.Endpoint == "" || t.AuthorizationFile == "" {
		return "", nil
	}
	secret, err := os.ReadFile(t.AuthorizationFile)
	if err != nil {
		return "", badSetting("traces.authorization_file", "the file cannot be read: %v", err)
	}
	return strings.TrimSpace(string(secret)), nil
}

// openTracer leaves the node without one unless a collector is named.
func (n *Node) openTracer() error {
	set := n.set.Traces
	if set.Endpoint == "" {
		return nil
	}
	authorization, err := set.authorization()
	if err != nil {
		return err
	}
	allowed := append([]string{"127.0.0.0/8", "::1"}, n.set.EgressAllow...) // most collectors run beside the node
	n.env.Logger = tracing.Logger(n.env.Logger)
	n.tracer = tracing.New(tracing.Config{Endpoint: set.Endpoint, Authorization: authorization, Client: egress.Client(ranges(allowed)),
		Sample: set.Sample, Cluster: n.id.Cluster, Now: n.env.Now, Logger: n.env.Logger,
		Resource: []slog.Attr{slog.String("service.name", "tradepost-"+string(n.id.Role)), slog.String("service.namespace", n.id.Cluster), slog.String("service.version", n.env.Version),
			slog.String("service.instance.id", fmt.Sprintf("node-%d", n.id.Node)), slog.String("tradepost.site", n.id.Site)}})
	return n.registry.Register(n.tracer.Metrics())
}
