package server

import (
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
	s, _ := newStoppedMaster(t)
	m, wait := startNode(t, s), client.Wait(10*time.Second)
	var contact client.EditResult
	eventually(t, func() (err error) {
		contact, err = m.api.Records().Create(t.Context(), "contact", api.Fields{"last_name": "Silva"}, wait)
		return err
	})
	rule := api.Fields{"name": "old contacts", "entity": "contact", "months": 1, "action": "delete", "active": true}
	_, err := m.api.Records().Create(t.Context(), "retention_rule", rule, wait)
	must(t, err)

	m.stop()
	env := testEnv
	env.Now = func() time.Time { return time.Now().AddDate(0, 0, 35) }
	m = startNodeWithEnv(t, s, env)
	m.awaitJob(t, "retention", api.QueuedDone)

	if rec := m.record(t, "contact", contact.Item.ID); !rec.Erased() {
		t.Errorf("the contact is not erased: %v", rec)
	}
	err = errors.New("the audit log has no entry for the retention rule")
	for e, readErr := range audit.Read(s.DataPath("audit"), audit.Query{}) {
		if must(t, readErr); e.Action == "retention" && e.Route == string(app.System) && e.Outcome == "" {
			err = nil
		}
	}
	must(t, err)
}
