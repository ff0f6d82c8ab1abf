package server_test

import (
	"bytes"
	"crypto/hpke"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/secondcopy"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A copyDrill is a master, and an offline branch with a second disk.
type copyDrill struct {
	*testing.T
	hq, branch    *servertest.Node
	disk, account string
}

func withSecondCopy(dir string) servertest.Option {
	return func(s *config.Settings, _ *config.Env) { s.Backup.Target = dir }
}

func newCopyDrill(t *testing.T, hq *servertest.Node) *copyDrill {
	d := &copyDrill{T: t, hq: hq, disk: t.TempDir()}
	_, err := hq.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)
	must(t, err)
	d.branch = hq.AddBranch(t, "lisbon", "iberia", withSecondCopy(d.disk))
	d.account = d.branch.Create(t, "account", api.Fields{"name": "Acme"})
	d.branch.Sync(t, hq)
	d.branch.Disconnect(t)
	return d
}

func runCopyDrill(t *testing.T, test func(*copyDrill)) {
	servertest.InVirtualTime(t, func(t *testing.T) { test(newCopyDrill(t, servertest.NewMaster(t))) })
}

// addContact saves a contact at the branch, and lets a second pass.
func (d *copyDrill) addContact(name string) string {
	defer servertest.PassTime(time.Second)
	return d.branch.Create(d, "contact", api.Fields{"last_name": name, "account": d.account})
}

func (d *copyDrill) attach(content []byte) string {
	defer servertest.PassTime(time.Second)
	info := client.FileInfo{Name: "scan.bin", Size: int64(len(content)), ModifiedAt: time.Now()}
	upload, err := d.branch.Client.Files().Attach(d.Context(), "account", d.account, info, bytes.NewReader(content))
	must(d, err)
	return upload.ID
}

func (d *copyDrill) clone(dir string) string {
	to := d.TempDir()
	must(d, os.CopyFS(to, os.DirFS(dir)))
	return to
}

func (d *copyDrill) glob(disk, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(disk, "*", pattern))
	must(d, err)
	return paths
}

func (d *copyDrill) tryImport(disk string, until time.Time) (api.CopyImport, error) {
	folders, err := client.FindCopies(os.DirFS(disk))
	must(d, err)
	return d.hq.Client.Backups().Import(d.Context(), os.DirFS(disk), folders[0], until)
}

func (d *copyDrill) wantImport(disk string, edits int) api.CopyImport {
	d.Helper()
	r, err := d.tryImport(d.clone(disk), time.Time{})
	if err != nil || r.Edits != edits {
		d.Fatalf("got %+v, %v, want %d new edits", r, err, edits)
	}
	return r
}

func (d *copyDrill) await(state api.CopyState, problem crm.Code) {
	d.Helper()
	servertest.Eventually(d, func() error {
		s, err := d.branch.Status(d.Context())
		if s.SecondCopy != state || !slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == problem }) {
			return fmt.Errorf("got %s, %+v, %v, want %s and %s", s.SecondCopy, s.Problems, err, state, problem)
		}
		return nil
	})
}

// frames returns the path and the frames of a disk's log of edits.
func (d *copyDrill) frames(disk string) (path string, frames [][]byte) {
	path = d.glob(disk, "1-edits-*.tpc")[0]
	b, err := os.ReadFile(path)
	for must(d, err); len(b) > 0; {
		n := 8 + binary.BigEndian.Uint32(b)
		frames, b = append(frames, b[:n]), b[n:]
	}
	return path, frames
}

