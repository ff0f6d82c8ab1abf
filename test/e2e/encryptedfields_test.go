package e2e

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

// TestEncryptedFields_NoPlaintextOnDisk enters, updates, imports, searches for, reveals and exports
// national IDs, tax IDs and bank accounts, and checks that none is stored in plaintext on the disks of
// three masters and two branches. It then erases one person while the branch that holds the record is
// down. `make test-security` prints the counts.
func TestEncryptedFields_NoPlaintextOnDisk(t *testing.T) {
	t.Setenv("TRADEPOST_LOG_LEVEL", "debug")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir := t.TempDir()
	c := startCluster(ctx, t, dir, 1, map[string][]string{"lisbon": {"iberia"}, "oslo": {"nordic"}})
	lisbon, oslo := c.Replicas[0], c.Replicas[1]
	w := &piiWorkload{t: t, ctx: ctx, random: rand.New(rand.NewPCG(5, 5))}
	for _, p := range []*Process{lisbon, oslo, c.Masters[0]} {
		w.work(p)
	}
	for _, name := range []string{"m2", "m3"} { // they start from a snapshot of the first master
		must(t, c.join(ctx, name, "hq", "master", &c.Masters))
	}
	must(t, c.AwaitVoters(ctx, 3))
	w.work(c.Masters[2])
	w.work(lisbon)
	w.importFile(lisbon)

	last := c.awaitConverged(ctx, t)
	backup := filepath.Join(dir, "backup.db")
	_, err := c.Masters[1].run(ctx, "backup", adminArgs(c.Masters[1], "run", backup, "--announce")...)
	must(t, err)
	earlierKeys, err := datadir.ReadKeyring(c.Masters[0].Dir)
	must(t, err)
	must(t, c.Stop())
	for _, m := range c.Masters { // master.db is also the Raft snapshot
		index, rev := readSnapshotPosition(t, filepath.Join(m.Dir, "master.db"))
		t.Logf("snapshot       of %s: raft index %d, revision %d; the last user edit is revision %d", m.Name, index, rev, last)
		if rev < last {
			t.Errorf("the snapshot of %s lacks edits", m.Name)
		}
	}
	w.checkNoLeaks(dir)

	subject := w.people[0] // entered at Lisbon
	ciphertext := readEncryptedID(t, backup, subject.id)
	for _, m := range c.Masters {
		if text, err := decryptNationalID(t, m, ciphertext); text != subject.number {
			t.Errorf("decrypt with the keys of %s before the erasure: got %q, %v, want the national ID", m.Name, text, err)
		}
	}
	for _, p := range append(slices.Clone(c.Masters), oslo) {
		must(t, p.Start())
	}
	erasePerson(ctx, t, c, subject, lisbon)
	must(t, c.Stop())
	must(t, recovery.ImportKeys(c.Masters[0].Dir, earlierKeys))
	for _, m := range c.Masters {
		_, err := decryptNationalID(t, m, ciphertext)
		t.Logf("ciphertext     in the backup, with the keys of %s: %s", m.Name, crm.CodeOf(err))
		if crm.CodeOf(err) != fieldcrypt.CodeKeyDestroyed {
			t.Errorf("decrypt after the erasure: got %v, want a key-destroyed error", err)
		}
	}
	leaks, err := leakscan.NewSearch(subject.name).ScanDirs(lisbon.Dir)
	must(t, err)
	for _, f := range leaks.Found {
		t.Errorf("erased name is still on disk: %v", f)
	}
}

