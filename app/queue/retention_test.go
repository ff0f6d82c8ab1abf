package queue_test

import (
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestRetention_ErasesAndAudits(t *testing.T) {
	servertest.InVirtualTime(t, testRetentionErasesAndAudits)
}

func testRetentionErasesAndAudits(t *testing.T) {
	first := servertest.NewMaster(t)
	first.Stop()
	s := first.Settings
	m, wait := servertest.Start(t, s), client.Wait(10*time.Second)
	var contact client.EditResult
	servertest.Eventually(t, func() (err error) {
		contact, err = m.Client.Records().Create(t.Context(), "contact", api.Fields{"last_name": "Silva"}, wait)
		return err
	})
	rule := api.Fields{"name": "old contacts", "entity": "contact", "months": 1, "action": "delete", "active": true}
	_, err := m.Client.Records().Create(t.Context(), "retention_rule", rule, wait)
	must(t, err)

	m.Stop()
	env := servertest.Env()
	env.Now = func() time.Time { return time.Now().AddDate(0, 0, 35) }
	m = servertest.Start(t, s, servertest.WithEnv(env))
	m.ConfirmClock(t)
	m.AwaitQueuedJob(t, "retention", api.QueuedDone)

	if rec := m.Record(t, "contact", contact.Item.ID); !rec.Erased() {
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