func TestSecondCopy_CourierTripsApplyOnce(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.branch.Patch(d, "account", d.account, api.Fields{"name": "Earlier at the branch"})
		conflicting := d.branch.Replica().Status().Seq
		d.addContact("Quintanilha")
		first := d.clone(d.disk)
		d.hq.Patch(d, "account", d.account, api.Fields{"name": "Later at head office"})
		if r := d.wantImport(first, 2); r.NeedReview != 1 || r.AuditEntries == 0 || r.Damaged != 0 {
			d.Errorf("first trip: got %+v", r)
		}
		d.hq.WantColumn(d, "account", "", "name", "Later at head office")

		content := bytes.Repeat([]byte("confidential"), 100_000)
		file := d.attach(content)
		servertest.WantNoLeaks(d, d.disk, "Quintanilha", "confidential")
		incomplete := d.clone(d.disk)
		must(d, os.Truncate(d.glob(incomplete, "2-files/*")[0], 1<<20+5000))
		if r := d.wantImport(incomplete, 2); r.Files != 0 || r.Damaged != 1 || r.MissingFiles != 1 ||
			r.Missing[0] != (api.MissingFile{Name: "scan.bin", Entity: "account", Record: d.account}) {
			d.Errorf("truncated file: got %+v", r)
		}
		var got bytes.Buffer
		r := d.wantImport(d.disk, 0)
		if must(d, d.hq.Client.Files().Download(d.Context(), file, &got)); r.Files != 1 || !bytes.Equal(got.Bytes(), content) {
			d.Errorf("second trip: got %+v and %d bytes", r, got.Len())
		}
		for _, disk := range []string{first, d.disk} {
			if r := d.wantImport(disk, 0); r.Files+r.MissingFiles != 0 || r.AuditEntries != 0 {
				d.Errorf("repeated import: got %+v", r)
			}
		}

		d.addContact("Sent by the node")
		d.branch.Reconnect(d)
		d.branch.Sync(d, d.hq)
		if o, err := d.branch.Replica().Await(d.Context(), conflicting); o.Kind != crm.Merged {
			d.Errorf("the branch got the outcome %+v, %v, want merged", o, err)
		}
		d.branch.Create(d, "invoice", api.Fields{"account": d.account, "invoice_date": "2026-01-01"})
		d.branch.Sync(d, d.hq)
		d.hq.WantColumn(d, "invoice", "", "number", "INV-LISBON-000001") // a rolled-back disk would start a new series
		servertest.PassTime(15 * time.Second)
		d.wantImport(d.disk, 0)
		d.hq.WantCount(d, "contact", "", 2)
		if left := d.glob(d.disk, "2-files/*"); len(left) > 0 {
			d.Errorf("the copy keeps imported files: %v", left)
		}
	})
}

func TestSecondCopy_RemovedNodeAtAFollower(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		trio := servertest.NewTrio(t)
		d := newCopyDrill(t, trio.Nodes[(trio.Leader()+1)%3])
		d.addContact("Before")
		d.attach([]byte("contract"))
		must(t, d.hq.Master().RemoveNode(t.Context(), "admin", d.branch.Identity().Node))
		servertest.PassTime(time.Second)
		d.addContact("After")
		d.branch.Stop()
		removed := d.branch
		d.branch = d.hq.Join(t, "lisbon", auth.RoleReplica, withSecondCopy(d.disk))
		d.await(api.CopyCurrent, secondcopy.CodeOther)
		d.branch.Stop()

		preview := d.wantImport(d.disk, 3)
		d.hq.WantCount(t, "contact", "", 0)
		r, err := d.tryImport(d.disk, preview.RemovedAt)
		if !preview.Preview || r.Edits != 3 || r.LaterEdits != 1 || r.Files != 1 || r.NeedReview != 0 {
			t.Fatalf("got %+v, and then %+v, %v", preview, r, err)
		}
		d.hq.WantColumn(t, "contact", "", "last_name", "Before")
		servertest.PassTime(time.Second)
		d.hq.WantCount(t, "review", `code == "second_copy_imported"`, 1)

		// A node that knows of its removal still writes a copy.
		d.disk = t.TempDir()
		d.branch = servertest.Start(t, removed.Settings, withSecondCopy(d.disk))
		servertest.PassTime(5 * time.Second)
		servertest.WantCode(t, d.branch.Backend().Ready(), crm.CodeRemoved)
		_, err = d.tryImport(d.disk, time.Now())
		must(t, err)
		d.hq.WantCount(t, "contact", "", 2)
	})
}

