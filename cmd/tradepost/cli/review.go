package cli

import (
	"encoding/json"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ReviewSubject names the item's record, and the documents that its edit would create: a customer may
// have a copy of those.
func ReviewSubject(item api.ReviewItem) string {
	names := []string{strings.TrimSpace(item.Entity + " " + item.Title)}
	for _, op := range item.Ops {
		var number string
		switch {
		case json.Unmarshal(op.Fields["number"], &number) != nil || number == "":
		case op.Record != item.Record:
			names = append(names, op.Entity+" "+number)
		case item.Title == "":
			names[0] = op.Entity + " " + number
		}
	}
	return strings.Join(names, ", ")
}
