package host

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	recordFormat = 1
	// retryDelay is the time between two attempts to open an organization that has failed.
	retryDelay = time.Minute
	// suspendFactor times the storage quota is where an organization is suspended. Replicas and incoming messages are not
	// subject to the quota, and must not fill the disk that all organizations share.
	suspendFactor = 2
)

// A record is the content of org.json.
type record struct {
	Format     int                 `json:"format"`
	State      api.OrgState        `json:"state"`
	Reason     string              `json:"reason,omitempty"`
	Setup      accounts.SetupLink  `json:"setup,omitzero"`
	Admin      string              `json:"admin,omitempty"`
	CreatedAt  time.Time           `json:"created_at"`
	Quota      api.OrgQuota        `json:"quota"`
	Usage      api.OrgUsage        `json:"usage"`
	Health     server.HostedHealth `json:"health,omitzero"`
	Move       api.OrgMove         `json:"move,omitzero"`
	OtherHosts bool                `json:"other_hosts,omitempty"` // another host may run it, with the same objects in the bucket
	WakeAt     time.Time           `json:"wake_at"`               // in the past while it is open, so that it is reopened after a crash
}

// A status is the state of an organization at one moment.
type status struct {
	org *org
	record
	running  *instance // nil while it is closed
	inUse    int       // requests in progress
	busy     bool      // it could not be closed when it was last measured
	lastUsed time.Time // zero if it has had no request since it was opened
	failure  error     // why it could not be opened, or has stopped
	retryAt  time.Time
	retired  bool // it was deleted or replaced, or the host is stopping
}

// An org is an organization. Unless a method says otherwise, its caller must hold transition.
type org struct {
	host      *Host
	name, dir string
	reads     *rate.Limiter // see limiterFor
	writes    *rate.Limiter
	refusals  *rate.Limiter
	forwarded *semaphore.Weighted // connections to the server that it has moved to

	removed     context.Context // ends when it is deleted or replaced
	markRemoved context.CancelFunc

	transition *semaphore.Weighted // held to open, close or change it

	mu    sync.Mutex // protects state; never held during I/O
	state status
}

func newOrg(h *Host, name, dir string) *org {
	o := &org{host: h, name: name, dir: dir,
		reads: rate.NewLimiter(rate.Inf, requestBurst), writes: rate.NewLimiter(rate.Inf, requestBurst), refusals: rate.NewLimiter(refusalsPerSecond, 1),
		forwarded: semaphore.NewWeighted(maxForwarded), transition: semaphore.NewWeighted(1)}
	o.state.org = o
	o.removed, o.markRemoved = context.WithCancel(context.Background())
	return o
}

// OrgOfDir returns the name of the hosted organization whose data directory is dir, or false if there is none.
func OrgOfDir(dir string) (name string, ok bool) {
	dir, err := filepath.Abs(dir)
	if err != nil || filepath.Base(dir) != "node" || datadir.Missing(filepath.Join(dir, "..", "org.json")) {
		return "", false
	}
	return filepath.Base(filepath.Dir(dir)), true
}

// These methods do not need transition.

func (o *org) nodeDir() string   { return filepath.Join(o.dir, "node") }
func (o *org) url() string       { return o.host.base.Scheme + "://" + o.name + "." + o.host.base.Host }
func (o *org) log() *slog.Logger { return o.host.env.Logger.With("org", o.name) }

func (o *org) status() status {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.state
}

func (o *org) update(change func(*status)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.state)
}

func (s status) toAPI() api.Org {
	out := api.Org{Name: s.org.name, URL: s.org.url(), State: s.State, Reason: s.Reason, Open: s.running != nil,
		CreatedAt: s.CreatedAt, Quota: s.Quota, Usage: s.Usage, Move: s.Move, Problems: s.problems()}
	if s.failure != nil && (s.State == api.OrgActive || s.State == "") {
		out.State, out.Reason = api.OrgFailed, s.failure.Error()
		if crm.CodeOf(s.failure) == crm.CodeRemoved {
			out.Reason = "its master at this host was removed from the cluster; run `tradepost org delete` at this host only"
		}
	}
	return out
}

var errUnavailable = &crm.Error{Code: crm.CodeUnavailable, Message: "this organization is temporarily unavailable; try again later, or contact your provider"}

