package server

import (
	"cmp"
	"context"
	"net"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

const (
	startPollInterval = 250 * time.Millisecond
	// firstCertificateWait is how long a start link waits for the result of the first request for a certificate.
	firstCertificateWait = 10 * time.Second
)

// A StartLink is where users begin after a node has started.
type StartLink struct {
	URL     string
	IsSetup bool             // it creates the first admin
	Problem *api.NodeProblem // why browsers cannot open it yet, or nil
}

// announceStart announces the node's link, and again when its first request for a certificate fails and when one
// succeeds. It reports whether it has announced anything.
func announceStart(ctx context.Context, n *Node, announce func(StartLink)) bool {
	url, isSetup := AwaitStartLink(ctx, n)
	deadline, lastRemedy := time.Now().Add(firstCertificateWait), ""
	for ok := url != ""; ok; ok = concurrency.Sleep(ctx, startPollInterval) {
		problem, pending := n.listener.Lacking()
		if problem == nil {
			announce(StartLink{url, isSetup, nil})
			return true
		}
		if problem.Remedy != lastRemedy && (!pending || time.Now().After(deadline)) {
			announce(StartLink{url, isSetup, problem})
			lastRemedy = problem.Remedy
		}
	}
	return lastRemedy != ""
}

// AwaitStartLink waits until a running node is ready. At a master of a cluster without users, it returns the link that
// creates the first admin, and otherwise the node's URL. The link is "" if ctx ends first.
func AwaitStartLink(ctx context.Context, n *Node) (link string, isSetup bool) {
	if n.accounts == nil {
		return "", false
	}
	for {
		if n.app.Ready() == nil {
			if n.accounts.Setup == nil {
				return webURL(n), false
			}
			needed, err := n.accounts.Setup.Needed(ctx, app.Local)
			if needed { // this master may be behind
				needed, err = n.accounts.Setup.Needed(ctx, crm.Consistency{Level: crm.Leader})
			}
			switch {
			case err != nil:
				n.log().Debug("failed to check for users; will retry", "error", err)
			case needed:
				path, _ := n.accounts.Setup.NewLink()
				return webURL(n) + path, true
			default:
				return webURL(n), false
			}
		}
		select {
		case <-ctx.Done():
			return "", false
		case <-time.After(startPollInterval):
		}
	}
}

// webURL returns the URL at which a browser reaches the node, without a final slash.
func webURL(n *Node) string {
	scheme, address := "http://", n.HTTPAddr()
	if n.settings.WebCert != "" {
		scheme = "https://"
	}
	if host, port, err := net.SplitHostPort(address); err == nil && net.ParseIP(host).IsUnspecified() {
		address = net.JoinHostPort("localhost", port)
	}
	return cmp.Or(n.settings.NodeURL(), scheme+address)
}

// ownURL returns the URL of an open node. Unlike its settings, it knows the port that the system chose.
func ownURL(n *Node) string {
	s := n.settings
	if strings.HasSuffix(s.Listen.HTTP, ":0") {
		s.Listen.HTTP = cmp.Or(n.HTTPAddr(), s.Listen.HTTP)
	}
	return s.NodeURL()
}
