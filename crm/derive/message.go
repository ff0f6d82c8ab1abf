package derive

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// correspond notes who has written each message. The first one to the customer answers the case, and one
// of the customer ends the wait for it.
func correspond(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || now.Deleted || e.name() != "message" || !e.isPartOf("case") {
			continue
		}
		of, from := e.of(d, "case"), "company"
		if strings.HasPrefix(now.Value(crm.FieldCreatedBy).Str(), crm.CustomerPrefix) {
			from = "customer"
		}
		e.put(d, now, "from", crm.ChoiceValue(from))
		c, err := d.Record(of.ID, e.parent(now))
		if err != nil {
			return err
		}
		if c == nil || c.Deleted || !d.Writable(c) {
			continue
		}
		switch {
		case from == "company" && of.value(c, "responded_at").IsNull():
			of.put(d, c, "responded_at", crm.InstantMillis(d.Now().Millis()))
		case from == "customer" && stands(of.value(c, "status").Str()) == "waits":
			of.put(d, c, "status", crm.ChoiceValue("assigned"))
		}
	}
	return nil
}
