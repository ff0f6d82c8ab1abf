package server_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A disasterDrill is a copyDrill whose master has a backup target.
type disasterDrill struct {
	*copyDrill
	key      api.ClusterRecoveryKey
	manifest backupset.Manifest // the backup to restore
}

func runDisasterDrill(t *testing.T, test func(*disasterDrill)) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		target := t.TempDir()
		hq := servertest.NewMaster(t, func(s *config.Settings, _ *config.Env) { s.Backup.Target = target })
		test(&disasterDrill{copyDrill: newCopyDrill(t, hq)})
	})
}

func (d *disasterDrill) backUp() { d.key, d.manifest = replaceRecoveryKey(d.T, d.hq) }

func (d *disasterDrill) chooseLatestBackup() {
	servertest.PassTime(5 * time.Second)
	schedule, err := d.hq.Client.Backups().Schedule(d.Context())
	must(d, err)
	d.manifest = schedule.Last
}

// loseHeadOffice restores the backup into an empty directory.
func (d *disasterDrill) loseHeadOffice() datadir.Restored {
	servertest.PassTime(3 * time.Second)
	d.hq.Stop()
	s := d.hq.Settings
	must(d, os.RemoveAll(s.Dir))
	target, err := backup.Open(s.Backup, nil)
	must(d, err)
	u, err := recovery.Unpack(d.Context(), target, d.manifest, []byte(d.key.Secret), d.TempDir(), servertest.Env())
	must(d, err)
	must(d, u.InstallIdentity(s.Dir))
	result, err := u.Restore(d.Context(), s, servertest.Env())
	must(d, err)
	d.hq.Restart(d)
	return result
}

func (d *disasterDrill) addAnn() string {
	defer servertest.PassTime(time.Second)
	fields := api.Fields{"first_name": "Ann", "last_name": "Torvik", "email": "ann.torvik@x.example", "account": d.account}
	return d.branch.Create(d, "contact", fields)
}

func (d *disasterDrill) describeAccount(text string) {
	d.branch.Patch(d, "account", d.account, api.Fields{"description": text})
	servertest.PassTime(time.Second)
}

func (d *disasterDrill) erase(contact string) string {
	result, err := d.hq.Client.Privacy().Erase(d.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
	must(d, err)
	return result.Erasures[0]
}

func (d *disasterDrill) wantErased(description string) {
	d.Helper()
	servertest.PassTime(30 * time.Second)
	d.hq.WantColumn(d, "account", "", "description", description)
	d.hq.WantCount(d, "contact", `last_name == "Torvik"`, 0)
}

func (d *disasterDrill) removeBranch() {
	d.branch.Stop()
	must(d, d.hq.Master().RemoveNode(d.Context(), "admin", d.branch.Identity().Node))
}

func (d *disasterDrill) confirmImport() api.CopyImport {
	r, err := d.tryImport(d.clone(d.disk), time.Now())
	must(d, err)
	return r
}

func (d *disasterDrill) issueInvoice(at *servertest.Node) {
	at.Create(d, "invoice", api.Fields{"account": d.account, "invoice_date": "2026-01-01"})
	servertest.PassTime(time.Second)
}

func TestDisaster_ErasureCoversLateEdits(t *testing.T) {
	for _, name := range []string{"in the backup", "after the backup", "after the backup without a courier"} {
		t.Run(name, func(t *testing.T) {
			runDisasterDrill(t, func(d *disasterDrill) {
				d.backUp()
				ann := d.addAnn()
				if d.confirmImport(); name == "in the backup" {
					d.chooseLatestBackup()
				}
				d.erase(ann)
				d.loseHeadOffice()
				if !strings.HasSuffix(name, "courier") {
					d.describeAccount("Call Ann Torvik")
					d.confirmImport()
					d.wantErased("Call (erased)")
				}
				d.describeAccount("Write to ann.torvik@x.example")
				d.branch.Reconnect(d)
				d.wantErased("Write to (erased)")
				d.branch.WantColumn(d, "account", "", "description", "Write to (erased)")
				d.hq.WantCount(d, "erasure", "searching == true", 0)
			})
		})
	}
}

func TestDisaster_ErasureCoversARemovedNode(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		ann := d.addAnn()
		d.confirmImport()
		d.addAnn()
		d.describeAccount("Call Ann Torvik")
		d.removeBranch()
		erasure := d.erase(ann)
		want := func(complete, kept bool) {
			d.Helper()
			r, err := d.hq.Client.Privacy().Receipt(d.Context(), erasure)
			if err != nil || r.Complete != complete || strings.Contains(r.Text(), "kept encrypted") != kept {
				d.Errorf("got %v and\n%s\nwant complete %t, identifiers kept %t", err, r.Text(), complete, kept)
			}
		}
		servertest.PassTime(time.Minute)
		want(true, true)
		early := d.confirmImport()
		want(false, true)
		d.wantErased("Call (erased)")

		d.hq.Restart(d, func(_ *config.Settings, env *config.Env) {
			env.Now = func() time.Time { return time.Now().AddDate(0, 0, 91) }
		})
		d.hq.ConfirmClock(d)
		servertest.PassTime(time.Minute)
		want(true, false)
		if late := d.confirmImport(); early.MissedErasures || !late.MissedErasures {
			d.Errorf("got %+v and %+v, want a warning only after the identifiers have expired", early, late)
		}
	})
}

