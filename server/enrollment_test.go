package server_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// redateCert stops n, and gives it a certificate that was issued the given number of months from now.
func redateCert(t *testing.T, hq, n *servertest.Node, months int) {
	t.Helper()
	n.Stop()
	at := time.Now().AddDate(0, months, 0)
	der, err := hq.Master().CA().Reissue(n.Cert().Cert, at, at)
	must(t, err)
	cert, err := auth.NewNodeCert(der, n.Cert().Key)
	must(t, err)
	must(t, auth.WriteNodeCert(n.Settings.Dir, cert))
}

func awaitFreshCert(t *testing.T, n *servertest.Node) {
	t.Helper()
	servertest.Eventually(t, func() error {
		saved, err := auth.LoadNodeCert(n.Settings.Dir, n.CA())
		if err == nil && (saved.RenewalDue(n.Env.Now()) || n.Cert().RenewalDue(n.Env.Now())) {
			err = fmt.Errorf("the certificate of %s expires at %s", saved.Identity, saved.ExpiresAt())
		}
		return err
	})
}

// awaitEnrollmentCode returns the code that both the branch and head office show.
func awaitEnrollmentCode(t *testing.T, hq, branch *servertest.Node) (code string) {
	t.Helper()
	servertest.Eventually(t, func() error {
		status, err := branch.Status(t.Context())
		nodes, listErr := hq.Client.Nodes().List(t.Context())
		for _, p := range status.Problems {
			code = p.Params["code"]
			if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Enrollment != nil && n.Enrollment.Code == code }) {
				return nil
			}
		}
		return errors.Join(err, listErr, fmt.Errorf("no common code; the branch shows %+v", status.Problems))
	})
	return code
}

func approveEnrollment(t *testing.T, hq, branch *servertest.Node) {
	t.Helper()
	must(t, hq.Client.Nodes().Approve(t.Context(), branch.Identity().Node, api.NodeApproval{Code: awaitEnrollmentCode(t, hq, branch)}))
	awaitFreshCert(t, branch)
}

func TestEnrollment_After18MonthsLosesNoEdit(t *testing.T) {
	for name, mastersRun := range map[string]bool{"BranchOff": true, "CompanyOff": false} {
		t.Run(name, func(t *testing.T) {
			servertest.InVirtualTime(t, func(t *testing.T) { testEnrollmentAfter18Months(t, mastersRun) })
		})
	}
}