// TestEncryptedFields_Restore loses the only master, and restores it on an empty disk as
// docs/operations/backup.md describes. Without the keys, the restore is refused. With them, every value from
// before the backup, and every value that the branch entered later, can be revealed.
func TestEncryptedFields_Restore(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs real processes")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir, saved := t.TempDir(), t.TempDir()
	c := startCluster(ctx, t, dir, 1, map[string][]string{"lisbon": {"iberia"}})
	hq, lisbon := c.Masters[0], c.Replicas[0]
	w := &piiWorkload{t: t, ctx: ctx, random: rand.New(rand.NewPCG(7, 7))}
	w.work(hq)
	atHeadOffice := len(w.people)
	w.work(lisbon)
	c.awaitConverged(ctx, t)
	backup := filepath.Join(saved, "backup.db")
	_, err := hq.run(ctx, "backup", adminArgs(hq, "run", backup, "--announce")...)
	must(t, err)
	must(t, copyFiles(hq.Dir, saved, slices.Concat(identityFiles, keyFiles)))
	w.work(lisbon)
	c.awaitConverged(ctx, t)
	must(t, errors.Join(hq.Kill(), os.RemoveAll(hq.Dir), copyFiles(saved, hq.Dir, identityFiles)))
	w.work(lisbon)

	restore := slices.Concat([]string{backup, "--yes"}, hq.args)
	_, err = hq.run(ctx, "backup restore", restore...)
	if err == nil || !strings.Contains(err.Error(), "(encrypted values: 48)") || !strings.Contains(err.Error(), "[backup_keys_missing]") {
		t.Fatalf("restore without keys: got %v, want backup_keys_missing for 48 values", err)
	}
	t.Logf("refusal        %v", err)
	files, err := os.ReadDir(hq.Dir)
	must(t, err)
	for _, f := range files {
		if !slices.Contains(identityFiles, f.Name()) {
			t.Errorf("the refused restore left %s", f.Name())
		}
	}

	must(t, copyFiles(saved, hq.Dir, keyFiles))
	_, err = hq.run(ctx, "backup restore", restore...)
	must(t, errors.Join(err, hq.Start(), hq.AwaitReady(ctx)))
	for p, people := range map[*Process][]person{hq: w.people, lisbon: w.people[atHeadOffice:]} {
		conn, err := p.Client()
		must(t, err)
		for _, person := range people {
			must(t, Await(ctx, p.Name+" to reveal the national ID of "+person.name, func() (bool, error) {
				text, err := conn.Records().Reveal(ctx, "contact", person.id, "national_id", auditReason)
				return text == person.number, err
			}))
		}
		if findings, err := conn.Diagnostics().Check(ctx); err != nil || len(findings) > 0 {
			t.Errorf("check of %s: got %v, %v, want no findings", p.Name, findings, err)
		}
		t.Logf("restored       %s reveals all %d national IDs", p.Name, len(people))
	}
}

// decryptNationalID decrypts a national ID with the keys on a master's disk.
func decryptNationalID(t *testing.T, m *Process, v crm.Value) (string, error) {
	t.Helper()
	wrapper, err := keyring.LoadWrapper(m.Dir, "", nil)
	must(t, err)
	k, err := keyring.Open(keyring.Config{Path: filepath.Join(m.Dir, "keyring"), Wrapper: wrapper})
	must(t, err)
	return k.Ring().Decrypt(catalog.Contact, nationalID, v)
}

// erasePerson erases a person while stoppedBranch is down, then starts that branch and waits for the
// erasure to complete.
func erasePerson(ctx context.Context, t *testing.T, c *Cluster, subject person, stoppedBranch *Process) {
	t.Helper()
	_, err := c.Leader(ctx)
	must(t, err)
	client, err := c.Masters[0].Client()
	must(t, err)
	erasure, err := client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + subject.id}, Reason: "a letter of 3 March"})
	must(t, err)
	awaitReceipt := func(ok func(api.ErasureReceipt) bool) {
		t.Helper()
		var r api.ErasureReceipt
		must(t, Await(ctx, "the receipt", func() (bool, error) {
			r, err = client.Privacy().Receipt(ctx, erasure.Erasures[0])
			return err == nil && ok(r), errors.Join(err, errors.New(r.Text()))
		}))
		var nodes []string
		for _, n := range r.Nodes {
			nodes = append(nodes, fmt.Sprintf("%s %d of %s %s", n.Role, n.Node, n.Site, n.State))
		}
		t.Logf("receipt        complete: %v; %s", r.Complete, strings.Join(nodes, ", "))
	}
	// The masters erase last, because the pending edits of the stopped branch still have to pass through their
	// Raft log.
	awaitReceipt(func(r api.ErasureReceipt) bool { return r.Pending == 1+len(c.Masters) && !r.Complete })
	must(t, stoppedBranch.Start())
	awaitReceipt(func(r api.ErasureReceipt) bool { return r.Complete && len(r.Nodes) == 5 })
}

