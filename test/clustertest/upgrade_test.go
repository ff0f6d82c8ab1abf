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

// An upgrade is a cluster whose nodes are of several versions while clerks write
// at each of them. It runs in a bubble.
type upgrade struct {
	*testing.T
	w     *world
	acked map[string]bool // records whose creation a branch has acknowledged
	mu    sync.Mutex      // protects acked
	made  int
}

func newUpgrade(t *testing.T, ctx context.Context, dir string) *upgrade {
	u := &upgrade{T: t, w: newWorld(dir, 1), acked: map[string]bool{}}
	u.must(u.w.start(ctx, demo.Options{Cities: []string{"lisbon", "porto"}}, 40*time.Millisecond))
	u.must(u.w.play(ctx, `create hq account/acme name="Acme" territory=key-accounts`, "create hq contact/ana last_name=Reis account=acme points=0", "settle"))
	return u
}

func (u *upgrade) must(err error) {
	u.Helper()
	if err == nil {
		err = u.w.broken()
	}
	if err != nil {
		u.w.close()
		u.Fatal(err)
	}
}

// write has a clerk at each branch edit until act returns. An edit that a branch
// which is up does not take fails the test.
func (u *upgrade) write(ctx context.Context, act func() error) {
	u.Helper()
	ctx, stop := context.WithCancel(ctx)
	var clerks sync.WaitGroup
	for _, m := range u.w.c.Branches() {
		clerks.Go(func() { u.clerk(ctx, m) })
	}
	err := act()
	stop()
	clerks.Wait()
	u.must(err)
}

func (u *upgrade) clerk(ctx context.Context, m *demo.Member) {
	for ctx.Err() == nil {
		time.Sleep(300 * time.Millisecond)
		api, err := m.API()
		if err != nil {
			continue // it is being upgraded
		}
		u.mu.Lock()
		u.made++
		name := fmt.Sprintf("activity/%d", u.made)
		activity, contact := u.w.id(name), u.w.id("contact/ana")
		account := u.w.id("account/acme")
		u.mu.Unlock()
		_, err = api.Commit(ctx, crm.Request{Actor: "clerk in " + m.Site, Intent: "test.note", Ops: u.note(ctx, m, activity, contact, account)})
		u.mu.Lock()
		if err == nil {
			u.acked[name] = true
		} else if m.Up() && ctx.Err() == nil {
			u.Errorf("%s did not take an edit: %v", m.Name, err)
		}
		u.mu.Unlock()
	}
}

