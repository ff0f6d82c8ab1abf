package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

// A Hosted is a master that a host opens on demand. Its methods are safe for concurrent use while the node runs.
type Hosted struct{ *Node }

// HTTP returns the handler of the web app and the API.
func (h Hosted) HTTP() *httpapi.Server { return h.http }

// read reads on behalf of the host, without a user's permissions.
func (h Hosted) read(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error) {
	return h.app.TrustedNode(app.System).Read(ctx, c, fn)
}

// Masters returns the number of masters in the cluster, or 0 if this one has not yet been added.
func (h Hosted) Masters() int {
	peers, _ := h.master.ListPeers(context.Background()) // fails only during shutdown
	return len(peers)
}

// AwaitReady returns when the node can serve and has applied its whole log. The error is that of ctx or the read.
func (h Hosted) AwaitReady(ctx context.Context) error {
	for h.master.Ready() != nil || h.id.Bootstrap && h.keys.Ring().Empty() {
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), h.master.Ready())
		case <-time.After(2 * time.Millisecond):
		}
	}
	_, err := h.read(ctx, crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
	return err
}

// Usage measures what the organization uses.
func (h Hosted) Usage(ctx context.Context) (api.OrgUsage, error) {
	s := h.master.Status()
	size, sizeErr := h.storage.UsedBytes()
	u := api.OrgUsage{StorageBytes: size, Jobs: h.jobsInProgress(), Masters: h.Masters(), BackupAt: s.BackupAt, BackedUp: s.Backup >= s.Revision}
	_, err := h.read(ctx, app.Local, func(rd *store.Reader) (err error) {
		u.Users, err = app.CountUsers(rd)
		return err
	})
	return u, cmp.Or(sizeErr, err)
}

// A HostedHealth is what a host keeps of an organization's health, so that it can alert while that is closed.
type HostedHealth struct {
	Problems       []crm.Code              `json:"problems,omitempty"`        // of the master
	BackupFailedAt time.Time               `json:"backup_failed_at,omitzero"` // zero unless the last attempt failed
	BackupEvery    api.Duration            `json:"backup_every,omitzero"`     // 0 without scheduled backups
	Branches       map[string]BranchHealth `json:"branches,omitempty"`        // by site
}

// A BranchHealth is the last known state of an organization's branch.
type BranchHealth struct {
	LastSeen   time.Time  `json:"last_seen,omitzero"`
	CertExpiry time.Time  `json:"cert_expiry,omitzero"`
	Problems   []crm.Code `json:"problems,omitempty"`
}

// Health returns the organization's current health. previous is the last result, which a node that has just opened
// needs in order to remember a failed backup.
func (h Hosted) Health(ctx context.Context, previous HostedHealth) (HostedHealth, error) {
	out := HostedHealth{Problems: h.health.own().Codes(), Branches: map[string]BranchHealth{}}
	if h.backups != nil {
		out.BackupEvery = api.Duration(h.settings.Backup.Every)
		if s := h.master.Status(); h.backups.Failing() {
			out.BackupFailedAt = cmp.Or(previous.BackupFailedAt, h.env.Now())
		} else if s.BackupAt.Before(previous.BackupFailedAt) && s.Backup < s.Revision {
			out.BackupFailedAt = previous.BackupFailedAt
		}
	}
	fleet, err := readFleet(ctx, h.master)
	for id, p := range h.health.peers(fleet, h.master.Liveness()) {
		if node, _ := fleet.Node(id); !node.Master {
			out.Branches[node.Site] = BranchHealth{p.LastSeen, h.nodeReports.Health(id).CertificateExpiresAt, health.OfPeer(p).Codes()}
		}
	}
	return out, err
}

func (h Hosted) jobsInProgress() int {
	n := h.queue.Running()
	for _, j := range h.jobs.List() {
		if j.State.Unfinished() {
			n++
		}
	}
	return n
}

// Busy reports whether the node has other masters, connected replicas or jobs in progress.
func (h Hosted) Busy() bool {
	return h.Masters() != 1 || h.master.Status().Sessions > 0 || h.jobsInProgress() > 0
}

// Intervals at which an idle node looks for work that has no due time in the job queue.
const (
	pollingInterval     = 10 * time.Minute // for polledRecords, paused jobs and failed backups
	maintenanceInterval = 24 * time.Hour   // for retention, models, key rotation and certificate renewal
)

