package fleet

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

// CodeEnrollmentRequested is the code of the alert about a branch that waits for approval.
const CodeEnrollmentRequested crm.Code = "enrollment_requested"

const (
	// enrollmentLifetime is how long a request waits for approval, and an approval for its node.
	enrollmentLifetime = 7 * 24 * time.Hour
	// enrollmentInterval is the minimum time between two recorded requests of a node.
	enrollmentInterval = time.Hour
)

// An enrollment is the value of [crm.NodeEnrollment].
type enrollment struct {
	Request  string       `json:"request"` // Renewal.Request
	Code     string       `json:"code"`
	Approved bool         `json:"approved,omitempty"`
	At       time.Time    `json:"at"` // of the approval, or else of the request
	Alert    crm.RecordID `json:"alert"`
}

// enrollmentOf returns the current enrollment of a node, or nil.
func enrollmentOf(node *crm.Record, now time.Time) (*enrollment, error) {
	text := node.Value(crm.NodeEnrollment).Str()
	if text == "" || node.Value(crm.NodeStatus).Str() == "removed" {
		return nil, nil
	}
	var e enrollment
	if err := json.Unmarshal([]byte(text), &e); err != nil || now.Sub(e.At).Abs() > enrollmentLifetime {
		return nil, err
	}
	return &e, nil
}

func pendingEnrollment(node *crm.Record, now time.Time) (*api.Enrollment, error) {
	e, err := enrollmentOf(node, now)
	if e == nil || e.Approved {
		return nil, err
	}
	return &api.Enrollment{Code: e.Code, RequestedAt: e.At}, nil
}

// An enrollingNode is the leader's record of a member of the cluster.
type enrollingNode struct {
	*crm.Record
	version    crm.Version
	enrollment *enrollment // nil if there is none
	closeAlert []crm.Op    // empty unless the enrollment's alert is open
}

func readEnrollingNode(ctx context.Context, a *app.App, number crm.NodeID) (n enrollingNode, err error) {
	_, err = a.TrustedNode(app.System).Read(ctx, crm.Consistency{Level: crm.Leader}, func(r *store.Reader) error {
		e := r.Schema().EntityByID(crm.EntityNode)
		id, found, err := r.Lookup(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(number)))
		if found {
			n.Record, err = r.Record(e.ID, id)
		}
		if err != nil {
			return err
		}
		if !found {
			return notMemberError(number)
		}
		if n.Value(crm.NodeStatus).Str() == "removed" {
			const message = "the node was removed from the cluster; " + crm.ReplaceNodeAdvice
			return &crm.Error{Code: crm.CodeRemoved, Item: fmt.Sprintf("node %d", number), Message: message}
		}
		n.version = r.Version(n.Record)
		if n.enrollment, err = enrollmentOf(n.Record, a.Now()); n.enrollment == nil {
			return err
		}
		alert, err := r.Record(crm.EntityReview, n.enrollment.Alert)
		if alert != nil && alert.Value(crm.ReviewStatus).Str() == "open" {
			op := opOn(alert, crm.OpPatch, crm.Input{Field: crm.ReviewStatus, Value: crm.ChoiceValue("resolved")})
			op.BaseVersion = r.Version(alert)
			n.closeAlert = []crm.Op{op}
		}
		return err
	})
	return n, err
}

// notMemberError is not node_removed, which makes a node delete its keys. Masters that were restored from a backup that
// predates the node may lack those keys.
func notMemberError(n crm.NodeID) error {
	const message = "the node is not a replica of this cluster; " + crm.ReplaceNodeAdvice
	return &crm.Error{Code: crm.CodeNotFound, Item: fmt.Sprintf("node %d", n), Message: message}
}

// replace returns the edit that stores e, unless the node's enrollment has changed since it was read.
func (n enrollingNode) replace(intent string, e enrollment) (crm.Request, error) {
	text, err := json.Marshal(e)
	op := opOn(n.Record, crm.OpPatch, crm.Input{Field: crm.NodeEnrollment, Value: crm.TextValue(string(text))})
	op.BaseVersion = n.version
	unchanged := crm.Guard{Kind: crm.GuardEquals, Entity: n.Entity, Record: n.ID, Field: crm.NodeEnrollment, Value: n.Value(crm.NodeEnrollment)}
	return crm.Request{Intent: intent, Ops: []crm.Op{op}, Guards: []crm.Guard{unchanged}}, err
}