// refusal returns why the organization serves no requests, or nil. Anonymous clients see the error.
func (s status) refusal(now time.Time) error {
	switch {
	case s.State == api.OrgSuspended:
		return &crm.Error{Code: api.CodeOrgSuspended, Message: "this organization is suspended; contact your provider"}
	case s.State == api.OrgMoved:
		destination := cmp.Or(s.Move.URL, "another server; ask your administrator for the new address")
		return &crm.Error{Code: api.CodeOrgMoved, Message: "this organization has moved to " + destination}
	case s.State == api.OrgMoving:
		return &crm.Error{Code: crm.CodeUnavailable, Message: "this organization is moving to another server; try again later"}
	case s.State != api.OrgActive || s.retired || s.retryAt.After(now):
		return errUnavailable
	}
	return nil
}

// use calls f with the running node, which it opens if needed. The caller must not hold transition.
func (o *org) use(ctx context.Context, f func(*instance)) error {
	in, err := o.enter()
	if in == nil && err == nil {
		if o.transition.Acquire(ctx, 1) != nil {
			return errUnavailable
		}
		if in, err = o.enter(); in == nil && err == nil {
			o.host.makeRoom()
			_ = o.open() // enter reports a failure
			in, err = o.enter()
		}
		o.transition.Release(1)
	}
	if in == nil {
		return cmp.Or[error](err, errUnavailable)
	}
	defer in.requests.Done()
	defer o.update(func(s *status) { s.inUse, s.lastUsed = s.inUse-1, o.host.env.Now() })
	f(in)
	return nil
}

// enter counts a request if the organization is open. It does not need transition.
func (o *org) enter() (*instance, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s, now := &o.state, o.host.env.Now()
	if err := s.refusal(now); err != nil || s.running == nil {
		return nil, err
	}
	if s.running.ctx.Err() != nil {
		return nil, errUnavailable
	}
	s.inUse, s.lastUsed = s.inUse+1, now
	s.running.requests.Add(1)
	return s.running, nil
}

// load reads org.json and routes the organization's nodes to it.
func (o *org) load() error {
	var r record
	path := filepath.Join(o.dir, "org.json")
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if r.Format > recordFormat {
		return &crm.Error{Code: crm.CodeFormat, Item: path, Message: "the file was written by a newer version of tradepost; upgrade this binary"}
	}
	if err != nil || r.Quota.Validate() != nil || !slices.Contains([]api.OrgState{api.OrgActive, api.OrgSuspended, api.OrgMoving, api.OrgMoved}, r.State) {
		const message = "the file is missing or corrupt; see \"Repair an organization\" in docs/operations/hosting.md"
		return &crm.Error{Code: crm.CodeCorrupt, Item: path, Message: message, Err: err}
	}
	if _, err := datadir.ReadIdentity(o.nodeDir()); crm.CodeOf(err) == crm.CodeFormat {
		return err // without a record, the organization is never opened, so none of its files change
	}
	o.setRecord(r)
	return o.addRoute()
}

func (o *org) addRoute() error {
	name, err := o.serverName()
	if err != nil {
		return err
	}
	return o.host.route(name, o)
}

func (o *org) serverName() (string, error) {
	ca, err := auth.LoadCACert(o.nodeDir())
	if err != nil {
		return "", err
	}
	return auth.ClusterServerName(auth.Pin(ca)), nil
}

func (o *org) setRecord(r record) {
	o.update(func(s *status) { s.record = r })
	perSecond := cmp.Or(rate.Limit(r.Quota.RequestsPerSecond), rate.Inf)
	o.reads.SetLimit(perSecond)
	o.writes.SetLimit(perSecond)
}

// save changes the record durably.
func (o *org) save(change func(*record)) error {
	r := o.status().record
	change(&r)
	r.Format = recordFormat
	b, err := json.MarshalIndent(r, "", "  ")
	if err == nil {
		err = atomicfile.Write(filepath.Join(o.dir, "org.json"), append(b, '\n'), 0o600)
	}
	if err == nil {
		o.setRecord(r)
	}
	return err
}

func (o *org) fail(err error) {
	o.log().Error("organization failed", "error", err)
	o.update(func(s *status) { s.failure, s.retryAt = err, o.host.env.Now().Add(retryDelay) })
}