func testEnrollmentAfter18Months(t *testing.T, mastersRun bool) {
	const quarter = 92 * 24 * time.Hour
	ctx, clock := t.Context(), new(servertest.Clock)
	hq, branch := newPair(t, servertest.WithClock(clock), withIdleQueue)
	account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
	deleted := branch.Create(t, "contact", api.Fields{"last_name": "Deleted", "account": account})
	disputed := branch.Create(t, "contact", api.Fields{"last_name": "Disputed", "account": account})
	branch.Sync(t, hq)
	servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
	servertest.PassTime(time.Minute) // the branch gets a lease, and reports its cursor
	firstRoot, firstGossipKey := hq.Keys().Ring().Roots()[0].ID, hq.GossipKeys().Ring().Roots()[0].ID

	branch.Disconnect(t)
	for i := range 20 {
		branch.Create(t, "account", api.Fields{"name": fmt.Sprint("Offline ", i), "description": "offline"})
	}
	contact := branch.Create(t, "contact", api.Fields{"last_name": "New", "account": account, "national_id": "A-1"})
	branch.Patch(t, "contact", deleted, api.Fields{"first_name": "Ines"})
	branch.Patch(t, "contact", disputed, api.Fields{"national_id": "B-branch"})
	file := attachRandom(t, branch, "account", account, 50_000)
	invoice := branch.Create(t, "invoice", api.Fields{"account": account, "invoice_date": "2000-01-01", "currency": "EUR"})
	branch.Create(t, "invoice_line", api.Fields{"invoice": invoice, "quantity": 2, "unit_price": "5.00 EUR", "description": "Rope"})
	branch.Patch(t, "invoice", invoice, api.Fields{"status": "issued"})
	issued, _, err := branch.Client.Records().Get(ctx, "invoice", invoice, client.ReadOptions{})
	must(t, err)
	t.Logf("%d unsent edits", branch.Replica().Status().Outbox.Entries)
	branch.Stop()

	servertest.PassTime(time.Second)
	hq.Patch(t, "contact", disputed, api.Fields{"national_id": "B-hq"})
	_, err = hq.Client.Records().Delete(ctx, "contact", deleted, "", 0)
	must(t, err)
	runQuarter := func() {
		clock.Advance(quarter)
		servertest.PassTime(3 * time.Minute)
	}
	if mastersRun {
		_, err = hq.Client.Keys().Rotate(ctx, 0)
		must(t, err)
		for range 6 {
			runQuarter()
		}
		servertest.PassTime(45 * time.Minute) // the leader trims hourly
		if hq.Record(t, "contact", deleted) != nil || !hq.GossipKeys().Ring().Root(firstGossipKey).Dropped() {
			t.Fatal("the masters still have the tombstone or the first gossip key")
		}
	} else {
		hq.Stop()
		clock.Advance(6 * quarter)
		hq.Restart(t)
		hq.ConfirmClock(t)
	}

	branch = servertest.Start(t, branch.Settings, servertest.WithEnv(branch.Env))
	code := awaitEnrollmentCode(t, hq, branch)
	resp, err := http.Get(branch.Client.BaseURL + "/signin")
	must(t, err)
	page, err := io.ReadAll(resp.Body)
	if must(t, errors.Join(err, resp.Body.Close())); !bytes.Contains(page, []byte(code)) {
		t.Errorf("the sign-in page lacks the code %s", code)
	}
	must(t, branch.Blobs().Collect(ctx))
	hq.WantCount(t, "account", `description == "offline"`, 0)
	approveEnrollment(t, hq, branch)
	branch.Sync(t, hq)

	hq.WantCount(t, "account", `description == "offline"`, 20)
	hq.WantCount(t, "invoice", fmt.Sprintf(`status == "issued" && total == "10.00 EUR" && number == %q`, issued.Text("number")), 1)
	servertest.Eventually(t, func() error { return file.download(t, hq) })
	awaitNationalID(t, hq, contact, "A-1")
	awaitNationalID(t, branch, contact, "A-1")
	branch.Create(t, "account", api.Fields{"name": "Back at work"})
	branch.Sync(t, hq)
	if status, err := branch.Status(ctx); err != nil || len(status.Problems) > 0 {
		t.Errorf("the branch still shows %+v, %v", status.Problems, err)
	}

	runQuarter() // nobody looks at the review queue
	runQuarter()
	reviews, err := hq.Client.Reviews().Page(ctx, client.ReviewQuery{})
	must(t, err)
	about := func(record string) api.ReviewItem {
		i := slices.IndexFunc(reviews.Items, func(item api.ReviewItem) bool { return item.Record == record })
		if i < 0 {
			t.Fatalf("no review item about %s in %+v", record, reviews.Items)
		}
		return reviews.Items[i]
	}
	if ops, err := json.Marshal(about(deleted).Ops); !bytes.Contains(ops, []byte("Ines")) {
		t.Errorf("the edit of the deleted record is %s, %v", ops, err)
	}
	_, err = hq.Client.Reviews().Resolve(ctx, about(disputed).ID, "use_other", 0)
	must(t, err)
	servertest.PassTime(3 * time.Minute)
	runQuarter()
	if dropped := hq.Keys().Ring().Root(firstRoot).Dropped(); dropped != mastersRun {
		t.Errorf("the first field key is dropped: %v, want %v", dropped, mastersRun)
	}
	awaitNationalID(t, hq, disputed, "B-branch")
	awaitNationalID(t, hq, contact, "A-1")
}

// reachingOnly lets a node connect to nothing but upstream.
func reachingOnly(upstream *servertest.Node) servertest.Option {
	return func(s *config.Settings, env *config.Env) {
		allowed, dial := upstream.Settings.Listen.Sync, servertest.Env().Dial
		s.Masters = []string{allowed}
		env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != allowed {
				return nil, errors.New("no route")
			}
			return dial(ctx, addr)
		}
	}
}

func TestEnrollment_ThroughAChainOfRelays(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		upper := hq.AddRelay(t)
		lower := hq.AddBranch(t, "porto", "iberia", func(s *config.Settings, _ *config.Env) { s.Relay = true })
		upper.Sync(t, hq)
		branch.Sync(t, hq)
		lower.Restart(t, reachingOnly(upper))
		for _, months := range []int{-10, 30} { // due, and issued under a wrong clock
			redateCert(t, hq, branch, months)
			branch.Restart(t, reachingOnly(lower))
			awaitFreshCert(t, branch)
		}
		for _, n := range []*servertest.Node{upper, lower, branch} {
			redateCert(t, hq, n, -18)
			n.Restart(t)
		}
		branch.Create(t, "account", api.Fields{"name": "Relayed"})
		for _, n := range []*servertest.Node{branch, lower, upper} {
			approveEnrollment(t, hq, n)
		}
		for _, n := range []*servertest.Node{upper, lower, branch} {
			n.Sync(t, hq)
		}
		hq.WantCount(t, "account", `name == "Relayed"`, 1)
	})
}

