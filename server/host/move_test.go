package host

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/time/rate"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/s3"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/test/s3test"
)

// seed adds a user with a password and an account with history and an attachment. It returns a function that checks them.
func seed(t *testing.T, h *testHost, c *client.Client) (verify func(*client.Client)) {
	ctx := t.Context()
	accept(c.BaseURL, must(h.Invite(ctx, "acme", "")).Link)
	account := must(c.Records().Create(ctx, "account", api.Fields{"name": "Before"}, 0)).Item
	must(c.Records().Patch(ctx, "account", account.ID, account.ETag, api.Fields{"name": "After"}, 0))
	must(c.Files().Attach(ctx, "account", account.ID, client.FileInfo{ModifiedAt: time.Now(), Name: "a.txt", Size: 5}, strings.NewReader("terms")))
	return func(c *client.Client) {
		t.Helper()
		var file bytes.Buffer
		var status api.Status
		check(t, errors.Join(c.Files().Download(ctx, must(c.Files().List(ctx, "account", account.ID))[0].ID, &file), c.Diagnostics().Status(ctx, &status)))
		history := string(must(json.Marshal(must(c.Records().History(ctx, "account", account.ID)))))
		resp, _ := send("POST", c.BaseURL+"/api/v1/session", fmt.Sprintf(`{"email": "ana@example.com", "password": %q}`, password))
		findings := must(c.Diagnostics().Check(ctx))
		keptData := file.String() == "terms" && strings.Contains(history, "Before")
		if !keptData || resp.StatusCode != http.StatusCreated || !status.FieldEncryption || len(findings) > 0 {
			t.Errorf("file %q, history %s, sign-in %s, keys %t, findings %v", &file, history, resp.Status, status.FieldEncryption, findings)
		}
	}
}

func TestMove_OutAndBackUnderLoad(t *testing.T) {
	slow(t)
	t.Parallel()
	h, ctx, own, office := newHost(t), t.Context(), newSettings(t), newSettings(t)
	own.URL = "https://crm.example.com"
	hosted := h.add("acme")
	verify := seed(t, h, hosted)
	must(server.Join(ctx, office, branchToken(t, hosted), quiet))
	branch, _ := startNode(t, office)
	onPremises := &client.Client{BaseURL: "http://" + own.Listen.HTTP, Token: hosted.Token, HTTP: loopback}

	var mu sync.Mutex
	acknowledged := map[*client.Client][]string{}
	count := func(c *client.Client) int {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged[c])
	}
	underLoad := func(from, to *client.Client, move func()) {
		var stops []func()
		for _, c := range []*client.Client{branch, branch, from, from, to, to} {
			stops = append(stops, background(t, func(ctx context.Context) error {
				for pace := rate.NewLimiter(100, 1); pace.Wait(ctx) == nil; {
					if id, err := addAccount(t, c); err == nil {
						mu.Lock()
						acknowledged[c] = append(acknowledged[c], id)
						mu.Unlock()
					} else if c == branch {
						return err
					}
				}
				return nil
			}))
		}
		atSource, atTarget := count(from), count(to)
		await(t, "edits before the move", func() bool { return count(from) > atSource+200 })
		move()
		await(t, "edits after the move", func() bool { return count(to) > atTarget+200 })
		for _, stop := range stops {
			stop()
		}
		var b, m api.Status
		await(t, "equal digests", func() bool {
			check(t, errors.Join(branch.Diagnostics().Status(ctx, &b), to.Diagnostics().Status(ctx, &m)))
			return b.CommittedSeq == b.Seq && b.Verified == m.Revision && len(b.Diverged) == 0
		})
		for _, id := range slices.Concat(acknowledged[branch], acknowledged[from], acknowledged[to]) {
			check(t, getAccount(t, to, id))
		}
		if verify(to); b.Repaired > 0 {
			t.Error("the branch needed a repair")
		}
		t.Logf("found all acknowledged edits: %d of the branch, %d of the host, %d of the own master; "+
			"digests equal at revision %d",
			count(branch), count(hosted), count(onPremises), b.Verified)
	}
	var stop func()
	underLoad(hosted, onPremises, func() {
		must(transfer.Out(ctx, h.Client, "acme", own))
		_, stop = startNode(t, own)
	})
	wantCode(t, errOf(addAccount(t, hosted)), api.CodeOrgMoved)
	wantCode(t, errOf(h.Resume(ctx, "acme")), api.CodeOrgState)
	wantCode(t, errOf(transfer.Out(ctx, h.Client, "acme", newSettings(t))), api.CodeOrgState)
	wantCode(t, errOf(transfer.In(ctx, h.Client, "acme", own.Dir)), crm.CodeLocked)
	if resp, _ := send("GET", hosted.BaseURL+"/app/?a=b", ""); resp.Header.Get("Location") != "https://crm.example.com/app/?a=b" {
		t.Errorf("a browser gets %s %v", resp.Status, resp.Header)
	}
	h.stop()
	if r := must(branch.Records().Create(ctx, "account", api.Fields{"name": "Direct"}, client.Wait(30*time.Second))); r.Outcome == nil {
		t.Error("the branch still needs the host")
	}
	h.start()
	underLoad(onPremises, hosted, func() {
		stop()
		must(transfer.In(ctx, h.Client, "acme", own.Dir))
	})
	wantCode(t, errOf(server.Open(own, quiet)), crm.CodeInvalid)
}

