package server

import (
	"net/netip"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/mail"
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
