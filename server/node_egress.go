package server

import (
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/server/config"
)

// localNetworks are where a company that runs its own nodes may have its servers. They exclude link-local
// addresses, and so the metadata services of clouds.
var localNetworks = []string{"127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"}

// companyNetworks returns the private networks in which the company's mail server and PostgreSQL server may be.
func (n *Node) companyNetworks() []netip.Prefix {
	allowed := config.Prefixes(n.settings.EgressAllow)
	if n.env.Hosted {
		return allowed
	}
	return append(allowed, config.Prefixes(localNetworks)...)
}

func (n *Node) mailConfig() app.MailConfig {
	s := n.settings
	c := app.MailConfig{Networks: n.companyNetworks()}
	if n.env.Hosted && s.Host.Mail.Server != "" {
		c.Provider = &mail.Sender{Settings: s.Host.Mail, AllowedNetworks: config.AllNetworks}
	}
	return c
}

// configuredNetworks returns the private networks in which the file bucket and the backup target may be. A provider
// need not list them in egress_allow, which would open them to every organization.
func (n *Node) configuredNetworks() []netip.Prefix {
	if n.env.Hosted {
		return config.AllNetworks
	}
	return config.Prefixes(n.settings.EgressAllow)
}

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