// A Renewal is a request for a new certificate from a node that has proved that it has the key of its old one.
type Renewal struct {
	Node      auth.Identity
	ExpiresAt time.Time // of the old certificate
	Request   string    // identifies the old certificate and the computer that asks
}

// AuthorizeRenewal returns the time from which the lifetime of the new certificate counts. If the old one has expired,
// that is the time of an admin's approval, so repeating an approved request gains nothing. Without an approval, it
// records the request, alerts the admins and returns a code instead. The error has code node_removed or not_found unless
// the node is a current replica, and guard_failed if another computer has asked as that node within the last hour.
func AuthorizeRenewal(ctx context.Context, a *app.App, r Renewal) (from time.Time, code string, err error) {
	number := crm.NodeID(r.Node.Node)
	n, err := readEnrollingNode(ctx, a, number)
	if err != nil {
		return from, "", err
	}
	isReplica := r.Node.Role == auth.RoleReplica && n.Value(crm.NodeRole).Str() == string(auth.RoleReplica)
	switch e, now := n.enrollment, a.Now(); {
	case !isReplica || n.Value(crm.NodeSite).Str() != r.Node.Site:
		return from, "", notMemberError(number)
	case !now.After(r.ExpiresAt):
		return now, "", nil
	case e == nil:
	case e.Request == r.Request && e.Approved:
		return e.At, "", nil
	case e.Request == r.Request:
		return from, e.Code, nil
	case now.Sub(e.At).Abs() < enrollmentInterval:
		const message = "another computer has asked to reconnect as this node within the last hour; tell head office"
		return from, "", &crm.Error{Code: crm.CodeGuard, Message: message}
	}
	code, err = requestApproval(ctx, a, n, r)
	return from, code, err
}

func requestApproval(ctx context.Context, a *app.App, n enrollingNode, r Renewal) (code string, err error) {
	var random [2]uint32
	if err := binary.Read(a.Env().Rand, binary.BigEndian, &random); err != nil {
		return "", err
	}
	code = fmt.Sprintf("%04d-%04d", random[0]%10_000, random[1]%10_000)
	alert := a.AlertOp(CodeEnrollmentRequested, fmt.Sprintf("the branch %s asks to reconnect, because its certificate expired on %s; "+
		"call the branch, then approve the request on the Sync status page at head office", r.Node.Site, r.ExpiresAt.Format(time.DateOnly)))
	req, err := n.replace("node.enroll", enrollment{Request: r.Request, Code: code, At: a.Now().UTC(), Alert: alert.Record})
	if err != nil {
		return "", err
	}
	req.Ops = append(req.Ops, alert)
	if _, err := a.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req); err != nil {
		return "", err
	}
	return code, nil
}

// approveEnrollment lets the computer that shows the code replace the node's expired certificate. It runs on a master.
// Approving again changes nothing. The error has code not_found if the node has no request, invalid if the request has
// another code, and node_removed if the node is not a member.
func approveEnrollment(ctx context.Context, c *app.Call, in Input[api.NodeApproval]) error {
	n, err := readEnrollingNode(ctx, c.App, in.Node.Node)
	e, digits := n.enrollment, strings.NewReplacer("-", "", " ", "").Replace
	switch {
	case err != nil:
		return err
	case e == nil:
		return &crm.Error{Code: crm.CodeNotFound, Message: "the branch has not asked to reconnect; check its power and network"}
	case digits(in.Body.Code) != digits(e.Code):
		return app.Invalid("code", "the request has another code; approve it only if the branch shows the same code")
	case e.Approved:
		return nil
	}
	e.Approved, e.At = true, c.App.Now().UTC()
	req, err := n.replace("node.approve", *e)
	if err != nil {
		return err
	}
	req.Ops = append(req.Ops, n.closeAlert...)
	_, err = c.Commit(ctx, req)
	return err
}