// polledRecords holds, by entity, a filter for the records that cause work as time passes.
var polledRecords = map[crm.EntityID]string{
	crm.EntityMailbox:         "",
	catalog.ReportSchedule:    "",
	catalog.Campaign:          `status == "scheduled"`,
	catalog.NotificationState: "email_notifications != null",
}

// NextWork returns when an idle node must run again. That is at most a day ahead, and may be in the past.
func (h Hosted) NextWork(ctx context.Context) (time.Time, error) {
	now := h.env.Now()
	times, nextPoll := []time.Time{now.Add(maintenanceInterval)}, now.Add(pollingInterval)
	_, err := h.read(ctx, app.Local, func(rd *store.Reader) error {
		for entity, filter := range polledRecords {
			if r, err := firstRecord(rd, entity, filter); err != nil {
				return err
			} else if r != nil {
				times = append(times, nextPoll)
			}
		}
		// A job that has been due for long without starting is paused, or its webhook is disabled.
		recently := now.Add(-config.MinIdleTimeout)
		paused, err := queue.Find(rd, queue.Filter{State: api.QueuedWaiting, Until: recently, Limit: 1})
		if len(paused.Records) > 0 {
			times = append(times, nextPoll)
		}
		upcoming, findErr := queue.Find(rd, queue.Filter{State: api.QueuedWaiting, Since: recently, Limit: 1})
		for _, job := range upcoming.Records {
			times = append(times, job.Value(crm.JobTime).Time())
		}
		return cmp.Or(err, findErr)
	})
	if s := h.master.Status(); h.backups != nil && (s.Backup < s.Revision || h.backups.LacksFiles() || h.backups.LacksKeys()) {
		schedule, err := h.backups.Schedule(ctx)
		if err != nil || schedule.Failure != nil {
			schedule.Next = nextPoll
		}
		times = append(times, schedule.Next)
	}
	return slices.MinFunc(times, time.Time.Compare), err
}

// firstRecord returns a record that matches the filter, or nil.
func firstRecord(rd *store.Reader, entity crm.EntityID, filter string) (*crm.Record, error) {
	if n, err := rd.Count(entity); n == 0 {
		return nil, err
	}
	e := rd.Schema().EntityByID(entity)
	where, err := query.Parse(rd.Schema(), e, filter)
	if err != nil {
		return nil, err
	}
	page, err := rd.List(query.List{Entity: e, Where: where, Limit: 1})
	if len(page.Records) == 0 {
		return nil, err
	}
	return page.Records[0], err
}

// Setup returns what creates the first admin.
func (h Hosted) Setup() *accounts.Setup { return h.accounts.Setup }

// Invite returns a new invitation for a user. The error has code not_found if no user has the email address.
func (h Hosted) Invite(ctx context.Context, email string) (api.Invitation, error) {
	var user *crm.Record
	_, err := h.read(ctx, app.Local, func(rd *store.Reader) (err error) {
		user, err = firstRecord(rd, catalog.User, "email == "+query.Literal(crm.TextValue(email)))
		return err
	})
	if user == nil {
		const message = "the organization has no such user; give an admin's email address with --admin"
		return api.Invitation{}, cmp.Or[error](err, &crm.Error{Code: crm.CodeNotFound, Item: email, Message: message})
	}
	call := &app.Call{App: h.app, Caller: app.Caller{Actor: "admin", Channel: app.System}, Consistency: app.Local}
	var in accounts.Input[api.InviteRequest]
	in.ID = user.ID
	return h.accounts.Invite(ctx, call, in)
}

// MasterJoinToken returns a token with which one master can join within ten minutes.
func (h Hosted) MasterJoinToken(ctx context.Context) (string, error) {
	t, err := h.master.CreateToken(ctx, "admin", h.id.Site, auth.RoleMaster, 10*time.Minute)
	if err != nil {
		return "", err
	}
	return t.Encode()
}

// IsVoter reports whether a master that has joined votes, and has the data and the keys.
func (h Hosted) IsVoter(ctx context.Context) bool {
	members, _ := h.master.Members(ctx) // none until it has data
	return !h.keys.Ring().Empty() && slices.ContainsFunc(members, func(m master.Member) bool { return m.Node == h.id.Node && m.Raft == "voter" })
}

// SaveSnapshot writes a verified snapshot to a new file.
func (h Hosted) SaveSnapshot(ctx context.Context, path string) error {
	_, err := SaveBackup(ctx, path, func(w io.Writer) error { return h.WriteSnapshot(ctx, w) })
	return err
}
