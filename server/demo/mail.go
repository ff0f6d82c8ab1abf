package demo

import "github.com/tradepost-crm/tradepost/internal/mail"

// The addresses of the sample company's mailboxes.
const (
	salesAddress   = "sales@tradepost.example"
	supportAddress = "support@tradepost.example"
)

// mailSettings sends from the sales mailbox, so that replies and bounces return to a timeline.
func (c *Cluster) mailSettings() mail.Settings {
	return mail.Settings{Server: c.mail.SMTPAddr, Plain: true, From: "Tradepost Supplies <" + salesAddress + ">", FaxGateway: "{number}@fax.example"}
}
