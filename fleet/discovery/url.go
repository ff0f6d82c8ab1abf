package discovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// HeadOfficeURL returns the URL for links that any master can serve, or "" if no master has one. It prefers the URLs
// that more people can reach, then masters that serve the web app, then the preferred URL, then the oldest master.
func (f Fleet) HeadOfficeURL(preferred string) string {
	masters := slices.DeleteFunc(slices.Clone(f.Nodes), func(n Node) bool { return !n.Master || n.URL == "" })
	if len(masters) == 0 {
		return ""
	}
	return slices.MinFunc(masters, func(a, b Node) int {
		return cmp.Or(
			trueFirst(nodeurl.HasPublicName(a.URL), nodeurl.HasPublicName(b.URL)),
			trueFirst(!nodeurl.IsLoopback(a.URL), !nodeurl.IsLoopback(b.URL)),
			trueFirst(a.Serves(Application), b.Serves(Application)),
			trueFirst(a.URL == preferred, b.URL == preferred))
	}).URL
}

// BranchURL returns the URL of the site's replica, or "" if users cannot be sent to one.
func (f Fleet) BranchURL(site string) string {
	for _, n := range f.Nodes {
		if !n.Master && strings.EqualFold(n.Site, site) && n.Serves(Application) {
			return n.urlFrom(Node{URL: f.HeadOfficeURL("")})
		}
	}
	return ""
}

// urlFrom returns the node's URL for the clients of another node, or "" if it would lead them elsewhere: to their own
// machine, or back to a branch that has the same private address.
func (n Node) urlFrom(from Node) string {
	isRemote := from.URL != "" && !nodeurl.IsLoopback(from.URL)
	if n.Node != from.Node && (isRemote && nodeurl.IsLoopback(n.URL) || !n.Master && n.URL == from.URL) {
		return ""
	}
	return n.URL
}

// ApproveURLOp returns the op that gives a replica the URL that it has requested, which must be url. The error has
// code not_found if the node requests none, guard_failed if it requests another, and invalid if the host is taken.
func (f Fleet) ApproveURLOp(n Node, recordVersion crm.Version, url string) (crm.Op, error) {
	if n.RequestedURL == "" {
		const message = "the node has not requested a new URL; change its url setting, restart it, and let it sync"
		return crm.Op{}, &crm.Error{Code: crm.CodeNotFound, Item: "url", Message: message}
	}
	if n.RequestedURL != url {
		return crm.Op{}, guardError(n, "the node now requests %s; check that URL, and approve it instead", n.RequestedURL)
	}
	for _, other := range f.Nodes {
		err := nodeurl.Claim{URL: url}.Check(nodeurl.Claim{URL: other.URL, Site: other.Site, Master: other.Master})
		if err != nil && other.Node != n.Node {
			return crm.Op{}, err
		}
	}
	return n.SetURLOp(recordVersion, url), nil
}

// SetURLOp returns the op that replaces the node's URL, which only a master accepts.
func (n Node) SetURLOp(recordVersion crm.Version, url string) crm.Op {
	return patch(n.Record, recordVersion, map[crm.FieldID]crm.Value{crm.NodeURL: crm.TextValue(url)})
}

// RequestURLOp returns the op with which a replica asks for another URL. An empty url withdraws the request.
func (n Node) RequestURLOp(recordVersion crm.Version, url string) crm.Op {
	return patch(n.Record, recordVersion, map[crm.FieldID]crm.Value{crm.NodeRequestedURL: crm.TextValue(url)})
}
