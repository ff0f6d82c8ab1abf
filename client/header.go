package client

import (
	"net/http"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// parseFreshness parses the freshness headers of a response.
func parseFreshness(h http.Header) crm.Freshness {
	var f crm.Freshness
	f.SessionToken, _ = api.ParseSessionToken(h.Get(api.HeaderSessionToken))
	f.AsOf, _ = time.Parse(time.RFC3339Nano, h.Get(api.HeaderAsOf))
	f.Pending, _ = strconv.Atoi(h.Get(api.HeaderPending))
	f.Connected = h.Get(api.HeaderConnected) == "true"
	return f
}
