package server

import (
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
)

// mailer returns the node's configuration for sending email.
func (n *Node) mailer() app.Mailer {
	m := app.Mailer{BaseURL: strings.TrimRight(n.settings.WebAddress, "/"), Company: n.settings.Company.Name}
	if n.settings.Mail.Server != "" {
		m.Sender = &mail.Sender{Settings: n.settings.Mail, AllowedNetworks: config.Prefixes(n.settings.EgressAllow)}
	}
	return m
}