func TestSecondCopy_OfARemovedSiteWaitsForItsTerritories(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.branch.Create(d, "account", api.Fields{"name": "Unsent"})
		servertest.PassTime(time.Second)
		d.branch.Stop()
		must(d, d.hq.Master().RemoveNode(d.Context(), "admin", d.branch.Identity().Node))
		wantAdvice := func() {
			_, err := d.tryImport(d.disk, time.Now())
			wantRefusal(d.T, err, crm.CodeNotFound, "tradepost site add lisbon --territories iberia")
		}
		addAgain := func(territories ...string) {
			_, err := d.hq.Client.Sites().Remove(d.Context(), "lisbon", 0)
			must(d, err)
			wantAdvice()
			_, err = d.hq.Client.Sites().Add(d.Context(), api.NewSite{Name: "lisbon", Territories: territories}, 0)
			must(d, err)
		}
		addAgain()
		wantAdvice()
		_, err := d.hq.Client.Territories().Add(d.Context(), "andes", "Andes", 0)
		must(d, err)
		addAgain("andes")
		wantAdvice()
		addAgain("andes", "iberia") // with another default territory
		wantAdvice()
		addAgain("iberia")
		if r, err := d.tryImport(d.disk, time.Now()); err != nil || r.NeedReview != 0 {
			d.Fatalf("got %+v, %v", r, err)
		}
		d.hq.WantCount(d, "account", `name == "Unsent" && territory == "iberia"`, 1)
	})
}

func TestSecondCopy_AfterRestoreAndExpiry(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		snapshot := d.hq.SaveSnapshot(d)
		d.addContact("Synced after the backup")
		d.branch.Reconnect(d)
		d.branch.Sync(d, d.hq)
		d.branch.Disconnect(d)
		d.branch.Restart(d) // rewrites the copy
		d.addContact("Unsynced")
		d.branch.Stop()
		d.hq.Stop()
		_, err := recovery.Restore(d.Context(), d.hq.Settings, snapshot, servertest.Env())
		must(d, err)
		clock := servertest.NewClock(time.Now())
		d.hq.Restart(d, servertest.WithClock(clock))
		clock.Advance(2 * auth.NodeCertTTL)
		_, err = d.tryImport(d.disk, time.Time{})
		must(d, err)
		d.hq.WantCount(d, "contact", "", 2)
	})
}

// The records of held edits do not exist, but a purge must not take them for records that have left the branch.
func TestSecondCopy_KeepsHeldEdits(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, action := range []string{"apply", "dismiss"} {
		t.Run(action, func(t *testing.T) {
			runCopyDrill(t, func(d *copyDrill) { testKeepsHeldEdits(d, action) })
		})
	}
}

