package clustertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// An upgradeFixture is a mixed-version cluster under write load. It runs in a synctest bubble.
type upgradeFixture struct {
	*testing.T
	env       *scriptEnv
	acked     map[string]bool // records whose creation a branch has acknowledged
	mu        sync.Mutex      // protects acked
	editCount int
}

func newUpgradeFixture(t *testing.T, ctx context.Context, dir string) *upgradeFixture {
	u := &upgradeFixture{T: t, env: newScriptEnv(dir, 1), acked: map[string]bool{}}
	u.must(u.env.start(ctx, demo.Options{Cities: []string{"lisbon", "porto"}}, 40*time.Millisecond))
	u.must(u.env.runLines(ctx,
		`create hq account/acme name="Acme" territory=key-accounts`,
		"create hq contact/ana last_name=Reis account=acme points=0",
		"converge"))
	return u
}

func (u *upgradeFixture) must(err error) {
	u.Helper()
	if err == nil {
		err = u.env.nodeFailure()
	}
	if err != nil {
		u.env.close()
		u.Fatal(err)
	}
}

// underWriteLoad runs a writer at each branch until action returns. The test fails if a running branch
// refuses an edit.
func (u *upgradeFixture) underWriteLoad(ctx context.Context, action func() error) {
	u.Helper()
	ctx, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	for _, m := range u.env.cluster.Branches() {
		writers.Go(func() { u.runWriter(ctx, m) })
	}
	err := action()
	stop()
	writers.Wait()
	u.must(err)
}

func (u *upgradeFixture) runWriter(ctx context.Context, m *demo.Member) {
	for ctx.Err() == nil {
		time.Sleep(300 * time.Millisecond)
		api, err := m.API()
		if err != nil {
			continue // the branch is being restarted for the upgrade
		}
		u.mu.Lock()
		u.editCount++
		name := fmt.Sprintf("activity/%d", u.editCount)
		activity, contact := u.env.id(name), u.env.id("contact/ana")
		account := u.env.id("account/acme")
		u.mu.Unlock()
		_, err = api.Commit(ctx, crm.Request{Actor: "clerk in " + m.Site, Intent: "test.note", Ops: u.noteOps(ctx, m, activity, contact, account)})
		u.mu.Lock()
		if err == nil {
			u.acked[name] = true
		} else if m.Up() && ctx.Err() == nil {
			u.Errorf("%s refused an edit: %v", m.Name, err)
		}
		u.mu.Unlock()
	}
}

