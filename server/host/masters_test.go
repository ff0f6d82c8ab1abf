package host

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/server"
)

func TestOnlyTheProviderOperatesMasters(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	provider := h.add("acme")
	cookie := accept(provider.BaseURL, must(h.Invite(t.Context(), "acme", "")).Link).Cookies()[0]
	must(server.Join(t.Context(), newSettings(t), branchToken(t, provider), quiet))
	do := func(request string, credentials ...string) (int, string) {
		parts := append(strings.Fields(request), "")
		resp, body := send(parts[0], provider.BaseURL+"/api/v1/"+parts[1], parts[2], credentials...)
		return resp.StatusCode, body
	}
	admin := []string{"Cookie", cookie.Name + "=" + cookie.Value}

	for _, request := range []string{"GET raft/peers", `POST nodes/2/drain {"force":true}`,
		"POST nodes/2/resume {}", `POST nodes/2/remove {"force":true}`,
		`POST nodes {"site":"lisbon","role":"replica"}`, `PATCH sites/lisbon {"city":"Lisboa"}`} {
		if status, body := do(request, admin...); status >= 300 {
			t.Errorf("an admin's %s: got %d %s", request, status, body)
		}
	}
	var master string
	for r, err := range provider.Records().List(t.Context(), "node", client.Query{Filter: `role == "master"`}) {
		master = must(r, err).ID
	}
	for _, request := range []string{"DELETE sites/" + headOffice, "DELETE node/" + master, "PATCH node/" + master + ` {"status":"removed"}`,
		`POST nodes {"site":"lisbon","role":"master"}`, `POST nodes {"site":"lisbon","role":"nonvoter"}`} {
		if status, body := do(request, admin...); status != http.StatusForbidden && !strings.Contains(body, "still in use") {
			t.Errorf("an admin's %s: got %d %s", request, status, body)
		}
	}
	const refusal = "your provider operates the masters"
	for _, request := range []string{"POST raft/peers/transfer {}", "PATCH raft/autopilot {}",
		"POST raft/upgrade/hold", "DELETE raft/upgrade/hold", "POST raft/upgrade/finalize", "POST status/certificates/rotate",
		"POST placement {}", "POST placement/rollback {}", "POST placement/abort", "POST nodes/1/demote", "POST nodes/1/promote",
		"POST nodes/1/remove {}", "POST nodes/1/serve {}", "POST nodes/1/restart {}", `POST nodes/1/drain {"force":true}`, "POST nodes/1/resume {}"} {
		if status, body := do(request, admin...); status != http.StatusForbidden || !strings.Contains(body, refusal) {
			t.Errorf("an admin's %s: got %d %s", request, status, body)
		}
		if status, body := do(request, "Authorization", "Bearer "+provider.Token); status == http.StatusUnauthorized || strings.Contains(body, refusal) {
			t.Errorf("the provider's %s: got %d %s", request, status, body)
		}
	}
}
