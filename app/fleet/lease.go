package fleet

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// A Lease is the offline lease of a replica.
type Lease interface {
	// Status returns nil if the replica has never received a lease.
	Status() *api.LeaseStatus
	// Extend applies an extension code durably. It calls record with the new end of the lease first. If it
	// returns an error, the lease is unchanged.
	Extend(code string, record func(id auth.LeaseID, until time.Time) error) error
}

// ExtensionCodeInput is the input of ExtensionCode.
type ExtensionCodeInput struct {
	Node
	Body api.ExtensionCodeRequest
}

// ExtensionCode returns a code that extends the lease of an offline replica. It runs on a master and
// requires a reason for the audit log.
func (s Service) ExtensionCode(ctx context.Context, c *app.Call, in ExtensionCodeInput) (out api.ExtensionCode, err error) {
	const op = "issue extension code"
	if s.CA == nil {
		return out, app.NotSupported(op, "a master")
	}
	if strings.TrimSpace(c.Reason) == "" {
		return out, app.Invalid(api.HeaderReason, "a reason is required: state who requested the code and why; it is recorded in the audit log with your name")
	}
	var node *crm.Record
	if err := c.Read(ctx, func(rd *app.Reader) (err error) { node, err = findNode(rd, in.Node.Node); return err }); err != nil {
		return out, err
	}
	out.Node, out.Site = in.Node.Node, node.Value(crm.NodeSite).Str()
	switch {
	case node.Value(crm.NodeStatus).Str() == "removed":
		return out, &crm.Error{Code: crm.CodeRemoved, Op: op, Item: out.Site, Message: "the node was removed, so its lease cannot be extended"}
	case node.Value(crm.NodeRole).Str() == string(auth.RoleMaster):
		return out, app.Invalid("node", "node %d is a master and needs no lease; name the branch's node", out.Node)
	}
	id, err := auth.ParseLeaseID(in.Body.LeaseID, out.Node)
	if err != nil {
		return out, err
	}
	if s.Clock != nil && s.Clock.State().Uncertain() {
		const message = "this server's clock appears to be wrong, so the code could already have expired: " +
			"correct the clock or confirm the time in the web app, and try again"
		return out, &crm.Error{Code: crm.CodeInvalid, Op: op, Message: message}
	}
	if out.Code, out.Until, err = s.CA.ExtensionCode(id, in.Body.Days, c.App.Now()); err != nil {
		return out, err
	}
	return out, c.AuditDetail("lease.issue-code", describeExtension(id, out.Until))
}

// ExtendLease enters an extension code at a replica. The code is head office's authorization, so any staff
// user may enter it: an offline branch may have no admin.
func (s Service) ExtendLease(_ context.Context, c *app.Call, in api.ExtendLeaseRequest) (api.LeaseStatus, error) {
	if s.Lease == nil {
		return api.LeaseStatus{}, app.NotSupported("extend lease", "a replica (masters need no lease)")
	}
	err := s.Lease.Extend(in.Code, func(id auth.LeaseID, until time.Time) error {
		return c.AuditDetail("lease.extend", describeExtension(id, until))
	})
	if err != nil {
		return api.LeaseStatus{}, err
	}
	return *s.Lease.Status(), nil
}

// describeExtension returns the same text at the master and at the replica, so that their audit entries can be matched.
func describeExtension(id auth.LeaseID, until time.Time) string {
	return fmt.Sprintf("lease %s of node %d until %s", id, id.Node, until.UTC().Format(time.RFC3339))
}

// DescribeOffline returns the limits of a node that stays offline, or nil unless it is a replica that has not been
// removed. rd must be unrestricted, and at a master.
func DescribeOffline(rd *store.Reader, node *crm.Record) (*api.OfflineNode, error) {
	if node.Value(crm.NodeRole).Str() != string(auth.RoleReplica) || node.Value(crm.NodeStatus).Str() == "removed" {
		return nil, nil
	}
	state, _, err := rd.NodeState(crm.NodeID(node.Value(crm.NodeNumber).Int()))
	if err != nil || state.LastContactMillis == 0 {
		return nil, err
	}
	site, err := crm.SiteByName(rd, node.Value(crm.NodeSite).Str())
	if site == nil {
		return nil, err
	}
	contact := time.UnixMilli(state.LastContactMillis).UTC()
	out := &api.OfflineNode{ConnectBy: contact.AddDate(0, 0, auth.MaxOfflineDays)}
	if state.LastHLC != 0 {
		out.LastEdit = state.LastHLC.Time().UTC()
	}
	if term := site.Cell(crm.SiteLeaseHours); term == nil || term.Stamp.Rev <= state.Cursor {
		out.LeaseEnd = contact.Add(auth.LeaseTerm(int(site.Value(crm.SiteLeaseHours).Int())))
	}
	return out, nil
}