func TestMove_ReplicaSyncsAndRenewsItsCertificateWithoutTheHost(t *testing.T) {
	slow(t)
	t.Parallel()
	h, ctx, own, office := newHost(t), t.Context(), newSettings(t), newSettings(t)
	must(server.Join(ctx, office, branchToken(t, h.add("acme")), quiet))
	must(transfer.Out(ctx, h.Client, "acme", own))
	_, stopMaster := startNode(t, own)
	n, stopBranch := runNode(t, office, quiet)
	await(t, "the replica to store the new address", func() bool {
		return must(n.Status(ctx)).Cursor > 0 && slices.Contains(n.Replica().Upstreams(), own.Listen.Sync)
	})
	must(h.Delete(ctx, "acme"))
	await(t, "the forwarding to end", func() bool {
		s := must(n.Status(ctx))
		return s.Connected && s.Master == own.Listen.Sync
	})
	stopBranch()
	stopMaster()
	h.stop()

	later := quiet
	later.Now = h.now
	h.skew.Add(int64(auth.NodeCertTTL * 3 / 4))
	master, _ := runNode(t, own, later)
	await(t, "the master to be ready", func() bool { return master.API().Ready() == nil })
	if err := clientOf("http://"+own.Listen.HTTP, own.Dir).Diagnostics().ConfirmClock(ctx, h.now()); err != nil {
		t.Fatal(err)
	}
	runNode(t, office, later)
	await(t, "a new certificate", func() bool {
		cert, err := auth.LoadNodeCert(office.Dir, must(auth.LoadCACert(office.Dir)))
		return err == nil && !cert.RenewalDue(h.now())
	})
}

func TestMoveIn_IgnoresTheOldAddressAndPreallocatedSpace(t *testing.T) {
	slow(t)
	t.Parallel()
	h, ctx, own := newHost(t), t.Context(), newSettings(t)
	hosted := h.add("acme")
	account := must(addAccount(t, hosted))
	branchToken(t, hosted)
	must(transfer.Out(ctx, h.Client, "acme", own))
	c, stop := startNode(t, own)
	const size = 2 << 20
	fileInfo := client.FileInfo{ModifiedAt: time.Now(), Name: "a.bin", Size: size}
	content := must(io.ReadAll(io.LimitReader(rand.Reader, size)))
	must(c.Files().Attach(ctx, "account", account, fileInfo, bytes.NewReader(content)))
	await(t, "the master to record its address", func() bool {
		_, nodes := send("GET", c.BaseURL+"/api/v1/node", "", "Authorization", "Bearer "+c.Token)
		return strings.Contains(nodes, own.Listen.Sync)
	})
	stop()
	must(transfer.In(ctx, h.Client, "acme", own.Dir))
	token := must(auth.ParseJoinString(must(hosted.Nodes().Add(ctx, api.NewNode{Site: "lisbon"})).Token))
	if want := []string{h.settings.Listen.Sync}; !slices.Equal(token.Endpoints, want) {
		t.Errorf("the join token has the addresses %v, want %v", token.Endpoints, want)
	}
	if got := h.advance(0, "acme").Usage.StorageBytes; got < size || got > 3*size {
		t.Errorf("the organization uses %d bytes with a file of %d", got, size)
	}
}

// lossy is a network that loses the requests with a path that contains step, or only their responses.
type lossy struct {
	step      string
	delivered bool
}

func (l lossy) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.Contains(r.URL.Path, l.step) {
		return loopback.Transport.RoundTrip(r)
	}
	if l.delivered {
		must(loopback.Transport.RoundTrip(r)).Body.Close()
	}
	return nil, io.ErrUnexpectedEOF
}

