package httpapi

import (
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// codeSecret is the code of a notice about a secret in a text.
const codeSecret crm.Code = "secret_in_text"

// A pasted secret is one that an edit has put into a record.
type pasted struct {
	subject
	api.Warning
}

// pastedIn finds the secrets in texts that people enter.
func pastedIn(schema *crm.Schema, ops []crm.Op) (out []pasted) {
	for _, op := range ops {
		e := schema.EntityByID(op.Entity)
		if e == nil || e.System {
			continue
		}
		for _, c := range op.Cells {
			f := e.FieldByID(c.Field)
			if f == nil || f.Kind != crm.Text {
				continue
			}
			for _, kind := range anomaly.Secrets(c.Value.Str()) {
				out = append(out, pasted{subject{e, op.Record}, api.Warning{Field: f.Name,
					Message: f.Label + " of this " + e.Label + " holds what looks like " + kind + ". Everybody sees it who sees the record, and its history keeps it: take it out, and have it replaced where it is valid"}})
			}
		}
	}
	return out
}

// remind has the author find what he should take out again on his attention list.
func (g *guard) remind(author string, found []pasted) {
	if !access.Asks(author) {
		return
	}
	for _, p := range found {
		g.tell(crm.KindNotice, author, p.entity.Name, p.id, codeSecret, p.Message)
	}
}
