package server

import (
	"context"
	"crypto/x509"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// Tests that run nodes are in package server_test, because servertest imports this package. This file gives them the
// private parts that they need.

const (
	KeyFetchInterval     = keyFetchInterval
	MissingCheckInterval = missingCheckInterval
)

var EachRecord = eachRecord

func (n *Node) Cert() *auth.NodeCert        { return n.cert }
func (n *Node) CA() *x509.Certificate       { return n.ca }
func (n *Node) GossipKeys() *keyring.Keeper { return n.gossipKeys.keys }
func (n *Node) Reports() *reports.Service   { return n.reports }

func (n *Node) ReadFleet(ctx context.Context) (fleet discovery.Fleet, err error) {
	return readFleet(ctx, n.backend())
}

func (n *Node) DrainWaitReason() string { return n.commands.drainWaitReason() }

func (n *Node) Quiesce(ctx context.Context) error { return n.commands.quiesce(ctx) }

func (n *Node) BlobConfig() blobsync.Config { return blobNode{n}.config() }

func (n *Node) FetchKeys(ctx context.Context, upstream string) error {
	return n.keySync.fetch(ctx, upstream)
}

func (n *Node) ApplyErasures(ctx context.Context) error { return n.keySync.applyErasures(ctx) }

func (n *Node) RenewCert(ctx context.Context) error { return n.renewer.Renew(ctx) }

func (n *Node) UpstreamAddr() string { return n.upstreamAddr() }

func (n *Node) Members(ctx context.Context) ([]appfleet.Member, error) { return n.members(ctx) }

func (n *Node) OfferedCopies() map[crm.NodeID][]lostdata.Copy { return n.offers.copies() }

func (n *Node) SendOffer(ctx context.Context, copies []lostdata.Copy) error {
	return offerSender{n}.send(ctx, n.replica.Status().Timeline, copies)
}

func (n *Node) TrafficDays() []api.TrafficDay { return n.syncMonitor.TrafficDays() }

func (n *Node) SyncStatus() (status api.SyncStatus) { return n.syncMonitor.Status() }

func (n *Node) TrafficTotal() (received, sent int64) { return n.traffic.Total() }

func (n *Node) SavedAsOf() time.Time {
	return monitor.SavedAsOf(n.settings.Dir, n.log())
}

func (n *Node) NewBackupScheduler(s backup.Settings) (*backup.Scheduler, error) {
	return backup.NewScheduler(n.backupConfig(s, backup.NewMetrics(prometheus.NewRegistry())))
}

func (n *Node) ExchangeReports(ctx context.Context, addr string) error {
	return n.fleetSync.exchange(ctx, addr, replyAges)
}

// ForgeReport makes n forward a report as if a downstream node had sent it.
func (n *Node) ForgeReport(about crm.NodeID, r api.NodeReport) {
	now := n.env.Now()
	n.nodeReports.Merge([]monitor.Report{{Node: about, AtMillis: now.UnixMilli(), Health: r}}, about, n.id.Node, true, now)
}

// ReportTimes returns when the cached health reports were made.
func (n *Node) ReportTimes() (times []time.Time) {
	for _, r := range n.nodeReports.List(time.Now(), false) {
		times = append(times, r.ReportedAt)
	}
	return times
}

func (n *Node) HasLease() bool           { return n.lease.refresh().hasLease }
func (n *Node) SignedLease() string      { return n.lease.signedText }
func (n *Node) LeaseTerm() time.Duration { return n.lease.status().term }
func (n *Node) LastAccessCheck() any     { return n.lease.suspension.Load() }

func (n *Node) LeaseState() (state auth.LeaseState, remaining time.Duration) {
	s := n.lease.refresh()
	return s.LeaseState, s.remaining
}

func (n *Node) HasSavedSuspension() bool {
	s, err := loadSuspension(n.replica)
	return s != nil || err != nil
}

func (n *Node) AgeLease(d time.Duration) {
	n.lease.refresh()
	n.lease.mu.Lock()
	n.lease.timer.Age += d
	n.lease.mu.Unlock()
	n.lease.refresh()
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