func testKeepsHeldEdits(d *copyDrill, action string) {
	ctx := d.Context()
	purge := func() {
		moved := d.hq.Create(d, "account", api.Fields{"name": "Moved", "territory": "iberia"})
		d.branch.Sync(d, d.hq)
		d.hq.Patch(d, "account", moved, api.Fields{"territory": "andes"})
		d.branch.Sync(d, d.hq)
		servertest.PassTime(70 * time.Second) // the branch compacts once a minute
	}
	resolveWork := func(action string) {
		page, err := d.hq.Client.Reviews().Page(ctx, client.ReviewQuery{})
		must(d, err)
		i := slices.IndexFunc(page.Items, func(item api.ReviewItem) bool { return item.Work != nil })
		if i < 0 {
			d.Fatalf("no work is held: %+v", page.Items)
		}
		_, err = d.hq.Client.Reviews().Resolve(ctx, page.Items[i].ID, action, 0)
		must(d, err)
	}
	_, err := d.hq.Client.Territories().Add(ctx, "andes", "Andes", 0)
	must(d, err)
	d.branch.Reconnect(d)
	user := d.hq.Create(d, "user", api.Fields{"name": "Ivo", "email": "ivo@example.com", "roles": []string{"sales"}, "site": "lisbon"})
	d.branch.Sync(d, d.hq)
	ivo := d.branch.ClientOf(d, user)
	d.branch.Sync(d, d.hq)
	d.branch.Disconnect(d)
	account, err := ivo.Records().Create(ctx, "account", api.Fields{"name": "Bilge"}, 0)
	must(d, err)
	_, err = ivo.Records().Create(ctx, "contact", api.Fields{"last_name": "Reis", "account": account.Item.ID}, 0)
	must(d, err)
	d.hq.Patch(d, "user", user, api.Fields{"active": false})
	snapshot := d.hq.SaveSnapshot(d)

	d.branch.Reconnect(d)
	purge()
	resolveWork(action)
	purge()
	d.branch.Stop()
	d.hq.Stop()
	_, err = recovery.Restore(ctx, d.hq.Settings, snapshot, servertest.Env())
	must(d, err)
	d.hq.Restart(d)
	_, err = d.tryImport(d.disk, time.Time{})
	must(d, err)
	resolveWork("apply")
	d.hq.WantCount(d, "account", `name == "Bilge"`, 1)
	d.hq.WantColumn(d, "contact", "", "last_name", "Reis")
}

// A later backup has made the branch drop its first edit, and the admin restores the older one.
func TestSecondCopy_DoesNotReachTheRestoredBackup(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		ctx, older := d.Context(), d.hq.SaveSnapshot(d)
		d.addContact("Dropped")
		d.branch.Reconnect(d)
		d.branch.Sync(d, d.hq)
		later, err := recovery.VerifySnapshot(ctx, d.hq.SaveSnapshot(d))
		must(d, err)
		must(d, d.hq.Master().AnnounceBackup(ctx, later))
		d.branch.Restart(d) // the handshake trims the journal
		d.branch.Sync(d, d.hq)
		d.branch.Disconnect(d)
		d.branch.Restart(d) // rewrites the copy
		d.addContact("Unsynced")
		node := d.branch.Identity().Node
		d.branch.Stop()
		d.hq.Stop()
		_, err = recovery.Restore(ctx, d.hq.Settings, older, servertest.Env())
		must(d, err)
		d.hq.Restart(d)

		_, err = d.tryImport(d.disk, time.Time{})
		servertest.WantCode(d, err, crm.CodeGuard) // the node could still offer the dropped record
		must(d, d.hq.Master().RemoveNode(ctx, "admin", node))
		if r, err := d.tryImport(d.disk, time.Time{}); err != nil || !r.Preview || !r.Gap {
			d.Fatalf("got %+v, %v, want a preview with a gap", r, err)
		}
		for range 2 {
			_, err = d.tryImport(d.disk, time.Now())
			must(d, err)
			d.hq.WantColumn(d, "contact", "", "last_name", "Unsynced")
		}
	})
}

func TestSecondCopy_RefusesBadCopies(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		for _, name := range []string{"A", "B", "C"} {
			d.addContact(name)
		}
		altered := func(change func(frames [][]byte, last int)) string {
			disk := d.clone(d.disk)
			path, frames := d.frames(disk)
			change(frames, len(frames)-1)
			must(d, os.WriteFile(path, slices.Concat(frames...), 0o600))
			return disk
		}
		for code, change := range map[crm.Code]func([][]byte, int){
			crm.CodeGuard: func(f [][]byte, last int) { f[last-1] = nil },
			crm.CodeForbidden: func(f [][]byte, last int) {
				f[last][50] ^= 1 // in the signature
				binary.BigEndian.PutUint32(f[last][4:], crc32.Checksum(f[last][8:], crc32.MakeTable(crc32.Castagnoli)))
			},
		} {
			_, err := d.tryImport(altered(change), time.Time{})
			servertest.WantCode(d, err, code)
		}
		hidden := d.clone(d.disk) // a preview would not show edits among the attachments
		must(d, os.Rename(d.glob(hidden, "1-edits-*.tpc")[0], filepath.Join(d.glob(hidden, "2-files")[0], "a.tpc")))
		_, err := d.tryImport(hidden, time.Time{})
		servertest.WantCode(d, err, crm.CodeForbidden)
		_, sales := d.hq.AddUser(d, "sales", "hq")
		for _, c := range []*client.Client{sales, servertest.InitMaster(d).Client} {
			_, err := c.Backups().Import(d.Context(), os.DirFS(d.glob(d.disk, "")[0]), ".", time.Time{})
			servertest.WantCode(d, err, crm.CodeForbidden)
		}
		d.hq.WantCount(d, "contact", "", 0)
		if r := d.wantImport(altered(func(f [][]byte, last int) { f[last] = f[last][:40] }), 2); r.Damaged != 1 {
			d.Errorf("truncated copy: got %+v", r)
		}
		d.wantImport(d.disk, 1)
	})
}

