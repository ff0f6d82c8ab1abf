package app

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/store"
)

// URLs chooses the start of each link that a node creates. It never uses the host of a request, which whoever asks
// for a password reset could choose. Each result is "" if no URL is known.
type URLs struct {
	Node     string // this node's URL
	upstream string // see [Config.UpstreamURL]
	isPublic bool
	fleet    discovery.Fleet
}

// ReadURLs reads the URLs from the local node records.
func ReadURLs(ctx context.Context, a *App) (u URLs, err error) {
	_, err = a.TrustedNode(System).Read(ctx, Local, func(rd *store.Reader) (err error) {
		u, err = URLsOf(rd, a.Env())
		return err
	})
	return u, err
}

// URLsOf is like [ReadURLs], within an unscoped read.
func URLsOf(rd *store.Reader, env Env) (u URLs, err error) {
	u.Node = env.URL()
	u.isPublic = nodeurl.HasPublicName(u.Node) && (env.UsesWebCA == nil || !env.UsesWebCA())
	if env.UpstreamURL != nil {
		u.upstream = env.UpstreamURL()
	}
	u.fleet, err = discovery.Read(rd)
	for i, n := range u.fleet.Nodes {
		if n.Node == env.Self { // the record follows a changed setting with a delay
			u.fleet.Nodes[i].URL = cmp.Or(u.Node, n.URL)
		}
	}
	return u, err
}

// HeadOffice returns the URL of a master, preferably one that is known to run: this node or its upstream.
func (u URLs) HeadOffice() string { return u.fleet.HeadOfficeURL(cmp.Or(u.upstream, u.Node)) }

// ForSite returns the URL for the users of a site: that of their branch, or else of head office.
func (u URLs) ForSite(site string) string { return cmp.Or(u.fleet.BranchURL(site), u.HeadOffice()) }

// Local returns the URL for the users of this node: its own, or else that of head office.
func (u URLs) Local() string { return cmp.Or(u.Node, u.HeadOffice()) }

// Public returns the URL for customers and outside services: this node's if it has a public name and certificate, and
// otherwise that of head office. In a cluster on one machine, every node uses its own.
func (u URLs) Public() string {
	headOffice := u.HeadOffice()
	if u.isPublic || nodeurl.IsLoopback(headOffice) || headOffice == "" {
		return u.Local()
	}
	return headOffice
}
