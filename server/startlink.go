package server

import (
	"cmp"
	"context"
	"net"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// AwaitStartLink waits until a running master knows whether its cluster has users. It returns the link that creates
// the first admin if there are none, and otherwise the node's URL. The link is "" at a replica, and when ctx ends.
func AwaitStartLink(ctx context.Context, n *Node) (link string, isSetup bool) {
	if n.accounts == nil || n.accounts.Setup == nil {
		return "", false
	}
	for {
		if n.master.Ready() == nil {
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
		case <-time.After(250 * time.Millisecond):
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