func TestEnrollment_RemovedNodeCannotBlockARelay(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, stolen := newPair(t)
		relay := hq.AddRelay(t)
		stolen.Stop()
		must(t, hq.Master().RemoveNode(t.Context(), "admin", stolen.Identity().Node))
		relay.Sync(t, hq)
		for range 8 {
			cfg := auth.RenewalTLS(stolen.Cert(), hq.CA(), auth.ALPNRenewTunnel)
			c, err := peer.Dial(t.Context(), hq.Env.Dial, relay.Settings.Listen.Sync, cfg)
			must(t, err)
			defer c.Close()
		}
		servertest.PassTime(time.Second)
		renewer := &nodecert.Renewer{Cert: relay.Cert(), CA: hq.CA(), Dir: t.TempDir(), Env: hq.Env, Latest: time.Now,
			Upstreams: func() (string, []string) { return hq.Settings.Listen.Sync, nil }}
		must(t, renewer.Renew(t.Context()))
	})
}

// Offering a renewal turns off the check of dates, so the handshake must fail at a port that does not serve it.
func TestEnrollment_OfferOpensNoOtherProtocol(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		relay := hq.AddRelay(t)
		for addr, protocol := range map[string]string{hq.Settings.Listen.Raft: auth.ALPNRaft, relay.Settings.Listen.Sync: auth.ALPNSync} {
			cfg := auth.RenewalTLS(branch.Cert(), hq.CA(), protocol, "http/1.1", auth.ALPNRenew)
			cfg.VerifyConnection = nil
			c, err := peer.Dial(t.Context(), hq.Env.Dial, addr, cfg)
			if err == nil {
				_, err = c.Read(make([]byte, 1))
				c.Close()
			}
			if err == nil || !strings.Contains(err.Error(), "remote error: tls") {
				t.Errorf("%s: got %v, want a failed handshake", protocol, err)
			}
		}
	})
}

func TestEnrollment_ExpiredMastersAndANewLeader(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m := servertest.NewTrio(t)
		_, err := m.Nodes[0].Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
		must(t, err)
		branch := m.Nodes[0].AddBranch(t, "lisbon", "iberia")
		for _, n := range append(m.Nodes[:], branch) {
			redateCert(t, m.Nodes[0], n, -18)
		}
		for i, n := range m.Nodes {
			m.Nodes[i] = servertest.Start(t, n.Settings, servertest.WithEnv(n.Env))
			awaitFreshCert(t, m.Nodes[i])
		}
		branch.Restart(t)
		code, leader := awaitEnrollmentCode(t, m.Nodes[0], branch), m.Leader()
		branch.Stop()
		follower := m.Nodes[(leader+1)%3]
		must(t, follower.Client.Nodes().Approve(t.Context(), branch.Identity().Node, api.NodeApproval{Code: code}))
		m.Kill(leader)
		branch.Restart(t)
		branch.Sync(t, follower)
	})
}

func TestRenew_MasterFollowsItsClock(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		clock := new(servertest.Clock)
		hq := servertest.NewMaster(t, servertest.WithClock(clock))
		redateCert(t, hq, hq, 120)
		hq.Restart(t)
		awaitFreshCert(t, hq)
		clock.Advance(12 * auth.NodeCertTTL)
		awaitFreshCert(t, hq)
	})
}

type recordedConn struct {
	net.Conn
	sent *bytes.Buffer
}

func (c recordedConn) Write(b []byte) (int, error) { return io.MultiWriter(c.sent, c.Conn).Write(b) }

func TestEnrollment_Refusals(t *testing.T) { servertest.InVirtualTime(t, testEnrollmentRefusals) }

