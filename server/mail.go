package server

import (
	"net/netip"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
)

// mailer returns the node's configuration for sending email.
func (n *Node) mailer() app.Mailer {
	m := app.Mailer{BaseURL: strings.TrimRight(n.settings.WebAddress, "/"), Company: n.settings.Company.Name}
	if n.settings.Mail.Server != "" {
		m.Sender = &mail.Sender{Settings: n.settings.Mail, AllowedNetworks: n.configuredNetworks()}
	}
	return m
}

// configuredNetworks returns the private networks in which the mail server and the backup target may be. A provider
// need not list them in egress_allow, which would open them to every organization.
func (n *Node) configuredNetworks() []netip.Prefix {
	if n.env.Hosted {
		return config.AllNetworks
	}
	return config.Prefixes(n.settings.EgressAllow)
}
