package server

import (
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
)

// mailer returns how the node sends e-mail.
func (n *Node) mailer() app.Mailer {
	m := app.Mailer{Address: strings.TrimRight(n.set.WebAddress, "/"), Company: n.set.Company.Name}
	if n.set.Mail.Server != "" {
		m.Sender = &mail.Sender{Settings: n.set.Mail, Allowed: config.Prefixes(n.set.EgressAllow)}
	}
	return m
}