// open starts the node unless it is running. It records and returns a failure.
func (o *org) open() (err error) {
	if o.status().running != nil {
		return nil
	}
	defer func() {
		if err != nil {
			o.fail(err)
		}
	}()
	began := time.Now()
	if err := cmp.Or(o.addRoute(), o.save(func(r *record) { r.WakeAt = o.host.env.Now() })); err != nil {
		return err
	}
	in, err := start(o, runAll)
	if err != nil {
		return err
	}
	o.measure(in)
	o.update(func(s *status) { s.running, s.failure, s.retryAt, s.lastUsed = in, nil, time.Time{}, time.Time{} })
	o.host.metrics.opens.Observe(time.Since(began).Seconds())
	return nil
}

func (o *org) measure(in *instance) {
	usage, err := in.node.Usage(in.ctx)
	current, healthErr := in.node.Health(in.ctx, o.status().Health)
	busy := in.node.Busy()
	o.update(func(s *status) {
		if healthErr == nil && in.ctx.Err() == nil {
			s.Health = current
		}
		if s.busy = busy; err == nil {
			s.Usage = usage
		}
	})
}

// closeIf stops the node if it is running and ok returns true. No request can start in between. wakeAt is when it must
// run again.
func (o *org) closeIf(ok func(status) bool, wakeAt time.Time) (closed bool, err error) {
	var in *instance
	o.update(func(s *status) {
		if ok(*s) {
			in, s.running = s.running, nil
		}
	})
	if in == nil {
		return false, nil
	}
	o.measure(in)
	if err = in.stop(); err == nil {
		err = o.save(func(r *record) { r.WakeAt = wakeAt })
	}
	if err != nil {
		o.fail(err)
	}
	return true, err
}

// close stops the node even if it is in use. It stays due, because it may have unfinished work.
func (o *org) close() error {
	_, err := o.closeIf(func(status) bool { return true }, o.host.env.Now())
	return err
}

// evict closes the node unless it is in use, and reports whether it did. The caller must not hold transition.
func (o *org) evict() (closed bool) {
	if !o.transition.TryAcquire(1) {
		return false
	}
	defer o.transition.Release(1)
	if in := o.status().running; in != nil && !in.node.Busy() {
		closed, _ = o.closeIf(func(s status) bool { return s.inUse == 0 }, o.host.env.Now().Add(retryDelay))
	}
	return closed
}

// shutDown closes the organization for good. The caller must not hold transition.
func (o *org) shutDown() {
	o.update(func(s *status) { s.retired = true })
	_ = o.transition.Acquire(context.Background(), 1)
	defer o.transition.Release(1)
	_ = o.close() // already logged
}

func (o *org) suspend(reason string) error {
	if err := o.save(func(r *record) { r.State, r.Reason = api.OrgSuspended, reason }); err != nil {
		return err
	}
	return o.close()
}

// tend opens the organization for due work, or closes it if it is idle, has failed or is far above its quota. Opening
// and closing record their own failures.
func (o *org) tend(ctx context.Context) {
	s, now := o.status(), o.host.env.Now()
	in := s.running
	if in == nil {
		if s.refusal(now) == nil && !s.WakeAt.After(now) {
			_ = o.open()
		}
		return
	}
	if o.measure(in); o.status().busy {
		in.lastBusy = now
	}
	idle := func(s status) bool {
		return s.inUse == 0 && now.Sub(s.lastUsed) >= o.host.settings.Host.IdleTimeout && now.Sub(in.lastBusy) >= config.MinIdleTimeout
	}
	switch s = o.status(); {
	case in.ctx.Err() != nil:
		_ = o.close()
	case s.farAboveQuota():
		o.log().Warn("suspending the organization, because it uses twice its storage quota")
		if err := o.suspend("it reached twice its storage quota; resume it after raising the quota"); err != nil {
			o.log().Error("failed to suspend the organization; will retry", "error", err)
		}
	case idle(s):
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if next, err := in.node.NextWork(ctx); err != nil {
			o.log().Warn("failed to find the next due work; keeping the organization open", "error", err)
			in.lastBusy = now
		} else if next.After(now.Add(config.MinIdleTimeout)) {
			_, _ = o.closeIf(idle, next)
		}
	}
}

func (r record) farAboveQuota() bool {
	return r.Quota.StorageMB > 0 && r.Usage.StorageBytes > suspendFactor*r.Quota.StorageBytes()
}
