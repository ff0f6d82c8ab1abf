package server

import (
	"cmp"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
)

// JoinSettings returns s with the settings that follow from a join token, as [Join] uses them. It fails if s
// contradicts the token's role or URL.
func JoinSettings(s config.Settings, joinString string, env config.Env) (config.Settings, error) {
	token, err := auth.ParseJoinString(joinString)
	if err != nil {
		return s, fmt.Errorf("join: %w", err)
	}
	if s.Relay && token.Role != auth.RoleRelay {
		message := fmt.Sprintf("the token is for a %s; for a relay, get one with `tradepost node add SITE --role relay`", token.Role)
		return s, &crm.Error{Code: master.CodeJoinRole, Op: "join", Item: "relay", Message: message}
	}
	if s.URL != "" && token.URL != "" && s.NodeURL() != token.URL {
		return s, config.Invalid("url", "the token is for %s; leave out --url, or repeat `tradepost node add` with --url %s", token.URL, s.URL)
	}
	for _, url := range token.MasterURLs { // a service does not inherit the environment
		s.Proxy = cmp.Or(s.Proxy, tunnel.EnvironmentProxy(url))
	}
	s.Relay, s.URL = token.Role == auth.RoleRelay, cmp.Or(token.URL, s.URL)
	return s, nil
}
