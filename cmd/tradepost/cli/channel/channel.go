// Package channel has the commands that reach customers: email, phone, web forms, letters and campaigns.
package channel

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Command returns the group of all channel commands.
func Command(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "channel", Short: "Connect email, phone, web forms, letters, campaigns and webhooks"},
		campaignCommand(c),
		emailCommand(c),
		faxCommand(c),
		letterCommand(c),
		pdfCommand(c),
		mailboxCommand(c),
		phoneCommand(c),
		formCommand(c),
		refusalsCommand(c),
	)
}

// maxInputBytes limits a file with a body or a secret.
const maxInputBytes = 1 << 20
