package outgoing

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail/mailparse"
	"github.com/tradepost-crm/tradepost/store"
)

// Suppress adds ops to req that suppress the addresses that, according to a report about s, do not exist or have
// complained. Anyone can forge a report, so only recipients of s count. The IDs of the entries are derived from id.
func (s Sent) Suppress(rd *store.Reader, req *crm.Request, id crm.RecordID, report *mailparse.Bounce) error {
	recipients := slices.Clone(s.recipients)
	for i, r := range report.Recipients {
		if !s.WentTo(r.Address) {
			continue
		}
		if recipients = append(recipients, r.Address); r.Invalid() {
			if err := channel.Suppress(rd, req, id.Derive(fmt.Sprint("suppression ", i)), r.Address, "bounced"); err != nil {
				return err
			}
		}
	}
	if address := report.Complainant(recipients); address != "" {
		return channel.RecordComplaint(rd, req, id.Derive("complaint"), address)
	}
	return nil
}
