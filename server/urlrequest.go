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

// A urlRequest asks the masters to approve a replica's URL if it differs from the one in its record.
type urlRequest struct {
	problem atomic.Pointer[api.NodeProblem]
	sentFor crm.Version // of the record, so that a rejected request is not repeated forever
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
	url := n.settings.NodeURL()
	if url == "" || url == record.URL {
		url = ""
		u.problem.Store(nil)
	} else {
		u.problem.Store(&api.NodeProblem{Code: codeURLUnapproved, Params: map[string]string{"url": url, "approved": record.URL},
			Message: "Head office has not approved this node's URL " + url + ", so links do not lead to it",
			Remedy:  fmt.Sprintf("Run `tradepost node approve %d` against a master.", record.Node)})
	}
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