// noteOps returns ops that create a note and increment a counter, based on the branch's current state.
func (u *upgradeFixture) noteOps(ctx context.Context, m *demo.Member, activity, contact, account crm.RecordID) (ops []crm.Op) {
	api, err := m.API()
	if err != nil {
		return nil
	}
	_, err = api.Read(ctx, crm.Consistency{}, func(r *store.Reader) error {
		activityEntity, contactEntity := r.Schema().Entity("activity"), r.Schema().Entity("contact")
		set := func(name string, v crm.Value) crm.Input {
			return crm.Input{Field: activityEntity.Field(name).ID, Value: v}
		}
		rec, err := r.Record(contactEntity.ID, contact)
		if err != nil {
			return err
		}
		note := []crm.Input{
			set("kind", crm.ChoiceValue("note")),
			set("subject", crm.TextValue("written")),
			set("at", crm.InstantValue(time.Now())),
			set("account", crm.LinkValue(account)),
		}
		onePoint := []crm.Input{{Field: contactEntity.Field("points").ID, Value: crm.IntegerValue(1)}}
		ops = []crm.Op{
			{Kind: crm.OpCreate, Entity: activityEntity.ID, Record: activity, Cells: note},
			{Kind: crm.OpCounterAdd, Entity: contactEntity.ID, Record: contact, BaseVersion: r.Version(rec), Cells: onePoint},
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return ops
}

// converge waits until nothing is pending, then checks that the nodes are equal and contain all
// acknowledged edits.
func (u *upgradeFixture) converge(ctx context.Context) {
	u.Helper()
	u.must(u.env.runLines(ctx, "converge"))
	for _, m := range u.env.cluster.Members() {
		u.must(u.env.read(ctx, m.Name, func(r *store.Reader) error {
			e := r.Schema().Entity("contact")
			rec, err := r.Record(e.ID, u.env.id("contact/ana"))
			if err != nil {
				return err
			}
			if got := int(rec.Value(e.Field("points").ID).Int()); got != len(u.acked) {
				u.Errorf("%s counted %d edits, want %d", m.Name, got, len(u.acked))
			}
			for name := range u.acked {
				if rec, err := r.Record(r.Schema().Entity("activity").ID, u.env.id(name)); err != nil || rec == nil {
					u.Errorf("%s lacks %s: %v", m.Name, name, err)
				}
			}
			return nil
		}))
	}
}

// restart restarts a node with the given maximum protocol version, under write load.
func (u *upgradeFixture) restart(ctx context.Context, m *demo.Member, protocol uint16) {
	u.Helper()
	u.underWriteLoad(ctx, func() error {
		if err := m.Stop(); err != nil {
			return err
		}
		time.Sleep(time.Second)
		m.SetProtocol(protocol)
		if err := m.Start(); err != nil {
			return err
		}
		time.Sleep(5 * time.Second)
		return nil
	})
	u.converge(ctx)
}

// versions returns the cluster version that each master reports and the protocol version that each branch
// last negotiated.
func (u *upgradeFixture) versions(ctx context.Context) (masters, branches []uint16) {
	u.Helper()
	for _, m := range u.env.cluster.Members() {
		n, err := m.Node()
		u.must(err)
		var s api.Status
		s, err = n.Status(ctx)
		u.must(err)
		if s.MasterStatus != nil {
			masters = append(masters, s.ClusterVersion)
		} else {
			branches = append(branches, s.Protocol)
		}
	}
	return masters, branches
}

func (u *upgradeFixture) wantVersions(ctx context.Context, masters, branches []uint16) {
	u.Helper()
	if m, b := u.versions(ctx); !slices.Equal(m, masters) || !slices.Equal(b, branches) {
		u.Errorf("masters are at %d and branches use %d, want %d and %d", m, b, masters, branches)
	}
}

// The version that this binary supports, and a synthetic next one.
const currentVersion, nextVersion = syncproto.MaxVersion, syncproto.MaxVersion + 1

// A cluster is upgraded node by node under write load, including one rollback. No edit fails or is lost,
// and the nodes are equal after each step. The next version is used once every master supports it, even by
// sessions that started earlier.
func TestUpgrade_OneNodeAtATime(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: restarts every node of a cluster")
	}
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		u := newUpgradeFixture(t, ctx, dir)
		masters, branches := u.env.cluster.Masters(), u.env.cluster.Branches()
		old, upgraded := []uint16{currentVersion, currentVersion, currentVersion}, []uint16{nextVersion, nextVersion, nextVersion}
		u.restart(ctx, branches[0], nextVersion)
		u.restart(ctx, masters[1], nextVersion)
		u.restart(ctx, masters[2], nextVersion)
		u.wantVersions(ctx, old, []uint16{currentVersion, currentVersion})
		u.restart(ctx, masters[2], currentVersion) // rollback is allowed until the new version is activated
		u.restart(ctx, masters[2], nextVersion)
		u.wantVersions(ctx, old, []uint16{currentVersion, currentVersion})
		u.restart(ctx, masters[0], nextVersion)
		u.underWriteLoad(ctx, func() error { time.Sleep(time.Minute); return nil })
		u.converge(ctx)
		u.wantVersions(ctx, upgraded, []uint16{nextVersion, currentVersion})
		u.restart(ctx, branches[1], nextVersion)
		u.wantVersions(ctx, upgraded, []uint16{nextVersion, nextVersion})
		u.wantDowngradeRefused(ctx, masters[2])
		t.Logf("%d edits acknowledged", len(u.acked))
		u.must(u.env.close())
	})
}

// wantDowngradeRefused checks that the master refuses to start with the previous version.
func (u *upgradeFixture) wantDowngradeRefused(ctx context.Context, m *demo.Member) {
	u.Helper()
	u.must(m.Stop())
	m.SetProtocol(currentVersion)
	if err := m.Start(); crm.CodeOf(err) != syncproto.CodeVersion {
		u.Errorf("starting a downgraded master: got %v, want a version error", err)
	}
	m.SetProtocol(nextVersion)
	u.must(m.Start())
	u.converge(ctx)
}
