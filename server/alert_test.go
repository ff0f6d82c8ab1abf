package server

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// awaitStoppedAlert waits until exactly one alert about a stopped automation contains text.
func (n *testNode) awaitStoppedAlert(t *testing.T, text string) {
	t.Helper()
	eventually(t, func() error {
		filter := fmt.Sprintf(`code == "automation_stopped" && message.contains(%q)`, text)
		if page, _, err := n.api.Records().Page(t.Context(), "review", client.Query{Filter: filter}); err != nil || len(page.Items) != 1 {
			return fmt.Errorf("got %+v, %v, want one alert with %q", page, err, text)
		}
		return nil
	})
}

func TestAlert_StoppedAutomation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		master.mustCreate(t, "retention_rule", api.Fields{"name": "old", "entity": "lead", "condition": "gone", "months": 1, "action": "delete"})
		for range 2 {
			_, err := privacy.PlanRetention(t.Context(), master.app, app.Local)
			must(t, err)
		}
		master.applyWorkflow(t, `{name: rate, entity: lead, trigger: {type: created}, steps: [{type: update, set: {rating: hot}}]}`)
		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities":[{"name":"lead","fields":[{"name":"rating","retired":true}]}]}`), &spec))
		_, err := master.api.Schema().Apply(t.Context(), spec, false)
		must(t, err)
		master.awaitStoppedAlert(t, "the workflow rate was disabled")
		master.awaitStoppedAlert(t, `the retention rule "old" is not applied`)
	})
}
