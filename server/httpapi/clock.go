package httpapi

import (
	"net"
	"net/http"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

func (s *Server) confirmClock(x *exchange, in api.ConfirmClockRequest) (app.None, error) {
	if in.Automatic && isFromThisMachine(x.r) { // that browser reads the same clock
		return app.None{}, nil
	}
	return s.cfg.Fleet.ConfirmClock(x.ctx(), &x.call, in)
}

func isFromThisMachine(r *http.Request) bool {
	client := net.ParseIP(clientIP(r))
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return client == nil || client.IsLoopback() || ok && local.IP.Equal(client)
}
