package host

import (
	"context"
	"net"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
)

func TestTunnel_ServesAnOrganizationAndFollowsItsMove(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t, func(s *config.Settings) { s.URL, s.BehindProxy = "https://crm.localhost", true }), t.Context()
	front := httptest.NewTLSServer(h.host)
	t.Cleanup(front.Close)
	hosted, office, env := h.add("acme"), newSettings(t), quiet
	_, port, _ := net.SplitHostPort(h.settings.Listen.HTTP)
	hosted.BaseURL = "http://acme.crm.localhost:" + port
	env.Dial = func(_ context.Context, addr string) (net.Conn, error) {
		if addr != "acme.crm.localhost:443" {
			return nil, syscall.ECONNREFUSED
		}
		return net.Dial("tcp", front.Listener.Addr().String())
	}
	must(server.Join(ctx, office, branchToken(t, hosted), env))
	n, _ := runNode(t, office, env)
	await(t, "the first sync", func() bool { return n.API().Ready() == nil })

	own := newSettings(t)
	must(transfer.Out(ctx, h.Client, "acme", own))
	onPremises, _ := startNode(t, own)
	id := must(addAccount(t, clientOf("http://"+office.Listen.HTTP, office.Dir)))
	await(t, "the edit at the new master", func() bool { return getAccount(t, onPremises, id) == nil })
	wantCode(t, getAccount(t, hosted, id), api.CodeOrgMoved)
}
