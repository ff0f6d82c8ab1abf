package server

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

func TestRetention_ErasesAndAudits(t *testing.T) { inVirtualTime(t, testRetentionErasesAndAudits) }

func testRetentionErasesAndAudits(t *testing.T) {
	s, _ := newStopped(t)
	m, wait := run(t, s), client.Wait(10*time.Second)
	var contact client.Edited
	eventually(t, func() (err error) {
		contact, err = m.api.Create(t.Context(), "contact", api.Fields{"last_name": "Silva"}, wait)
		return err
	})
	_, err := m.api.Create(t.Context(), "retention_rule", api.Fields{"name": "old contacts", "entity": "contact", "months": 1, "action": "delete", "active": true}, wait)
	must(t, err)

	later := m.retention()
	later.Now = func() time.Time { return time.Now().AddDate(0, 2, 0) }
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // one pass
	defer cancel()
	must(t, later.Run(ctx))

	if rec := m.record(t, "contact", contact.Item.ID); !rec.Erased() {
		t.Errorf("the contact is not erased: %v", rec)
	}
	err = errors.New("the audit log has no entry for the retention rule")
	for e, failed := range audit.Read(s.DataPath("audit"), audit.Query{}) {
		if must(t, failed); e.Action == "retention" && e.Way == string(app.System) && e.Outcome == "" {
			err = nil
		}
	}
	must(t, err)
}