func TestSecondCopy_CatchesUpOnAnyDisk(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.addContact("A")
		stale := d.clone(d.disk)
		path, frames := d.frames(stale)
		must(d, os.Truncate(path, int64(len(slices.Concat(frames...))-9))) // unplugged during a write
		for i, disk := range []string{d.TempDir(), stale} {
			must(d, os.RemoveAll(d.disk))
			d.await(api.CopyFailed, secondcopy.CodeFailed)
			d.addContact("Without a disk")
			must(d, os.Rename(disk, d.disk))
			d.await(api.CopyCurrent, secondcopy.CodeSameDisk)
			if r, files := d.wantImport(d.disk, 2-i), d.glob(d.disk, "*.t??"); r.Damaged != 0 || len(files) != 2 {
				d.Errorf("got %+v and %v, want two intact logs", r, files)
			}
		}
		d.branch.Reconnect(d)
		must(d, os.RemoveAll(d.disk))
		servertest.Eventually(d, func() error {
			var nodes api.Items[api.Node]
			err := d.hq.Client.Do(d.Context(), "GET", "/api/v1/nodes", nil, &nodes)
			for _, n := range nodes.Items {
				if n.Health.Has(secondcopy.CodeFailed) {
					return nil
				}
			}
			return fmt.Errorf("head office does not see the problem: %v", err)
		})
	})
}

func TestSecondCopy_FollowsNoLinkOutOfTheDisk(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.addContact("A")
		d.branch.Stop()
		victim := filepath.Join(d.TempDir(), "notes.txt")
		must(d, os.WriteFile(victim, []byte("kept"), 0o600))
		folder := d.glob(d.disk, "")[0]
		for _, link := range [][2]string{{"1-edits-00000001.tmp", victim}, {"2-files", filepath.Dir(victim)}} {
			must(d, errors.Join(os.RemoveAll(folder), os.Mkdir(folder, 0o700), os.Symlink(link[1], filepath.Join(folder, link[0]))))
			d.branch.Restart(d)
			servertest.PassTime(time.Second)
			d.branch.Stop()
			if got, err := os.ReadFile(victim); string(got) != "kept" {
				d.Errorf("through %s, the file became %.20q, %v", link[0], got, err)
			}
		}
	})
}

func TestSecondCopy_RepairsDamagedFiles(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		for i := range 3 {
			d.attach(make([]byte, 1<<20+5000+i))
		}
		d.branch.Stop()
		paths := d.glob(d.disk, "2-files/*")
		read := func(i int) []byte { b, err := os.ReadFile(paths[i]); must(d, err); return b }
		changed, cut, intact := read(0), read(1), read(2)
		changed[len(changed)-1] ^= 1
		must(d, errors.Join(os.WriteFile(paths[0], changed, 0o600), os.WriteFile(paths[1], cut[:len(cut)-1], 0o600)))
		d.branch.Restart(d)
		d.await(api.CopyCurrent, secondcopy.CodeSameDisk)
		if r, err := d.tryImport(d.disk, time.Time{}); err != nil || r.Files != 3 || r.Damaged != 0 {
			d.Errorf("got %+v, %v, want three files", r, err)
		}
		if !bytes.Equal(read(2), intact) {
			d.Error("the intact file was written again")
		}
	})
}