const nationalID crm.FieldID = 42

// A piiWorkload enters personal data and remembers the values that must not appear on any disk.
type piiWorkload struct {
	t       *testing.T
	ctx     context.Context // the test's context
	random  *rand.Rand
	people  []person
	secrets []string
}

type person struct{ id, name, number string }

// newSecret returns pattern with each # replaced by a random digit, and adds the result to w.secrets.
func (w *piiWorkload) newSecret(pattern string) string {
	text := strings.Map(func(c rune) rune {
		if c == '#' {
			return '0' + w.random.Int32N(10)
		}
		return c
	}, pattern)
	w.secrets = append(w.secrets, text)
	return text
}

// randomIBAN returns a random Spanish IBAN with valid check digits (ISO 13616, modulo 97).
func (w *piiWorkload) randomIBAN() string {
	digits, remainder := fmt.Sprintf("%020d", w.random.Uint64()), 0
	for _, c := range digits + "142800" { // "ES00" as digits
		remainder = (remainder*10 + int(c-'0')) % 97
	}
	return w.newSecret(fmt.Sprintf("ES%02d %s %s %s %s %s", 98-remainder, digits[:4], digits[4:8], digits[8:12], digits[12:16], digits[16:]))
}

// work creates customers at a node, and updates, reveals, searches for and exports their national IDs.
func (w *piiWorkload) work(p *Process) {
	const customers = 8
	t, ctx := w.t, w.ctx
	c, err := p.Client()
	must(t, err)
	must(t, Await(ctx, p.Name+" to have keys", func() (bool, error) {
		k, err := c.Keys().Status(ctx)
		return k.Ready, err
	}))
	for range customers {
		name := fmt.Sprintf("Vasconcelos %04d", len(w.people))
		a, err := c.Records().Create(ctx, "account", api.Fields{"name": name, "tax_id": w.newSecret("PT ### ### ###"), "bank_account": w.randomIBAN()}, 0)
		must(t, err)
		subject, err := c.Records().Create(ctx, "contact", api.Fields{"last_name": name, "account": a.Item.ID, "national_id": w.newSecret("######## # ZX#")}, 0)
		must(t, err)
		number := w.newSecret("######## # ZY#")
		_, err = c.Records().Patch(ctx, "contact", subject.Item.ID, "", api.Fields{"national_id": number}, 0)
		must(t, err)
		w.people = append(w.people, person{subject.Item.ID, name, number})
	}
	subject := w.people[len(w.people)-1]
	if text, err := c.Records().Reveal(ctx, "contact", subject.id, "national_id", auditReason); text != subject.number {
		t.Errorf("%s: reveal: got %q, %v, want the national ID", p.Name, text, err)
	}
	found, _, err := c.Records().Page(ctx, "contact", client.Query{Filter: fmt.Sprintf("national_id == %q", subject.number)})
	if err != nil || len(found.Items) != 1 || found.Items[0].ID != subject.id {
		t.Errorf("%s: search by national ID: got %v, %v, want only the matching contact", p.Name, found.Items, err)
	}
	var file strings.Builder
	must(t, c.Exports().Records(ctx, "contact", client.Export{Reason: auditReason}, &file))
	if !strings.Contains(file.String(), subject.number) {
		t.Errorf("%s: export does not contain the national ID: %s", p.Name, file.String())
	}
}

const auditReason = "yearly return to the tax office"

// importFile imports a file of contacts. One row is invalid, so it is kept for correction.
func (w *piiWorkload) importFile(p *Process) {
	t, ctx := w.t, w.ctx
	c, err := p.Client()
	must(t, err)
	file := "last_name,national_id,email\nRefused," + w.newSecret("######## # ZW#") + ",no address\n"
	for i := range 50 {
		file += fmt.Sprintf("Figueiredo %d,%s,f%d@example.com\n", i, w.newSecret("######## # ZV#"), i)
	}
	job, err := c.Imports().Upload(ctx, "people.csv", strings.NewReader(file))
	must(t, err)
	_, err = c.Imports().Start(ctx, job.ID, api.ImportSpec{Entity: "contact"}, false)
	must(t, err)
	must(t, Await(ctx, "the import", func() (bool, error) {
		job, err = c.Jobs().Await(ctx, job.ID, 0)
		return err == nil && !job.State.Active(), err
	}))
	if job.Counts.Created != 50 || job.Counts.Failed != 1 {
		t.Errorf("import: got counts %+v, want 50 created and 1 failed", job.Counts)
	}
}