func TestMove_ResumesAfterEveryStep(t *testing.T) {
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	c := h.add("acme")
	verify := seed(t, h, c)
	for _, delivered := range []bool{false, true} {
		own := newSettings(t)
		losing := func(step string) *client.Client {
			return &client.Client{BaseURL: h.Client.BaseURL, Token: h.Client.Token, HTTP: &http.Client{Transport: lossy{step, delivered}}}
		}
		interrupted := func(_ api.Org, err error) {
			t.Helper()
			wantCode(t, err, crm.CodeUnavailable)
			wantCode(t, errOf(server.Open(own, quiet)), crm.CodeInvalid)
			h.stop()
			h.start()
		}
		interrupted(transfer.Out(ctx, losing("begin-move"), "acme", own))
		interrupted(transfer.Out(ctx, losing("commit-move"), "acme", own))
		if !delivered { // after a cancellation, the downloaded copy is outdated
			move := must(h.Resume(ctx, "acme")).Move
			wantCode(t, errOf(h.CommitMove(ctx, "acme", move)), api.CodeOrgState)
			id := must(addAccount(t, c))
			defer func() { check(t, getAccount(t, c, id)) }()
		}
		must(transfer.Out(ctx, h.Client, "acme", own))
		if wantCode(t, errOf(transfer.In(ctx, h.Client, "twin", own.Dir)), crm.CodeInvalid); !datadir.HasNode(own.Dir) {
			t.Fatal("a refused move left the node disabled")
		}
		interrupted(transfer.In(ctx, losing("/moves/"), "acme", own.Dir))
		must(transfer.In(ctx, h.Client, "acme", own.Dir))
		wantCode(t, errOf(transfer.In(ctx, h.Client, "acme", own.Dir)), crm.CodeInvalid)
	}
	verify(c)
}

func TestMoveIn_RefusesBadArchives(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for _, entry := range []tar.Header{
		{Name: "../../escaped"},
		{Name: h.settings.Path("tmp", "escaped")},
		{Name: "raft", Typeflag: tar.TypeSymlink, Linkname: "/"},
		{Name: "node.json"},
	} {
		var b bytes.Buffer
		compressed := gzip.NewWriter(&b)
		w := tar.NewWriter(compressed)
		check(t, errors.Join(w.WriteHeader(&entry), w.Close(), compressed.Close()))
		wantCode(t, errOf(h.MoveIn(t.Context(), "acme", "1", &b)), crm.CodeInvalid)
	}
	if left := must(filepath.Glob(h.settings.Path("*", "*"))); len(left) > 0 {
		t.Errorf("files remain: %v", left)
	}
}

func TestExport_CanBeRestored(t *testing.T) {
	slow(t)
	t.Parallel()
	h, ctx := newHost(t), t.Context()
	verify := seed(t, h, h.add("acme"))
	for range 2 { // active, then suspended
		s, archive := newSettings(t), must(h.Export(ctx, "acme"))
		check(t, errors.Join(transfer.Unpack(archive, s.Dir), transfer.Enable(s.Dir), archive.Close()))
		if !datadir.Missing(s.Path(config.FileName)) {
			t.Error("the copy has the host's settings")
		}
		must(recovery.Restore(ctx, s, s.Path(recovery.SnapshotFile), quiet))
		c, _ := startNode(t, s)
		verify(c)
		must(h.Suspend(ctx, "acme"))
	}
}

func TestBucket_MoveAndDelete(t *testing.T) {
	t.Parallel()
	ctx, s3Server, own := t.Context(), s3test.New(t), newSettings(t)
	h := newHost(t, func(s *config.Settings) {
		s.Files.Bucket, s.Files.CredentialsFile = s3Server.URL("orgs"), s3Server.CredentialsFile
	})
	bucket := must(s3.Open(s3Server.URL("orgs"), s3Server.CredentialsFile, s3test.Loopback))
	hasFiles := func(name string) bool { return len(must(bucket.List(ctx, name+"/"))) > 0 }
	hosted, other := h.add("acme"), h.add("globex")
	verify := seed(t, h, hosted)
	info := client.FileInfo{ModifiedAt: time.Now(), Name: "b.txt", Size: 5}
	must(other.Files().Attach(ctx, "account", must(addAccount(t, other)), info, strings.NewReader("other")))

	must(transfer.Out(ctx, h.Client, "acme", own))
	if files := must(filepath.Glob(own.Path(datadir.BlobsDir, "??", "*"))); len(files) != 1 {
		t.Errorf("the move brought the files %v, want only its own", files)
	}
	must(h.Delete(ctx, "acme"))
	if hasFiles("acme") || !hasFiles("globex") {
		t.Errorf("after the deletion, the bucket has %v", must(bucket.List(ctx, "")))
	}
	onPremises, stop := startNode(t, own)
	verify(onPremises)
	stop()
	must(transfer.In(ctx, h.Client, "acme", own.Dir))
	if verify(hosted); !hasFiles("acme") {
		t.Error("the files did not move to the host's bucket")
	}
}
