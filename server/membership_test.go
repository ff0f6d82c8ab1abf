package server

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Cluster membership changes only through its own operations.
func TestMembership_NoRecordEdits(t *testing.T) { inVirtualTime(t, testMembershipNoRecordEdits) }

func testMembershipNoRecordEdits(t *testing.T) {
	master, branch := newPair(t)
	ctx := t.Context()
	first := func(entity, filter string) string {
		page, _, err := master.api.Records().Page(ctx, entity, client.Query{Filter: filter})
		must(t, err)
		return page.Items[0].ID
	}
	site, replica := first("site", `name == "lisbon"`), first("node", `role == "replica"`)
	for _, n := range []*testNode{branch, master} {
		wantRefused := func(remedy string) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				if crm.CodeOf(err) != crm.CodeForbidden || !strings.Contains(err.Error(), remedy) {
					t.Errorf("at the %s: got %v, want forbidden with the remedy %q", n.id.Role, err, remedy)
				}
			}
		}
		wantRefused("tradepost territory add")(n.api.Records().Create(ctx, "territory", api.Fields{"code": "north", "name": "North"}, 0))
		wantRefused("tradepost territory grant")(n.api.Records().Patch(ctx, "site", site, "", api.Fields{"territories": []string{"headoffice"}}, 0))
		wantRefused("tradepost site remove")(n.api.Records().Delete(ctx, "site", site, "", 0))
		wantRefused("tradepost token create")(n.api.Records().Create(ctx, "join_token", api.Fields{"token": "t"}, 0))
		forgedAddress := map[string]json.RawMessage{"http_address": json.RawMessage(`"thief:80"`)}
		announce := []crm.OpJSON{{Op: "patch", Entity: "node", Record: replica, Fields: forgedAddress}}
		wantRefused("tradepost node")(n.api.Records().Mutate(ctx, api.MutationRequest{Intent: "node.announce", Ops: announce}, 0))
		wantRefused("tradepost node remove")(n.api.Records().Patch(ctx, "node", replica, "", api.Fields{"status": "removed"}, 0))
	}

	_, err := branch.api.Sites().Update(ctx, "lisbon", api.SiteChange{Revoke: []string{"iberia"}}, 0)
	wantCode(t, err, crm.CodeForbidden)
	_, err = branch.api.Nodes().RemoveReplica(ctx, branch.id.Node, 0)
	wantCode(t, err, crm.CodeForbidden)
	_, err = master.api.Sites().Update(ctx, "lisbon", api.SiteChange{Grant: []string{"headoffice"}}, 0)
	wantCode(t, err, crm.CodeInvalid)
	_, err = master.api.Nodes().RemoveReplica(ctx, master.id.Node, 0)
	wantCode(t, err, crm.CodeGuard)
	_, err = master.api.Nodes().RemoveReplica(ctx, branch.id.Node, 0)
	must(t, err)
}