// note makes a record and counts it, with what the branch shows as seen.
func (u *upgrade) note(ctx context.Context, m *demo.Member, activity, contact, account crm.RecordID) (ops []crm.Op) {
	api, err := m.API()
	if err != nil {
		return nil
	}
	_, err = api.Read(ctx, crm.Demand{}, func(r *store.Reader) error {
		made, counted := r.Schema().Entity("activity"), r.Schema().Entity("contact")
		set := func(name string, v crm.Value) crm.Input { return crm.Input{Field: made.Field(name).ID, Value: v} }
		rec, err := r.Record(counted.ID, contact)
		if err != nil {
			return err
		}
		ops = []crm.Op{
			{Kind: crm.OpCreate, Entity: made.ID, Record: activity, Cells: []crm.Input{set("kind", crm.ChoiceValue("note")), set("subject", crm.TextValue("written")),
				set("at", crm.InstantValue(time.Now())), set("account", crm.LinkValue(account))}},
			{Kind: crm.OpCounterAdd, Entity: counted.ID, Record: contact, Seen: r.Token(rec), Cells: []crm.Input{{Field: counted.Field("points").ID, Value: crm.IntegerValue(1)}}},
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return ops
}

// converge waits until nothing is pending, and compares the nodes with each other
// and with what was acknowledged.
func (u *upgrade) converge(ctx context.Context) {
	u.Helper()
	u.must(u.w.play(ctx, "settle"))
	for _, m := range u.w.c.Members() {
		u.must(u.w.read(ctx, m.Name, func(r *store.Reader) error {
			e := r.Schema().Entity("contact")
			rec, err := r.Record(e.ID, u.w.id("contact/ana"))
			if err != nil {
				return err
			}
			if got := int(rec.Value(e.Field("points").ID).Int()); got != len(u.acked) {
				u.Errorf("%s counts %d edits, and %d were acknowledged", m.Name, got, len(u.acked))
			}
			for name := range u.acked {
				if rec, err := r.Record(r.Schema().Entity("activity").ID, u.w.id(name)); err != nil || rec == nil {
					u.Errorf("%s lacks %s: %v", m.Name, name, err)
				}
			}
			return nil
		}))
	}
}

// restart stops a node and starts it as a program that supports up to a version, while clerks write.
func (u *upgrade) restart(ctx context.Context, m *demo.Member, protocol uint16) {
	u.Helper()
	u.write(ctx, func() error {
		if err := m.Stop(); err != nil {
			return err
		}
		time.Sleep(time.Second)
		m.Install(protocol)
		if err := m.Start(); err != nil {
			return err
		}
		time.Sleep(5 * time.Second)
		return nil
	})
	u.converge(ctx)
}

// levels returns what each master says is activated, and what each branch spoke
// last.
func (u *upgrade) levels(ctx context.Context) (masters, branches []uint16) {
	u.Helper()
	for _, m := range u.w.c.Members() {
		n, err := m.Node()
		u.must(err)
		var s api.Status
		s, err = n.Status(ctx)
		u.must(err)
		if s.MasterStatus != nil {
			masters = append(masters, s.Level)
		} else {
			branches = append(branches, s.Protocol)
		}
	}
	return masters, branches
}

func (u *upgrade) want(ctx context.Context, masters, branches []uint16) {
	u.Helper()
	if m, b := u.levels(ctx); !slices.Equal(m, masters) || !slices.Equal(b, branches) {
		u.Errorf("masters are at %d and branches speak %d, want %d and %d", m, b, masters, branches)
	}
}

// The version that this program supports, and a synthetic next one.
const current, next = syncproto.MaxVersion, syncproto.MaxVersion + 1

// A cluster is upgraded to the next version node by node, back and forth, while
// clerks write: no edit fails or is lost, the nodes are equal after each step, and
// the next version is used once every master knows it, also by sessions that began
// before.
func TestUpgrade_OneNodeAtATime(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: restarts every node of a cluster")
	}
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		u := newUpgrade(t, ctx, dir)
		masters, branches := u.w.c.Masters(), u.w.c.Branches()
		old, upgraded := []uint16{current, current, current}, []uint16{next, next, next}
		u.restart(ctx, branches[0], next)
		u.restart(ctx, masters[1], next)
		u.restart(ctx, masters[2], next)
		u.want(ctx, old, []uint16{current, current})
		u.restart(ctx, masters[2], current) // back, as nothing was activated
		u.restart(ctx, masters[2], next)
		u.want(ctx, old, []uint16{current, current})
		u.restart(ctx, masters[0], next)
		u.write(ctx, func() error { time.Sleep(time.Minute); return nil })
		u.converge(ctx)
		u.want(ctx, upgraded, []uint16{next, current})
		u.restart(ctx, branches[1], next)
		u.want(ctx, upgraded, []uint16{next, next})
		u.refuses(ctx, masters[2])
		t.Logf("%d edits acknowledged", len(u.acked))
		u.must(u.w.close())
	})
}

// refuses demands that the master does not start as a program from before.
func (u *upgrade) refuses(ctx context.Context, m *demo.Member) {
	u.Helper()
	u.must(m.Stop())
	m.Install(current)
	if err := m.Start(); crm.CodeOf(err) != syncproto.CodeVersion {
		u.Errorf("a master that lacks the active version starts after the upgrade: %v", err)
	}
	m.Install(next)
	u.must(m.Start())
	u.converge(ctx)
}