func TestDisaster_RevocationsThatNoBranchHasSeen(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		add := func(name string) string {
			return d.hq.Create(d, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{"sales"}})
		}
		gone, back := add("gone"), add("back")
		d.backUp()
		d.hq.Patch(d, "user", back, api.Fields{"active": false})
		servertest.PassTime(3 * time.Second)
		d.confirmImport() // starts another backup, so the target has both versions of the statement
		servertest.PassTime(3 * time.Second)
		d.hq.Patch(d, "user", back, api.Fields{"active": true})
		d.hq.Patch(d, "user", gone, api.Fields{"active": false})
		d.loseHeadOffice()
		d.hq.WantColumn(d, "user", "active == false", "name", "gone")
	})
}

func TestDisaster_BackupFollowsJoinAndImport(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		d.backUp()
		d.issueInvoice(d.branch)
		d.removeBranch()
		d.confirmImport()
		d.chooseLatestBackup()
		d.loseHeadOffice()
		d.hq.WantColumn(d, "invoice", "", "number", "INV-LISBON-000001")

		servertest.PassTime(2 * time.Minute) // until the backup of the new timeline
		token, err := d.hq.Client.Nodes().Add(d.Context(), api.NewNode{Site: "lisbon"})
		must(d, err)
		settings := servertest.Settings(d.T)
		_, err = server.Join(d.Context(), settings, token.Token, servertest.Env())
		must(d, err)
		d.chooseLatestBackup() // from before the node's first session
		d.disk = d.TempDir()
		d.branch = servertest.Start(d.T, settings, withSecondCopy(d.disk))
		servertest.Eventually(d, d.branch.Backend().Ready)
		d.issueInvoice(d.branch)
		d.branch.Disconnect(d)
		d.loseHeadOffice()
		d.confirmImport()
		d.hq.WantCount(d, "invoice", "", 2)
		d.branch.Reconnect(d)
		d.issueInvoice(d.branch)
		d.branch.Sync(d, d.hq)
		d.hq.WantCount(d, "invoice", "", 3)
	})
}

func TestDisaster_ImportsANodeThatTheBackupLacks(t *testing.T) {
	for _, site := range []string{"lisbon", "porto"} {
		t.Run(site, func(t *testing.T) {
			runDisasterDrill(t, func(d *disasterDrill) {
				addPorto := func(options ...servertest.Option) *servertest.Node {
					return d.hq.AddBranch(d, "porto", "iberia", options...)
				}
				d.backUp()
				d.removeBranch()
				if d.disk = d.TempDir(); site == "porto" {
					d.branch = addPorto(withSecondCopy(d.disk))
				} else {
					d.branch = d.hq.Join(d, site, auth.RoleReplica, withSecondCopy(d.disk))
					servertest.Eventually(d, d.branch.Backend().Ready)
				}
				d.issueInvoice(d.branch)
				d.attach([]byte("synced"))
				servertest.PassTime(time.Minute)
				d.hq.WantCount(d, "node", "number == 3 && audit_head != null", 1)
				d.loseHeadOffice()
				d.issueInvoice(d.branch)
				d.attach([]byte("contract"))
				d.await(api.CopyCurrent, "node_unknown")
				if site == "porto" {
					_, err := d.tryImport(d.disk, time.Now())
					servertest.WantCode(d, err, crm.CodeNotFound)
					addPorto()
				}
				if r, err := d.tryImport(d.disk, time.Time{}); err != nil || !r.Preview || !r.Unknown {
					d.Fatalf("got %+v, %v, want the preview of an unknown node", r, err)
				}
				d.hq.WantCount(d, "node", "number == 3", 0)
				if r, again := d.confirmImport(), d.confirmImport(); r.Files != 2 || r.NeedReview != 0 || again.Edits != 0 {
					d.Errorf("got %+v, and then %+v", r, again)
				}
				d.hq.WantCount(d, "invoice", "", 2)
				d.hq.WantColumn(d, "node", "number == 3", "status", "removed")
			})
		})
	}
}

