package server

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

const codeURLUnapproved crm.Code = "url_unapproved"

// A urlRequest asks the masters to approve a replica's URL if it differs from the one in its record, or if the
// machine has another IP address. At a master, it only reports the latter.
type urlRequest struct {
	problem atomic.Pointer[api.NodeProblem]
	sentFor crm.Version // of the record, so that a rejected request is not repeated forever
	applied string      // the approved URL that the node has acted on
}

// approved returns the URL that stays in use while a request waits, or "" if none does.
func (u *urlRequest) approved() string {
	if p := u.problem.Load(); p != nil {
		return p.Params["approved"]
	}
	return ""
}

// update compares the node's record with its settings. Only one goroutine may call it.
func (u *urlRequest) update(ctx context.Context, n *Node, record discovery.Node, version crm.Version) error {
	address := urlAddress{&n.settings, &n.env}
	url := n.settings.NodeURL()
	approve := fmt.Sprintf("on the Sync status page of head office, or run `tradepost node approve %d` there.", record.Node)
	var problem *api.NodeProblem
	switch {
	case address.check():
		problem, url = address.lostProblem(), address.replacement()
		if n.replica != nil && url != "" && url != record.URL {
			problem.Remedy = "Approve its new URL " + url + " " + approve + " Then tell its users, and reserve the address in DHCP."
		}
	case n.replica != nil && url != "" && url != record.URL:
		problem = &api.NodeProblem{Code: codeURLUnapproved, Params: map[string]string{"url": url, "approved": record.URL},
			Message: "the node's new URL " + url + " is not approved, so browsers may show a certificate error there",
			Remedy:  "Approve it " + approve}
	}
	if old := u.problem.Swap(problem); problem != nil && (old == nil || old.Message != problem.Message) {
		n.log().Warn("the node's URL needs attention", "problem", problem.Message, "remedy", problem.Remedy)
	}
	if n.replica == nil {
		return nil
	}
	if url != record.URL {
		u.applied = ""
		return u.send(ctx, n, record, version, url)
	}
	if url != "" && url != u.applied {
		if url == n.settings.NodeURL() {
			n.listener.Retry()
		} else if err := address.adopt(url); err != nil {
			return err
		}
		u.applied = url
	}
	return u.send(ctx, n, record, version, "")
}

// send requests url, or withdraws the request if it is "".
func (u *urlRequest) send(ctx context.Context, n *Node, record discovery.Node, version crm.Version, url string) error {
	// A copy of the data directory that is only opened for inspection must not make an edit.
	if url == record.RequestedURL || version == u.sentFor || !n.replica.Status().Connected {
		return nil
	}
	req := crm.Request{Intent: "node.announce", Ops: []crm.Op{record.RequestURLOp(version, url)}}
	_, err := n.app.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
	if err == nil {
		u.sentFor = version
	}
	return err
}
