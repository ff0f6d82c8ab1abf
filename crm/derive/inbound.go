package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// InboundSite reports whether a phone line or a web form made the edit, and returns the site of the line. It goes by
// the actor, because any caller can choose an intent.
func (Business) InboundSite(d *decide.Draft) (site string, inbound bool, err error) {
	actor := d.Mutation().Actor
	name, isCall := strings.CutPrefix(actor, crm.PhoneActorPrefix)
	if !isCall {
		return "", strings.HasPrefix(actor, crm.FormActorPrefix), nil
	}
	lines := d.Schema().EntityByID(crm.EntityPhoneLine)
	for line, err := range d.Having(lines, lines.FieldByID(crm.PhoneLineName), crm.TextValue(name)) {
		if err != nil {
			return "", true, err
		}
		return line.Value(crm.PhoneLineSite).Str(), true, nil
	}
	return "", true, nil
}
