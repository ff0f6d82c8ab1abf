package integration

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestAlert_StoppedAutomation(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := servertest.NewPair(t)
		master.Create(t, "retention_rule", api.Fields{"name": "old", "entity": "lead", "condition": "gone", "months": 1, "action": "delete"})
		for range 2 {
			_, err := privacy.PlanRetention(t.Context(), master.App(), app.Local)
			must(t, err)
		}
		master.ApplyWorkflow(t, `{name: rate, entity: lead, trigger: {type: created}, steps: [{type: update, set: {rating: hot}}]}`)
		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities":[{"name":"lead","fields":[{"name":"rating","retired":true}]}]}`), &spec))
		_, err := master.Client.Schema().Apply(t.Context(), spec, false)
		must(t, err)
		master.AwaitStoppedAlert(t, "the workflow rate was disabled")
		master.AwaitStoppedAlert(t, `the retention rule "old" is not applied`)
	})
}
