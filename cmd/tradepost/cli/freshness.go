package cli

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// NoteFreshness writes to standard error how current the data of a result is.
func NoteFreshness(c *Env, f crm.Freshness) {
	text := fmt.Sprintf("data at revision %d", f.Rev)
	if !f.AsOf.IsZero() {
		text += ", current as of " + f.AsOf.In(c.Location()).Format("2006-01-02 15:04:05 MST")
	}
	if f.Pending > 0 {
		text += ", with " + FormatCount(f.Pending, "pending edit")
	}
	if !f.Connected {
		text += "; this node is offline"
	}
	c.Note("%s", text)
}