// checkNoLeaks checks that no secret is on disk. As a control, it checks that the scan finds unencrypted
// values in every kind of file.
func (w *piiWorkload) checkNoLeaks(dir string) {
	began := time.Now()
	r, err := leakscan.NewSearch(w.secrets...).ScanDirs(dir)
	must(w.t, err)
	w.t.Logf("search         %d numbers in %d files, %d MB: %d found, in %.1f s",
		len(w.secrets), r.Files, r.Bytes>>20, len(r.Found), time.Since(began).Seconds())
	for _, f := range r.Found {
		w.t.Error(f)
	}
	controls := []string{auditReason}
	for _, p := range w.people {
		controls = append(controls, p.name)
	}
	r, err = leakscan.NewSearch(controls...).ScanDirs(dir)
	must(w.t, err)
	fileKinds := []string{
		"m1/master.db", "m2/master.db", "m3/master.db", "m1/raft/*", "m3/raft/*",
		"r-lisbon/base.db*", "r-lisbon/journal.db*", "r-lisbon/audit/*", "backup.db",
	}
	for _, kind := range fileKinds {
		foundTexts := map[string]bool{}
		for _, f := range r.Found {
			if ok, _ := filepath.Match(filepath.Join(dir, kind), f.Path); ok {
				foundTexts[f.Text] = true
			}
		}
		w.t.Logf("control        of %d names and reasons, which are not encrypted, %d are in %s", len(controls), len(foundTexts), kind)
		if len(foundTexts) == 0 {
			w.t.Errorf("the control scan found no unencrypted values in %s", kind)
		}
	}
}

// awaitConverged waits until every edit is committed and all masters have it. It returns the latest
// revision.
func (c *Cluster) awaitConverged(ctx context.Context, t *testing.T) (last crm.Rev) {
	t.Helper()
	must(t, Await(ctx, "all edits to be everywhere", func() (bool, error) {
		last = 0
		for _, p := range append(slices.Clone(c.Replicas), c.Masters...) {
			client, err := p.Client()
			if err != nil {
				return false, err
			}
			var s struct {
				Revision crm.Rev
				Outbox   struct{ Entries int }
			}
			if err := client.Diagnostics().Status(ctx, &s); err != nil || s.Outbox.Entries > 0 || last > 0 && s.Revision != last {
				return false, err
			}
			if slices.Contains(c.Masters, p) {
				last = s.Revision
			}
		}
		return true, nil
	}))
	return last
}

// readSnapshotPosition returns the last applied Raft index and the revision of a master's store file.
func readSnapshotPosition(t *testing.T, path string) (index uint64, rev crm.Rev) {
	t.Helper()
	viewStore(t, path, func(tx *store.Tx) error {
		applied, err := tx.Meta("raft/applied")
		if len(applied) == 16 {
			index = binary.BigEndian.Uint64(applied)
		}
		if err == nil {
			rev, err = tx.Rev()
		}
		return err
	})
	return index, rev
}

// readEncryptedID returns a contact's national ID as stored in the file at path.
func readEncryptedID(t *testing.T, path, id string) (v crm.Value) {
	t.Helper()
	rid, err := crm.ParseRecordID(id)
	must(t, err)
	viewStore(t, path, func(tx *store.Tx) error {
		r, err := tx.Record(catalog.Contact, rid)
		if err == nil {
			v = r.Value(nationalID)
		}
		return err
	})
	return v
}

func viewStore(t *testing.T, path string, fn func(*store.Tx) error) {
	t.Helper()
	db, err := store.Open(path, store.Options{ReadOnly: true})
	must(t, err)
	must(t, errors.Join(db.View(fn), db.Close()))
}