func testEnrollmentRefusals(t *testing.T) {
	ctx, clock := t.Context(), new(servertest.Clock)
	hq, branch := newPair(t, servertest.WithClock(clock))
	node, addr, nodes := branch.Identity().Node, hq.Settings.Listen.Sync, hq.Client.Nodes()
	redateCert(t, hq, branch, -18)
	expired, err := auth.LoadNodeCert(branch.Settings.Dir, hq.CA())
	must(t, err)
	computerWith := func(cert *x509.Certificate, key *ecdsa.PrivateKey) *nodecert.Renewer {
		return &nodecert.Renewer{Cert: &auth.NodeCert{Identity: expired.Identity, Cert: cert, Key: key}, CA: hq.CA(),
			Dir: t.TempDir(), Env: hq.Env, Latest: clock.Now, Upstreams: func() (string, []string) { return addr, nil }}
	}

	// Neither another key nor another cluster's certificate makes a request.
	servertest.WantCode(t, computerWith(expired.Cert, hq.Cert().Key).Renew(ctx), crm.CodeUnavailable)
	otherCA, err := auth.NewCA(expired.Identity.Cluster, clock.Now(), hq.Env.Rand)
	must(t, err)
	csr, err := auth.NewCSR(expired.Key)
	must(t, err)
	der, err := otherCA.Sign(csr, expired.Identity, expired.Cert.NotBefore, time.Hour)
	must(t, err)
	foreign, err := x509.ParseCertificate(der)
	must(t, err)
	servertest.WantCode(t, computerWith(foreign, expired.Key).Renew(ctx), crm.CodeUnavailable)
	servertest.WantCode(t, nodes.Approve(ctx, node, api.NodeApproval{Code: ""}), crm.CodeNotFound)

	// The certificate opens no other protocol, even if the client also offers a renewal.
	for _, protocol := range []string{auth.ALPNSync, auth.ALPNLink, auth.ALPNKeys, auth.ALPNBlob, auth.ALPNCall, auth.ALPNJoin} {
		cfg := auth.ClientTLS(expired, hq.CA(), clock.Now, nil, protocol)
		c, err := peer.Dial(ctx, hq.Env.Dial, addr, cfg)
		must(t, err)
		if _, err := c.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "expired certificate") {
			t.Errorf("%s: got %v, want an expired certificate", protocol, err)
		}
		c.Close()
		cfg.NextProtos = append(cfg.NextProtos, auth.ALPNRenew)
		c, err = peer.Dial(ctx, hq.Env.Dial, addr, cfg)
		if must(t, err); c.ConnectionState().NegotiatedProtocol != auth.ALPNRenew {
			t.Errorf("negotiated %s", protocol)
		}
		c.Close()
	}

	// Repeated requests, and those from copies of the disk, raise one alert.
	var sent bytes.Buffer
	genuine := computerWith(expired.Cert, expired.Key)
	genuine.Env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := hq.Env.Dial(ctx, addr)
		sent.Reset()
		return recordedConn{c, &sent}, err
	}
	for range 5 {
		servertest.WantCode(t, genuine.Renew(ctx), crm.CodeGuard)
		servertest.WantCode(t, computerWith(expired.Cert, expired.Key).Renew(ctx), crm.CodeGuard)
	}
	hq.AwaitRecords(t, "review", 0)
	hq.WantCount(t, "review", `code == "enrollment_requested"`, 1)
	code := genuine.Problem().Params["code"]
	_, manager := hq.AddUser(t, "manager", "hq")
	servertest.WantCode(t, manager.Nodes().Approve(ctx, node, api.NodeApproval{Code: code}), crm.CodeForbidden)
	servertest.WantCode(t, nodes.Approve(ctx, node, api.NodeApproval{Code: "1"}), crm.CodeInvalid)
	must(t, nodes.Approve(ctx, node, api.NodeApproval{Code: code}))
	hq.WantCount(t, "review", `code == "enrollment_requested" && status == "open"`, 0)
	list, err := hq.Client.Nodes().List(ctx)
	must(t, err)
	hq.WantAuditEvent(t, "node.approve", list[1].ID)

	// The approval gives one lifetime to one computer.
	servertest.WantCode(t, computerWith(expired.Cert, expired.Key).Renew(ctx), crm.CodeGuard)
	retry, late := computerWith(expired.Cert, expired.Key), computerWith(expired.Cert, expired.Key)
	must(t, errors.Join(os.CopyFS(retry.Dir, os.DirFS(genuine.Dir)), os.CopyFS(late.Dir, os.DirFS(genuine.Dir))))
	must(t, genuine.Renew(ctx))
	clock.Advance(24 * time.Hour)
	if must(t, retry.Renew(ctx)); !retry.Cert.ExpiresAt().Equal(genuine.Cert.ExpiresAt()) {
		t.Errorf("a repeated request extended the certificate to %s", retry.Cert.ExpiresAt())
	}
	clock.Advance(7 * 24 * time.Hour)
	replay, err := hq.Env.Dial(ctx, addr)
	must(t, err)
	_, err = sent.WriteTo(replay)
	must(t, err)
	_, _ = io.Copy(io.Discard, replay) // until the master disconnects
	replay.Close()
	servertest.WantCode(t, nodes.Approve(ctx, node, api.NodeApproval{Code: code}), crm.CodeNotFound)
	servertest.WantCode(t, late.Renew(ctx), crm.CodeGuard)

	// A replaced node gets nothing, even with an approval.
	must(t, nodes.Approve(ctx, node, api.NodeApproval{Code: late.Problem().Params["code"]}))
	must(t, hq.Master().RemoveNode(ctx, "admin", node))
	hq.Join(t, "lisbon", auth.RoleReplica)
	servertest.WantCode(t, late.Renew(ctx), crm.CodeRemoved)
	servertest.WantCode(t, nodes.Approve(ctx, node, api.NodeApproval{Code: code}), crm.CodeRemoved)
}
