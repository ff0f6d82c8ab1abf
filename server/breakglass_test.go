package server_test

import (
	"io"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// The token of a branch cannot use break-glass access to gain anything at the masters.
func TestBreakGlass_BranchToken(t *testing.T) { servertest.InVirtualTime(t, testBreakGlassBranchToken) }

func testBreakGlassBranchToken(t *testing.T) {
	master, branch := newPair(t)
	ctx := t.Context()
	user, err := master.Client.Records().Create(ctx, "user", api.Fields{
		"name": "Ana", "email": "ana@example.com", "roles": []string{"shipping"}, "site": "lisbon",
	}, 0)
	must(t, err)
	anaAt := func(n *servertest.Node) *client.Client {
		var token api.UserToken
		servertest.Eventually(t, func() (err error) { token, err = n.Client.Users().CreateToken(ctx, "user", user.Item.ID); return err })
		return &client.Client{BaseURL: n.Client.BaseURL, Token: token.Token}
	}
	atMaster, atBranch := anaAt(master), anaAt(branch)
	request := func(cl *client.Client, role string) string {
		t.Helper()
		out, err := cl.BreakGlass().Request(ctx, api.BreakGlassRequest{Role: role, Reason: "Outage"}, servertest.WaitCommitted)
		must(t, err)
		return out.Item.ID
	}
	update := func(cl *client.Client, id, verb string) {
		t.Helper()
		_, err := cl.BreakGlass().Update(ctx, id, verb, servertest.WaitCommitted)
		must(t, err)
	}
	leader := client.Query{ReadOptions: client.ReadOptions{Consistency: crm.Consistency{Level: crm.Leader}}}
	wantAuditor := func(where string, cl *client.Client, want bool) {
		t.Helper()
		if _, _, err := cl.Records().Page(ctx, "permission", leader); (err == nil) != want {
			t.Errorf("read permissions at the %s: %v, want access: %v", where, err, want)
		}
	}

	id := request(atBranch, "auditor")
	update(branch.Client, id, "approve")
	wantAuditor("branch", atBranch, true)
	wantAuditor("master", atMaster, false)
	update(atMaster, id, "end")
	wantAuditor("branch", atBranch, false)

	id = request(atMaster, "auditor")
	update(master.Client, id, "approve")
	wantAuditor("branch", atBranch, true)
	wantAuditor("master", atMaster, true)
	update(atBranch, id, "end")
	wantAuditor("master", atMaster, false)

	id = request(atBranch, "admin")
	update(master.Client, id, "approve")
	update(master.Client, id, "end")
	wantAuditor("branch", atBranch, false)
	extension := api.Fields{"until": time.Now().Add(30 * time.Minute).UTC()}
	_, err = branch.Client.Records().Patch(ctx, "break_glass", id, "", extension, servertest.WaitCommitted)
	if crm.CodeOf(err) != crm.CodeForbidden {
		t.Errorf("revive an ended grant: got %v, want forbidden", err)
	}
	if _, err := atMaster.Records().Patch(ctx, "user", user.Item.ID, "", api.Fields{"roles": []string{"admin"}}, 0); err == nil {
		t.Error("Ana became a permanent administrator")
	}
	if err := atMaster.Backups().Download(ctx, io.Discard); crm.CodeOf(err) != crm.CodeForbidden {
		t.Errorf("download the backup: got %v, want forbidden", err)
	}
}