func TestSecondCopy_ReportsWhatTheBranchDoesNotKnow(t *testing.T) {
	inStaffedSite(t, func(s *staffedSite) {
		d := &copyDrill{T: s.T, hq: s.hq, branch: s.lisbon, disk: s.TempDir()}
		deactivate := func(by *client.Client, name string) { must(d, s.edit(by, name, api.Fields{"active": false})) }
		for _, name := range []string{"known", "local", "inactive", "deleted"} {
			s.add(name, nil)
		}
		s.add("elsewhere", api.Fields{"site": "hq"})
		deactivate(s.hq.Client, "known")
		d.branch.Restart(d, withSecondCopy(d.disk))
		servertest.PassTime(2 * time.Minute) // until the masters have logged its progress
		d.branch.Disconnect(d)
		contact := time.Now()
		deactivate(s.hq.Client, "inactive")
		deactivate(s.hq.Client, "elsewhere")
		s.remove("user", s.ids["deleted"])
		servertest.PassTime(2 * time.Minute)
		deactivate(s.signIn(d.branch, "mia", firstStaffPassword), "local")
		servertest.PassTime(time.Second)
		r, err := d.tryImport(d.disk, time.Time{})
		if want := []string{"deleted@example.com", "inactive@example.com"}; err != nil || !slices.Equal(r.RevokedUsers, want) {
			d.Errorf("got %v, %v, want %v", r.RevokedUsers, err, want)
		}
		var nodes api.Items[api.Node]
		must(d, d.hq.Client.Do(d.Context(), "GET", "/api/v1/nodes", nil, &nodes))
		days := func(t time.Time) float64 { return t.Sub(contact).Round(time.Hour).Hours() / 24 }
		for _, o := range []*api.OfflineNode{r.Offline, nodes.Items[1].Offline} {
			if o == nil || days(o.LeaseEnd) != 30 || days(o.ConnectBy) != 90 || o.LastEdit.Before(contact.Add(time.Minute)) {
				d.Errorf("got %+v for a branch that went offline at %v", o, contact)
			}
		}
	})
}

func TestSecondCopy_RolledBackNodeKeepsTheEarlierCopy(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.branch.Stop()
		journal, err := os.ReadFile(d.branch.Settings.Path("journal.db"))
		must(d, err)
		d.branch.Restart(d)
		d.addContact("Lost by the rollback")
		d.branch.Stop()
		must(d, os.WriteFile(d.branch.Settings.Path("journal.db"), journal, 0o600))
		d.branch.Restart(d)
		d.await(api.CopyCurrent, secondcopy.CodeOther)
		d.addContact("Made after it")
		folders := d.glob(d.disk, "")
		d.wantImport(folders[1], 1)
		_, err = d.tryImport(folders[0], time.Time{})
		servertest.WantCode(d, err, crm.CodeGuard)
		d.hq.WantColumn(d, "contact", "", "last_name", "Lost by the rollback")
		if frozen := d.hq.Master().Status().Frozen; len(frozen) > 0 {
			d.Errorf("the import froze %v", frozen)
		}
	})
}