func TestDisaster_CopyHasWorkThatSyncedAfterTheBackup(t *testing.T) {
	for _, disk := range []string{"same disk", "new disk"} {
		t.Run(disk, func(t *testing.T) {
			runDisasterDrill(t, func(d *disasterDrill) {
				d.backUp()
				d.branch.Reconnect(d)
				file := d.attach([]byte("photo"))
				_, _, err := d.branch.Client.Records().Get(d.Context(), "account", d.account, client.ReadOptions{})
				must(d, err)
				if servertest.PassTime(70 * time.Second); disk == "new disk" {
					d.disk = d.TempDir()
					d.branch.Restart(d, withSecondCopy(d.disk))
					servertest.PassTime(time.Second)
				}
				d.branch.Stop()
				d.loseHeadOffice()
				r := d.confirmImport()
				var content bytes.Buffer
				var reads api.AuditEventList
				must(d, d.hq.Client.Do(d.Context(), "GET", "/api/v1/audit?action=open&record="+d.account, nil, &reads))
				err = d.hq.Client.Files().Download(d.Context(), file, &content)
				if content.String() != "photo" || len(reads.Items) != 1 {
					d.Errorf("got %q, %v and %d logged reads after the import %+v", &content, err, len(reads.Items), r)
				}
			})
		})
	}
}

func TestDisaster_CopyDropsErasedAndExpiredFiles(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		want := func(when string, files int) {
			servertest.PassTime(5 * time.Second)
			if got := d.glob(d.disk, "2-files/*"); len(got) != files {
				d.Fatalf("%s: got %v, want %d files", when, got, files)
			}
		}
		ann := d.addAnn()
		d.branch.Reconnect(d)
		d.attach([]byte("contract"))
		attachRandom(d.T, d.branch, "contact", ann, 100)
		want("synced", 2)
		d.erase(ann)
		want("erased", 1)

		d.branch.Disconnect(d)
		pins, err := filepath.Glob(d.branch.Settings.DataPath("blobs", "pinned", "*"))
		must(d, err)
		must(d, os.Chtimes(pins[0], time.Time{}, time.Now().Add(-replica.DefaultKeepTail)))
		must(d, d.branch.Blobs().Collect(d.Context()))
		want("offline", 1)
		d.branch.Reconnect(d)
		d.branch.Sync(d, d.hq)
		must(d, d.branch.Blobs().Collect(d.Context()))
		want("expired", 0)
	})
}

func TestDisaster_ReportsSkippedNumbers(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		d.issueInvoice(d.hq)
		d.backUp()
		ranges := d.loseHeadOffice().SkippedNumbers
		r := ranges[slices.IndexFunc(ranges, func(r fsm.NumberRange) bool { return r.Entity == "invoice" })]
		var last int
		if _, err := fmt.Sscanf(r.Last, "INV-%d", &last); err != nil || r.First != "INV-000002" {
			d.Fatalf("got %+v, %v, want a range from INV-000002", r, err)
		}
		d.issueInvoice(d.hq)
		d.hq.WantCount(d, "invoice", fmt.Sprintf(`number == "INV-%06d"`, last+1), 1)
	})
}

