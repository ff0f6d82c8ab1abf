package server

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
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
	if s.ACME.Directory == config.Default().ACME.Directory {
		s.ACME.Directory = cmp.Or(token.ACMEDirectory, s.ACME.Directory)
	}
	if s.URL == "" && needsURL(s, token) {
		env = env.WithDefaults()
		if s.URL, err = lanURL(s, env); err != nil {
			return s, config.Invalid("url", "cannot choose the node's URL, because %v; pass --url https://NAME", err)
		}
	}
	return s, nil
}

// needsURL reports whether the cluster is used from other machines, and s does not say how to reach this node.
func needsURL(s config.Settings, token auth.JoinString) bool {
	if s.BehindProxy || s.WebCert != "" || isLoopbackAddress(s.Listen.HTTP) {
		return false
	}
	if token.Role.AssignedRole() == auth.RoleMaster {
		return s.Listen.Sync == "" && !slices.ContainsFunc(token.Endpoints, isLoopbackAddress)
	}
	for _, url := range token.MasterURLs {
		if !nodeurl.IsLoopback(url) {
			return true
		}
	}
	return false
}

// lanURL returns an HTTPS URL with the address of the web listener. By default, that is the machine's address on the
// local network, with port 443 if this process can have it.
func lanURL(s config.Settings, env config.Env) (string, error) {
	host, port, _ := net.SplitHostPort(s.Listen.HTTP)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		ip, err := env.LANAddress()
		if err != nil {
			return "", err
		}
		host = ip.String()
	}
	if port == "" {
		port = "8443"
		if l, err := env.ListenHTTP(":443"); err == nil {
			l.Close()
			port = "443"
		}
	}
	return nodeurl.Parse("https://" + net.JoinHostPort(host, port))
}
