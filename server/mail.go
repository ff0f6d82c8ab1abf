package server

import (
	"strings"

	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// addMail tells the HTTP server how to write to people.
func (n *Node) addMail(c *httpapi.Config) {
	c.Address, c.Company = strings.TrimRight(n.set.WebAddress, "/"), httpapi.Company(n.set.Company)
	if n.set.Mail.Server != "" {
		c.Mail = &mail.Sender{Settings: n.set.Mail, Allowed: config.Prefixes(n.set.EgressAllow)}
	}
}