func TestDisaster_RecoveryKeepsErasures(t *testing.T) {
	for _, name := range []string{"in the backup", "after the backup", "renamed", "snapshot", "erased after the restore"} {
		t.Run(name, func(t *testing.T) {
			runDisasterDrill(t, func(d *disasterDrill) {
				d.branch.Reconnect(d)
				d.backUp()
				snapshot := d.hq.SaveSnapshot(d)
				ann := d.hq.Create(d, "contact", api.Fields{"first_name": "Ann", "last_name": "Berg", "account": d.account})
				if name == "renamed" {
					d.backUp()
				}
				d.hq.Patch(d, "contact", ann, api.Fields{"last_name": "Torvik", "email": "torvik@x.example"})
				if name == "in the backup" || name == "erased after the restore" {
					d.backUp()
				}
				d.hq.Patch(d, "account", d.account, api.Fields{"description": "Bill Ann Torvik at torvik@x.example"})
				d.branch.Sync(d, d.hq)
				d.branch.Disconnect(d)
				switch name {
				case "erased after the restore":
					d.loseHeadOffice()
					servertest.Eventually(d, d.hq.App().Ready)
					d.erase(ann)
				case "snapshot":
					d.erase(ann)
					servertest.PassTime(3 * time.Second)
					(&staffedSite{T: d.T, hq: d.hq}).restore(snapshot)
				default:
					d.erase(ann)
					d.loseHeadOffice()
				}
				d.branch.Reconnect(d)
				servertest.PassTime(2 * time.Minute)
				d.hq.WantCount(d, "erasure", "searching == true", 0)
				list, err := d.hq.Client.Recovery().List(d.Context())
				const want = "Bill (erased) at (erased)"
				if err != nil || len(list.Items) != 1 || string(list.Items[0].Changes[0].Fields[0].Saved) != `"`+want+`"` {
					d.Fatalf("got %+v, %v, want one item without the person", list, err)
				}
				_, err = d.hq.Client.Recovery().Confirm(d.Context(), api.RecoveryRequest{List: list.ID})
				must(d, err)
				d.wantErased(want)
				d.branch.WantColumn(d, "account", "", "description", want)
				if copies, err := d.branch.Replica().Copies(); err != nil || len(copies) > 0 {
					d.Errorf("the branch keeps %d copies, %v", len(copies), err)
				}

				d.hq.WantCount(d, "erasure", "until != null", 1)
				d.branch.Stop()
				d.hq.Restart(d, func(_ *config.Settings, env *config.Env) {
					env.Now = func() time.Time { return time.Now().AddDate(0, 0, 31) }
				})
				d.hq.ConfirmClock(d)
				servertest.PassTime(time.Minute)
				d.hq.WantCount(d, "erasure", "until != null", 0)
			})
		})
	}
}

func TestDisaster_TargetOutage(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		wantProblem := func(want bool) {
			d.Helper()
			s, err := d.hq.Status(d.Context())
			if err != nil || slices.ContainsFunc(s.Problems, func(p api.NodeProblem) bool { return p.Code == backup.CodeTarget }) != want {
				d.Errorf("got %+v, %v, want a problem with the target: %t", s.Problems, err, want)
			}
		}
		user := d.hq.Create(d, "user", api.Fields{"name": "gone", "email": "gone@example.com", "roles": []string{"sales"}})
		ann := d.hq.Create(d, "contact", api.Fields{"last_name": "Torvik", "account": d.account})
		d.backUp()
		target := d.hq.Settings.Backup.Target
		must(d, os.Rename(target, target+".away"))
		d.hq.Patch(d, "user", user, api.Fields{"active": false})
		d.erase(ann)
		servertest.PassTime(10 * time.Second)
		wantProblem(true)
		must(d, os.Rename(target+".away", target))
		servertest.PassTime(4 * time.Second)
		wantProblem(false)
		d.loseHeadOffice()
		d.hq.WantColumn(d, "user", "active == false", "name", "gone")
		d.hq.WantCount(d, "contact", `last_name == "Torvik"`, 0)
	})
}

func TestDisaster_AlertNamesAUserWithoutARole(t *testing.T) {
	runDisasterDrill(t, func(d *disasterDrill) {
		rosa := d.hq.Create(d, "user", api.Fields{"name": "Rosa", "email": "rosa@example.com", "roles": []string{"manager"}})
		d.backUp()
		d.hq.Patch(d, "user", rosa, api.Fields{"roles": []string{"sales"}})
		d.loseHeadOffice()
		d.hq.WantCount(d, "review", `message.contains("rosa@example.com: role manager removed, which leaves no role; assign one")`, 1)
	})
}
