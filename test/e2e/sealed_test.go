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

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt/keyring"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

// TestEncryptedFields_NoPlaintextOnDisk enters, updates, imports, searches for, reveals and exports
// national IDs, tax IDs and bank accounts, and checks that none is stored in plaintext on the disks of
// three masters and two branches. It then erases one person while the branch that holds the record is
// down. `make proof` prints the counts.
func TestSealed_OnNoDisk(t *testing.T) {
	t.Setenv("TRADEPOST_LOG_LEVEL", "debug")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir := t.TempDir()
	c := startCluster(ctx, t, dir, 1, map[string][]string{"lisbon": {"iberia"}, "oslo": {"nordic"}})
	lisbon, oslo := c.Replicas[0], c.Replicas[1]
	d := &desk{t: t, ctx: ctx, random: rand.New(rand.NewPCG(5, 5))}
	for _, p := range []*Process{lisbon, oslo, c.Masters[0]} {
		d.work(p)
	}
	for _, name := range []string{"m2", "m3"} { // they start from a snapshot of the first master
		must(t, c.join(ctx, name, "hq", "master", &c.Masters))
	}
	must(t, c.AwaitVoters(ctx, 3))
	d.work(c.Masters[2])
	d.work(lisbon)
	d.importFile(lisbon)

	last := c.awaitLevel(ctx, t)
	backup := filepath.Join(dir, "backup.db")
	_, err := c.Masters[1].run(ctx, "operator snapshot", at(c.Masters[1], "save", backup, "--announce")...)
	must(t, err)
	escrow, identity := exportKeys(ctx, t, c.Masters[0], dir)
	must(t, c.Stop())
	for _, m := range c.Masters { // master.db is also the Raft snapshot
		index, rev := snapshotIn(t, filepath.Join(m.Dir, "master.db"))
		t.Logf("snapshot       of %s: raft index %d, revision %d; the last user edit is revision %d", m.Name, index, rev, last)
		if rev < last {
			t.Errorf("the snapshot of %s lacks edits", m.Name)
		}
	}
	d.search(dir)

	her := d.people[0] // entered at Lisbon
	old := sealedIn(t, backup, her.id)
	for _, m := range c.Masters {
		if text, err := open(t, m, old); text != her.number {
			t.Errorf("before the erasure the keys of %s decrypt the ID to %q, %v", m.Name, text, err)
		}
	}
	for _, p := range append(slices.Clone(c.Masters), oslo) {
		must(t, p.Start())
	}
	forget(ctx, t, c, her, lisbon)
	must(t, c.Stop())
	_, err = c.Masters[0].run(ctx, "operator key import", escrow, "--dir", c.Masters[0].Dir, "--identity", identity)
	must(t, err)
	for _, m := range c.Masters {
		_, err := open(t, m, old)
		t.Logf("ciphertext     in the backup, with the keys of %s: %s", m.Name, crm.CodeOf(err))
		if crm.CodeOf(err) != fieldcrypt.CodeForgotten {
			t.Errorf("after the erasure: %v", err)
		}
	}
	left, err := leakscan.For(her.name).Dirs(lisbon.Dir)
	must(t, err)
	for _, f := range left.Found {
		t.Errorf("after the erasure %v", f)
	}
}

// exportKeys exports the field encryption keys to dir. It returns the paths of the export and of the age
// identity that decrypts it.
func exportKeys(ctx context.Context, t *testing.T, m *Process, dir string) (keys, identity string) {
	t.Helper()
	who, err := age.GenerateX25519Identity()
	must(t, err)
	text, err := m.run(ctx, "operator key export", at(m, "--to", who.Recipient().String())...)
	must(t, err)
	keys, identity = filepath.Join(dir, "tradepost-keys.age"), filepath.Join(t.TempDir(), "escrow.txt")
	must(t, errors.Join(os.WriteFile(keys, []byte(text+"\n"), 0o600), os.WriteFile(identity, []byte(who.String()), 0o600)))
	return keys, identity
}

// open decrypts a national ID with the keys on a master's disk.
func open(t *testing.T, m *Process, v crm.Value) (string, error) {
	t.Helper()
	wrapper, err := keyring.LoadWrapper(m.Dir, "", nil)
	must(t, err)
	k, err := keyring.Open(keyring.Config{Path: filepath.Join(m.Dir, "keyring"), Wrapper: wrapper})
	must(t, err)
	return k.Ring().Open(catalog.Contact, nationalID, v)
}