func TestSecondCopy_ImportsOverlapWithSync(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		for range 40 { // several batches
			d.branch.Create(d, "account", api.Fields{"name": "Bolt", "description": strings.Repeat("x", 4000)})
		}
		d.await(api.CopyCurrent, secondcopy.CodeSameDisk)
		disk := d.clone(d.disk)
		var imports errgroup.Group
		for range 2 {
			imports.Go(func() error { _, err := d.tryImport(disk, time.Time{}); return err })
		}
		d.branch.Reconnect(d)
		must(d, imports.Wait())
		d.branch.Sync(d, d.hq)
		d.hq.WantCount(d, "account", "", 41)
		d.hq.WantCount(d, "review", "", 0)

		// Once a backup has the edits, the copy drops them, and an idle branch does not rewrite it.
		info, err := d.hq.Master().Backup(d.Context(), io.Discard, master.BackupContent{})
		must(d, err)
		must(d, d.hq.Master().AnnounceBackup(d.Context(), info))
		d.branch.Disconnect(d)
		d.branch.Reconnect(d)
		servertest.PassTime(65 * time.Second)
		before, _ := d.frames(d.disk)
		servertest.PassTime(65 * time.Second)
		if path, frames := d.frames(d.disk); path != before || len(slices.Concat(frames...)) > 4000 {
			d.Errorf("got %s with %d bytes, want %s without the accounts", path, len(slices.Concat(frames...)), before)
		}
	})
}

func TestSecondCopy_KeepsAuditEntriesThatTheNodeLost(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		d.addContact("A")
		d.branch.Stop()
		must(d, os.RemoveAll(d.branch.Settings.Path("audit")))
		d.branch.Restart(d, withSecondCopy(""))
		for range 10 { // the new log gets longer than the old one
			d.addContact("B")
		}
		d.branch.Restart(d, withSecondCopy(d.disk))
		d.await(api.CopyCurrent, secondcopy.CodeOther)
	})
}

func TestSecondCopy_Erasure(t *testing.T) {
	runCopyDrill(t, func(d *copyDrill) {
		key, err := d.hq.Master().CA().DecryptionKey()
		must(d, err)
		id := auth.Identity{Cluster: d.hq.Identity().Cluster, Site: "lisbon", Role: auth.RoleReplica, Node: 2}
		info := []byte("\x00tradepost second copy 1\n\x01" + id.String() + "\n")
		hasName := func() bool {
			_, frames := d.frames(d.disk)
			return slices.ContainsFunc(frames[1:], func(f []byte) bool {
				data, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES128GCM(), info, f[33+int(f[32]):])
				must(d, err)
				return strings.Contains(string(data), "Quintanilha")
			})
		}
		contact := d.addContact("Quintanilha")
		d.wantImport(d.disk, 1)
		_, err = d.hq.Client.Privacy().Erase(d.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(d, err)
		before := hasName()
		d.branch.Reconnect(d)
		servertest.PassTime(5 * time.Second)
		if !before || hasName() {
			d.Errorf("the name is in the copy: before the erasure %t, after it %t", before, hasName())
		}
		d.branch.Sync(d, d.hq)
		d.wantImport(d.disk, 0)
	})
}

// BenchmarkSecondCopy_Save saves through the HTTP API of two offline branches, of which one has a second copy. They take
// turns of a second, so that both meet the same machine and the copy's work falls into its own branch's turn.
func BenchmarkSecondCopy_Save(b *testing.B) {
	hq, plain := servertest.NewPair(b)
	nodes := []*servertest.Node{plain, hq.AddBranch(b, "porto", "iberia", withSecondCopy(b.TempDir()))}
	hq.Stop()
	var saves, seconds [2]float64
	for b.Loop() {
		for i, n := range nodes {
			start := time.Now()
			for ; time.Since(start) < time.Second; saves[i]++ {
				n.Create(b, "account", api.Fields{"name": fmt.Sprint("Account ", saves[i])})
			}
			seconds[i] += time.Since(start).Seconds()
			servertest.Eventually(b, func() error {
				if s, err := nodes[1].Status(b.Context()); s.SecondCopy != api.CopyCurrent {
					return fmt.Errorf("the copy is %s: %v", s.SecondCopy, err)
				}
				return nil
			})
		}
	}
	without, with := 1e6*seconds[0]/saves[0], 1e6*seconds[1]/saves[1]
	b.ReportMetric(without, "µs/save-without")
	b.ReportMetric(with, "µs/save-with")
	b.ReportMetric(100*(with/without-1), "%slower")
}
