package server_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Cluster membership changes only through its own operations.
func TestMembership_NoRecordEdits(t *testing.T) {
	servertest.InVirtualTime(t, testMembershipNoRecordEdits)
}

func testMembershipNoRecordEdits(t *testing.T) {
	master, branch := newPair(t)
	ctx := t.Context()
	first := func(entity, filter string) string {
		page, _, err := master.Client.Records().Page(ctx, entity, client.Query{Filter: filter})
		must(t, err)
		return page.Items[0].ID
	}
	site, replica := first("site", `name == "lisbon"`), first("node", `role == "replica"`)
	for _, n := range []*servertest.Node{branch, master} {
		wantRefused := func(remedy string) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				if crm.CodeOf(err) != crm.CodeForbidden || !strings.Contains(err.Error(), remedy) {
					t.Errorf("at the %s: got %v, want forbidden with the remedy %q", n.Identity().Role, err, remedy)
				}
			}
		}
		wantRefused("tradepost territory add")(n.Client.Records().Create(ctx, "territory", api.Fields{"code": "north", "name": "North"}, 0))
		wantRefused("tradepost territory grant")(n.Client.Records().Patch(ctx, "site", site, "", api.Fields{"territories": []string{"headoffice"}}, 0))
		wantRefused("tradepost site remove")(n.Client.Records().Delete(ctx, "site", site, "", 0))
		wantRefused("tradepost node add")(n.Client.Records().Create(ctx, "join_token", api.Fields{"token": "t"}, 0))
		forgedAddress := map[string]json.RawMessage{"url": json.RawMessage(`"https://thief.example"`)}
		announce := []crm.OpJSON{{Op: "patch", Entity: "node", Record: replica, Fields: forgedAddress}}
		wantRefused("tradepost node")(n.Client.Records().Mutate(ctx, api.MutationRequest{Intent: "node.announce", Ops: announce}, 0))
		wantRefused("tradepost node remove")(n.Client.Records().Patch(ctx, "node", replica, "", api.Fields{"status": "removed"}, 0))
	}

	_, err := branch.Client.Sites().Update(ctx, "lisbon", api.SiteChange{Revoke: []string{"iberia"}}, 0)
	servertest.WantCode(t, err, crm.CodeForbidden)
	_, err = branch.Client.Nodes().Remove(ctx, branch.Identity().Node, api.NodeRemoval{Force: true})
	servertest.WantCode(t, err, crm.CodeForbidden)
	_, err = master.Client.Sites().Update(ctx, "lisbon", api.SiteChange{Grant: []string{"headoffice"}}, 0)
	servertest.WantCode(t, err, crm.CodeInvalid)
	_, err = master.Client.Nodes().Remove(ctx, master.Identity().Node, api.NodeRemoval{Force: true})
	servertest.WantCode(t, err, crm.CodeForbidden)
	_, err = master.Client.Nodes().Remove(ctx, branch.Identity().Node, api.NodeRemoval{})
	servertest.WantCode(t, err, crm.CodeGuard)
	_, err = master.Client.Nodes().Remove(ctx, branch.Identity().Node, api.NodeRemoval{Force: true})
	must(t, err)
}