// erasePerson erases a person while the branch off is down, then starts that branch and waits for the
// erasure to complete.
func forget(ctx context.Context, t *testing.T, c *Cluster, her somebody, off *Process) {
	t.Helper()
	_, err := c.Leader(ctx)
	must(t, err)
	client, err := c.Masters[0].Client()
	must(t, err)
	done, err := client.ErasePerson(ctx, api.Forgetting{Of: []string{"contact:" + her.id}, Reason: "a letter of 3 March"})
	must(t, err)
	receipt := func(ok func(api.PersonReceipt) bool) {
		t.Helper()
		var r api.PersonReceipt
		must(t, Await(ctx, "the receipt", func() (bool, error) {
			r, err = client.PersonReceipt(ctx, done.Erasures[0])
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
	receipt(func(r api.PersonReceipt) bool { return r.Pending == 1+len(c.Masters) && !r.Complete })
	must(t, off.Start())
	receipt(func(r api.PersonReceipt) bool { return r.Complete && len(r.Nodes) == 5 })
}

const nationalID crm.FieldID = 42

// A piiWorkload enters personal data and remembers the values that must not appear on any disk.
type desk struct {
	t       *testing.T
	ctx     context.Context // the test's context
	random  *rand.Rand
	people  []somebody
	secrets []string
}

type somebody struct{ id, name, number string }

// secret returns shape with each # replaced by a random digit, and adds the result to d.secrets.
func (d *desk) secret(shape string) string {
	text := strings.Map(func(c rune) rune {
		if c == '#' {
			return '0' + d.random.Int32N(10)
		}
		return c
	}, shape)
	d.secrets = append(d.secrets, text)
	return text
}

// account returns a random Spanish IBAN with valid check digits (ISO 13616, modulo 97).
func (d *desk) account() string {
	digits, rest := fmt.Sprintf("%020d", d.random.Uint64()), 0
	for _, c := range digits + "142800" { // "ES00" as digits
		rest = (rest*10 + int(c-'0')) % 97
	}
	return d.secret(fmt.Sprintf("ES%02d %s %s %s %s %s", 98-rest, digits[:4], digits[4:8], digits[8:12], digits[12:16], digits[16:]))
}

// work creates customers at a node, and updates, reveals, searches for and exports their national IDs.
func (d *desk) work(p *Process) {
	const customers = 8
	t, ctx := d.t, d.ctx
	c, err := p.Client()
	must(t, err)
	must(t, Await(ctx, p.Name+" to have keys", func() (bool, error) {
		k, err := c.Keys(ctx)
		return k.Ready, err
	}))
	for range customers {
		name := fmt.Sprintf("Vasconcelos %04d", len(d.people))
		a, err := c.Create(ctx, "account", api.Fields{"name": name, "tax_id": d.secret("PT ### ### ###"), "bank_account": d.account()}, 0)
		must(t, err)
		her, err := c.Create(ctx, "contact", api.Fields{"last_name": name, "account": a.Item.ID, "national_id": d.secret("######## # ZX#")}, 0)
		must(t, err)
		number := d.secret("######## # ZY#")
		_, err = c.Patch(ctx, "contact", her.Item.ID, "", api.Fields{"national_id": number}, 0)
		must(t, err)
		d.people = append(d.people, somebody{her.Item.ID, name, number})
	}
	her := d.people[len(d.people)-1]
	if text, err := c.Reveal(ctx, "contact", her.id, "national_id", reason); text != her.number {
		t.Errorf("%s reveals %q, %v", p.Name, text, err)
	}
	found, _, err := c.Page(ctx, "contact", client.Query{Filter: fmt.Sprintf("national_id == %q", her.number)})
	if err != nil || len(found.Items) != 1 || found.Items[0].ID != her.id {
		t.Errorf("%s finds %v, %v", p.Name, found.Items, err)
	}
	var file strings.Builder
	must(t, c.Export(ctx, "contact", client.Export{Reason: reason}, &file))
	if !strings.Contains(file.String(), her.number) {
		t.Errorf("%s exports %s", p.Name, file.String())
	}
}

const reason = "yearly return to the tax office"

// importFile imports a file of contacts. One row is invalid, so it is kept for correction.
func (d *desk) importFile(p *Process) {
	t, ctx := d.t, d.ctx
	c, err := p.Client()
	must(t, err)
	file := "last_name,national_id,email\nRefused," + d.secret("######## # ZW#") + ",no address\n"
	for i := range 50 {
		file += fmt.Sprintf("Figueiredo %d,%s,f%d@example.com\n", i, d.secret("######## # ZV#"), i)
	}
	job, err := c.Upload(ctx, "people.csv", strings.NewReader(file))
	must(t, err)
	_, err = c.Import(ctx, job.ID, api.ImportSpec{Entity: "contact"}, false)
	must(t, err)
	must(t, Await(ctx, "the import", func() (bool, error) {
		job, err = c.Job(ctx, job.ID, 0)
		return err == nil && !job.State.Active(), err
	}))
	if job.Counts.Created != 50 || job.Counts.Failed != 1 {
		t.Errorf("imported %+v", job.Counts)
	}
}

// search checks that no secret is on disk. As a control, it checks that the scan finds unencrypted values
// in every kind of file.
func (d *desk) search(dir string) {
	began := time.Now()
	r, err := leakscan.For(d.secrets...).Dirs(dir)
	must(d.t, err)
	d.t.Logf("search         %d numbers in %d files, %d MB: %d found, in %.1f s", len(d.secrets), r.Files, r.Bytes>>20, len(r.Found), time.Since(began).Seconds())
	for _, f := range r.Found {
		d.t.Error(f)
	}
	open := []string{reason}
	for _, p := range d.people {
		open = append(open, p.name)
	}
	r, err = leakscan.For(open...).Dirs(dir)
	must(d.t, err)
	for _, kind := range []string{"m1/master.db", "m2/master.db", "m3/master.db", "m1/raft/*", "m3/raft/*", "r-lisbon/base.db", "r-lisbon/journal.db", "r-lisbon/audit/*", "backup.db"} {
		there := map[string]bool{}
		for _, f := range r.Found {
			if ok, _ := filepath.Match(filepath.Join(dir, kind), f.Path); ok {
				there[f.Text] = true
			}
		}
		d.t.Logf("control        of %d names and reasons, which are not encrypted, %d are in %s", len(open), len(there), kind)
		if len(there) == 0 {
			d.t.Errorf("the control scan found no unencrypted values in %s", kind)
		}
	}
}

// awaitConverged waits until every edit is committed and all masters have it. It returns the latest
// revision.
func (c *Cluster) awaitLevel(ctx context.Context, t *testing.T) (last crm.Rev) {
	t.Helper()
	must(t, Await(ctx, "all edits to be everywhere", func() (bool, error) {
		last = 0
		for _, p := range append(slices.Clone(c.Replicas), c.Masters...) {
			client, err := p.Client()
			if err != nil {
				return false, err
			}
			var s struct {
				Head   crm.Rev
				Outbox struct{ Entries int }
			}
			if err := client.Status(ctx, &s); err != nil || s.Outbox.Entries > 0 || last > 0 && s.Head != last {
				return false, err
			}
			if slices.Contains(c.Masters, p) {
				last = s.Head
			}
		}
		return true, nil
	}))
	return last
}

// snapshotIn returns the last applied Raft index and the revision of a master's store file.
func snapshotIn(t *testing.T, path string) (index uint64, rev crm.Rev) {
	t.Helper()
	read(t, path, func(tx *store.Tx) error {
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
func sealedIn(t *testing.T, path, id string) (v crm.Value) {
	t.Helper()
	rid, err := crm.ParseRecordID(id)
	must(t, err)
	read(t, path, func(tx *store.Tx) error {
		r, err := tx.Record(catalog.Contact, rid)
		if err == nil {
			v = r.Value(nationalID)
		}
		return err
	})
	return v
}

func read(t *testing.T, path string, fn func(*store.Tx) error) {
	t.Helper()
	db, err := store.Open(path, store.Options{ReadOnly: true})
	must(t, err)
	must(t, errors.Join(db.View(fn), db.Close()))
}
