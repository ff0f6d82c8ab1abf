package integration

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestCustomEntity_SalesAndServiceCanCreateRecords(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	var spec schemadiff.Spec
	must(t, json.Unmarshal([]byte(`{"entities":[{"name":"machine"},{"name":"tariff","scope":"company"}]}`), &spec))
	_, err := hq.Client.Schema().Apply(t.Context(), spec, false)
	must(t, err)
	for role, want := range map[string]bool{"sales": true, "service": true, "billing": false} {
		_, user := hq.AddUser(t, role, "hq")
		if _, err := user.Records().Create(t.Context(), "machine", api.Fields{"name": "Lathe"}, 0); (err == nil) != want {
			t.Errorf("%s creates a machine: got %v, want success to be %v", role, err, want)
		}
	}
	hq.WantColumn(t, "permission", `entity == "machine"`, "import", "none", "none")
	hq.WantCount(t, "permission", `entity == "tariff"`, 0)
}
