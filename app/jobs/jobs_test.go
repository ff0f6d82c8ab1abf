package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// ended waits for the end of a job.
func ended(tb testing.TB, j *Jobs, id int) api.Job {
	tb.Helper()
	job, err := j.Get(tb.Context(), id, time.Minute)
	must(tb, err)
	if job.State.Active() {
		tb.Fatalf("job %d still is %s", id, job.State)
	}
	return job
}

// begin uploads a file and has it imported.
func begin(tb testing.TB, j *Jobs, content string, spec api.ImportSpec) int {
	tb.Helper()
	job, err := j.Upload(tb.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader(content))
	must(tb, err)
	job, err = j.Start(tb.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false)
	must(tb, err)
	return job.ID
}

var accounts = api.ImportSpec{Entity: "account"}

// A node that is killed at any edit of an import goes on with it when it is started
// again: nothing is made twice, and what was done is counted once.
func TestJobs_GoOnAfterKill(t *testing.T) {
	var b strings.Builder
	b.WriteString("external_id,name,employees,parent\n")
	for i := range 2500 { // two waves
		employees := "7"
		if i%1000 == 50 {
			employees = "many"
		}
		fmt.Fprintf(&b, "K%d,Account %d,%s,Group %d\n", i, i, employees, i%7)
	}
	spec := api.ImportSpec{Entity: "account", Map: []string{"parent=parent.name"}, CreateLinks: []string{"parent"}}
	for kill := 1; kill <= 25; kill += 4 {
		o := newOffice(t)
		dir, left := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
		j, stop := o.service(dir)
		edits := 0
		o.before = func() error {
			if edits++; edits == kill {
				must(t, os.CopyFS(left, os.DirFS(dir)))
			}
			if edits >= kill {
				return errors.New("killed")
			}
			return nil
		}
		id := begin(t, j, b.String(), spec)
		if job := ended(t, j, id); job.State != api.JobStopped {
			t.Fatalf("killed at edit %d of %d: %+v", kill, edits, job)
		}
		stop()
		o.before = nil
		j, _ = o.service(left)
		got := ended(t, j, id)
		if want := (api.Counts{Created: 2497, Failed: 3, Linked: 7}); got.State != api.JobDone || got.Counts != want {
			t.Errorf("killed at edit %d: %s %+v, want %+v", kill, got.State, got.Counts, want)
		}
		if n := len(o.accounts()); n != 2504 {
			t.Errorf("killed at edit %d: %d accounts", kill, n)
		}
		f := plain(t, j, filepath.Join(left, fmt.Sprint(id), failedName))
		if n := strings.Count(string(f), "\n"); n != 4 {
			t.Errorf("killed at edit %d: %d lines of failed rows", kill, n)
		}
	}
}

// An undo takes back creations and changes, but not what people have done since.
func TestJobs_Undo(t *testing.T) {
	o := newOffice(t)
	j, _ := o.service(t.TempDir())
	ended(t, j, begin(t, j, "external_id,name,phone\nA,Acme,+47 22 12 34 56\nB,Bolt,+47 22 12 34 57\n", accounts))
	before := o.accounts()
	id := begin(t, j, "external_id,name,phone\nA,Acme,\nB,Bolt,+47 11 11 11 11\nC,Cog,\nD,Dock,\nE,Ember,\nC,Cog,+47 33 33 33 33\n", accounts)
	if got := ended(t, j, id); got.Counts != (api.Counts{Created: 3, Updated: 3}) {
		t.Fatalf("%+v", got)
	}
	now := o.accounts()
	phone, email := field(o, "phone"), field(o, "email")
	o.edit(crm.Request{Actor: "bo", Ops: []crm.Op{
		{Kind: crm.OpPatch, Entity: now["Dock"].Entity, Record: now["Dock"].ID, Cells: []crm.Input{{Field: email, Value: crm.EmailValue("dock@example.com")}}},
		{Kind: crm.OpPatch, Entity: now["Bolt"].Entity, Record: now["Bolt"].ID, Cells: []crm.Input{{Field: phone, Value: crm.PhoneValue("+47 99 99 99 99")}}},
	}})
	linked := begin(t, j, "external_id,last_name,account\n1,Berg,E\n", api.ImportSpec{Entity: "contact"})
	ended(t, j, linked)
	_, err := j.Undo(id, app.Caller{Actor: "ana"})
	must(t, err)
	got := ended(t, j, id)
	if want := (api.ImportUndone{Deleted: 1, Restored: 2, Left: 3}); got.State != api.JobUndone || *got.Undo != want {
		t.Errorf("%s %+v, want %+v", got.State, *got.Undo, want)
	}
	why := map[string]string{}
	for _, l := range got.Left {
		why[l.Title] = l.Why
	}
	if diff := cmp.Diff(map[string]string{"Dock": "changed since by bo", "Bolt": "changed since by bo", "Ember": "a newer contact links to it"}, why); diff != "" {
		t.Error(diff)
	}
	now = o.accounts()
	if now["Cog"] != nil || now["Dock"] == nil || now["Ember"] == nil || !now["Acme"].Value(phone).Equal(before["Acme"].Value(phone)) || now["Bolt"].Value(phone).Str() != "+47 99 99 99 99" {
		t.Errorf("%v", now)
	}
	if _, err := j.Undo(id, app.Caller{Actor: "ana"}); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("undone twice: %v", err)
	}
}

// A busy node is one at which something else happens after the first edit of an import.
type busy struct {
	*office
	once sync.Once
	then func()
}

func (b *busy) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	r, err := b.office.Commit(ctx, req)
	b.once.Do(b.then)
	return r, err
}

// Who imports a file may go on working meanwhile: an undo takes back what the import did,
// and not what its author has entered.
func TestJobs_UndoLeavesWhatItsActorEntered(t *testing.T) {
	o := newOffice(t)
	o.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: 16, Record: crm.RecordID{1}, Cells: []crm.Input{
		{Field: field(o, "external_id"), Value: crm.TextValue("A")}, {Field: field(o, "name"), Value: crm.TextValue("Acme")}}}}})
	j, _ := o.service(t.TempDir())
	phone := field(o, "phone")
	j.use(&busy{office: o, then: func() {
		for _, name := range []string{"Acme", "Bolt"} {
			rec := o.accounts()[name]
			o.edit(crm.Request{Actor: "ana", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: rec.Entity, Record: rec.ID, Cells: []crm.Input{{Field: phone, Value: crm.PhoneValue("+47 99 99 99 99")}}}}})
		}
	}})
	id := begin(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\nB,Bolt,\nC,Cog,\n", accounts)
	ended(t, j, id)
	_, err := j.Undo(id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := ended(t, j, id); *got.Undo != (api.ImportUndone{Deleted: 1, Left: 2}) {
		t.Errorf("%+v %+v", *got.Undo, got.Left)
	}
	now := o.accounts()
	for _, name := range []string{"Acme", "Bolt"} {
		if now[name] == nil || now[name].Value(phone).Str() != "+47 99 99 99 99" {
			t.Errorf("%s: %v", name, now[name])
		}
	}
}

func field(o *office, name string) (id crm.FieldID) {
	_, err := o.Read(context.Background(), crm.Demand{}, func(rd *store.Reader) error {
		id = rd.Schema().Entity("account").Field(name).ID
		return nil
	})
	must(o.tb, err)
	return id
}

func TestJobs_CancelAndResume(t *testing.T) {
	o := newOffice(t)
	j, _ := o.service(t.TempDir())
	var b strings.Builder
	b.WriteString("external_id,name\n")
	for i := range 5000 {
		fmt.Fprintf(&b, "K%d,Account %d\n", i, i)
	}
	reached, goOn := make(chan struct{}), make(chan struct{})
	edits := 0
	o.before = func() error {
		if edits++; edits == 25 {
			close(reached)
			<-goOn
		}
		return nil
	}
	id := begin(t, j, b.String(), accounts)
	<-reached
	_, err := j.Cancel(id)
	must(t, err)
	close(goOn)
	got := ended(t, j, id)
	if got.State != api.JobStopped || got.Error != nil || got.Counts.Created == 0 || got.Counts.Created == 5000 {
		t.Fatalf("cancelled: %s %v %+v", got.State, got.Error, got.Counts)
	}
	_, err = j.Resume(id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := ended(t, j, id); got.State != api.JobDone || got.Counts != (api.Counts{Created: 5000}) {
		t.Errorf("resumed: %s %v %+v", got.State, got.Error, got.Counts)
	}
}

// An undo that is interrupted, or killed, goes on, and counts each record once.
func TestJobs_UndoGoesOn(t *testing.T) {
	for _, killed := range []bool{false, true} {
		o := newOffice(t)
		dir, left := t.TempDir(), filepath.Join(t.TempDir(), "jobs")
		j, stop := o.service(dir)
		ended(t, j, begin(t, j, "external_id,name,phone\nK1,Account 1,+47 11 11 11 11\nK2,Account 2,\n", accounts))
		var b strings.Builder
		b.WriteString("external_id,name,phone\n")
		for i := range 500 {
			fmt.Fprintf(&b, "K%d,Account %d,+47 22 22 22 22\n", i, i)
		}
		id := begin(t, j, b.String(), accounts)
		ended(t, j, id)
		k2 := o.accounts()["Account 2"]
		o.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: k2.Entity, Record: k2.ID, Cells: []crm.Input{{Field: field(o, "phone"), Value: crm.Value{}}}}}})
		edits := 0
		o.before = func() error {
			if edits++; edits < 3 {
				return nil
			}
			if edits == 3 {
				must(t, os.CopyFS(left, os.DirFS(dir)))
			}
			return errors.New("killed")
		}
		_, err := j.Undo(id, app.Caller{Actor: "ana"})
		must(t, err)
		if got := ended(t, j, id); got.State != api.JobStopped {
			t.Fatalf("%+v", got)
		}
		o.before = nil
		if killed {
			stop()
			j, _ = o.service(left)
		} else {
			_, err = j.Resume(id, app.Caller{Actor: "ana"})
			must(t, err)
		}
		if got := ended(t, j, id); got.State != api.JobUndone || *got.Undo != (api.ImportUndone{Deleted: 498, Restored: 1, Left: 1}) || len(got.Left) != 1 {
			t.Errorf("killed %v: %s %+v %v", killed, got.State, *got.Undo, got.Left)
		}
		if n := len(o.accounts()); n != 2 {
			t.Errorf("killed %v: %d accounts stay", killed, n)
		}
	}
}

// What records had that have left the node is in no file of a job any more, and the rest can
// be taken back.
func TestJobs_Purge(t *testing.T) {
	leaves := func(o *office, acme *crm.Record) {
		must(t, o.base.Update(func(tx *store.Tx) error {
			_, err := tx.Drop(acme.Entity, acme.ID)
			return err
		}))
	}
	isErased := func(o *office, acme *crm.Record) {
		o.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityErasure, Record: crm.RecordID{9},
			Cells: []crm.Input{{Field: crm.ErasureRecords, Value: crm.ChoicesValue("account:" + acme.ID.String())}, {Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)}}}}})
	}
	for i, goes := range []func(*office, *crm.Record){leaves, isErased} {
		erased := i == 1
		o := newOffice(t)
		dir := t.TempDir()
		j, _ := o.service(dir)
		ended(t, j, begin(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\nB,Bolt,+47 22 22 22 22\n", accounts))
		id := begin(t, j, "external_id,name,phone\nA,Acme,\nB,Bolt,\nC,Cog,\n", accounts)
		ended(t, j, id)
		goes(o, o.accounts()["Acme"])
		must(t, j.Purge(t.Context()))
		b := plain(t, j, filepath.Join(dir, fmt.Sprint(id), editsName))
		if bytes.Contains(b, []byte("11 11 11 11")) || !bytes.Contains(b, []byte("22 22 22 22")) {
			t.Errorf("the file of edits has %q", b)
		}
		_, err := j.Undo(id, app.Caller{Actor: "ana"})
		must(t, err)
		if got := ended(t, j, id); *got.Undo != (api.ImportUndone{Deleted: 1, Restored: 1}) {
			t.Errorf("%+v", *got.Undo)
		}
		again := ended(t, j, begin(t, j, "external_id,name,phone\nA,Acme,+47 11 11 11 11\n", accounts))
		if back := again.Counts.Created == 1; back == erased || erased && again.First[0].Code != crm.CodeErased {
			t.Errorf("after it was erased (%v) the old file makes %+v %+v", erased, again.Counts, again.First)
		}
	}
}

// A job stands still while others are purged, and goes on.
func TestJobs_PurgeMeetsJob(t *testing.T) {
	o := newOffice(t)
	j, _ := o.service(t.TempDir())
	purged := make(chan error, 1)
	b := &busy{office: o, then: func() {
		go func() { purged <- j.Purge(context.Background()) }()
		for j.waiting() != nil {
			runtime.Gosched()
		}
	}}
	j.use(b)
	id := begin(t, j, "external_id,name\n"+strings.Repeat("A,Acme\nB,Bolt\nA,Ajax\n", 50), accounts)
	if got := ended(t, j, id); got.State != api.JobDone || got.Counts.Rows() != 150 {
		t.Errorf("%s %+v %v", got.State, got.Counts, got.Error)
	}
	must(t, <-purged)
}

// A deaf node cannot be read yet, as one whose replica is being filled.
type deaf struct {
	*office
	asked chan struct{}
	once  sync.Once
	hears atomic.Bool
}

func (d *deaf) Read(ctx context.Context, demand crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	if d.hears.Load() {
		return d.office.Read(ctx, demand, fn)
	}
	d.once.Do(func() { close(d.asked) })
	return crm.Freshness{}, &crm.Error{Code: crm.CodeUnavailable}
}

// A job that is cancelled while the node gets ready does not begin then.
func TestJobs_CancelBeforeTheNodeIsReady(t *testing.T) {
	o := newOffice(t)
	d := &deaf{office: o, asked: make(chan struct{})}
	d.hears.Store(true)
	j, _ := o.service(t.TempDir())
	j.use(d)
	job, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader("external_id,name\nA,Acme\n"))
	must(t, err)
	plan, err := j.Survey(t.Context(), job.ID, accounts)
	must(t, err)
	d.hears.Store(false)
	_, err = j.turn(job.ID, app.Caller{}, func(w *work) error {
		w.State, w.Spec, w.plan = api.JobWaiting, accounts, plan
		return nil
	})
	must(t, err)
	<-d.asked
	_, err = j.Cancel(job.ID)
	must(t, err)
	d.hears.Store(true)
	ended(t, j, begin(t, j, "external_id,name\nB,Bolt\n", accounts))
	if got, err := j.Get(t.Context(), job.ID, 0); err != nil || got.State != api.JobStopped || len(o.accounts()) != 1 {
		t.Errorf("%s, %d accounts, %v", got.State, len(o.accounts()), err)
	}
}

// Memory goes with what is looked up together, and not with the file, however long its rows
// are, and however many cells they have.
func TestImport_LongRows(t *testing.T) {
	o := newOffice(t)
	j, _ := o.service(t.TempDir())
	for name, row := range map[string]string{"long": "A," + strings.Repeat("x", 900<<10) + "\n", "wide": "A" + strings.Repeat(",", 300<<10) + "\n"} {
		job, err := j.Upload(t.Context(), name+".csv", app.Caller{Actor: "ana"}, strings.NewReader("external_id,name\n"+strings.Repeat(row, 30)))
		must(t, err)
		plan, err := j.Survey(t.Context(), job.ID, accounts)
		must(t, err)
		waves, most := 0, 0
		must(t, plan.Run(t.Context(), importer.Run{Node: o, Dry: true, Done: func(_ int64, f importer.Fates) error {
			size := 0
			for _, p := range f.Problems {
				size += 16 * len(p.Cells)
				for _, c := range p.Cells {
					size += len(c)
				}
			}
			waves, most = waves+1, max(most, size)
			return nil
		}}))
		if waves == 0 || most > 22<<20 {
			t.Errorf("%s rows: %d bytes are held in one of %d waves", name, most, waves)
		}
	}
}

func TestJobs_UploadsAreBounded(t *testing.T) {
	o := newOffice(t)
	dir := t.TempDir()
	j, _ := o.service(dir)
	j.cfg.MaxFile = 10
	if _, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader("name\nAcme AS\n")); crm.CodeOf(err) != crm.CodeTooLarge {
		t.Errorf("a large file: %v", err)
	}
	j.cfg.MinFree = 1 << 60
	if _, err := j.Upload(t.Context(), "a.csv", app.Caller{Actor: "ana"}, strings.NewReader("name\n")); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("a full disk: %v", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("refused uploads leave %v, %v", left, err)
	}
}

func TestJobs_AreForgotten(t *testing.T) {
	o := newOffice(t)
	dir := t.TempDir()
	j, stop := o.service(dir)
	id := begin(t, j, "external_id,name\nA,Acme\n", accounts)
	ended(t, j, id)
	stop()
	must(t, os.Mkdir(filepath.Join(dir, "7"), 0o700)) // an upload that broke off
	left := filepath.Join(dir, fmt.Sprint(id), fileName)
	must(t, os.WriteFile(left, nil, 0o600)) // as by a crash at the end of the import
	j, err := Open(j.cfg)
	must(t, err)
	if list := j.List(); len(list) != 1 || list[0].Counts.Created != 1 {
		t.Errorf("after a restart: %+v", list)
	}
	if _, err := os.Stat(left); err == nil {
		t.Error("the file of an import that is done stays")
	}
	j.cfg.Now = func() time.Time { return noon.Add(15 * 24 * time.Hour) }
	j.clean()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 || len(j.List()) > 0 {
		t.Errorf("after 15 days there are %v, %v", left, err)
	}
}

func TestEdits_TornBlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "edits")
	j := &Jobs{cfg: Config{Keys: &keys}}
	l, _, err := j.openEdits(path, 0)
	must(t, err)
	first := []importer.Edit{{Entity: 16, Record: crm.RecordID{1}}, {Entity: 17, Record: crm.RecordID{2}, Changes: []importer.Change{{Field: 20, Was: crm.Value{}, Is: crm.TextValue("x")}}}}
	second := []importer.Edit{{Entity: 16, Record: crm.RecordID{3}}}
	must(t, l.add(first))
	whole := l.size
	must(t, l.add(second))
	must(t, l.f.Close())
	b, err := os.ReadFile(path)
	must(t, err)
	for end := vaultHead + whole; end <= int64(len(b)); end++ {
		must(t, os.WriteFile(path, b[:end], 0o600))
		l, begun, err := j.openEdits(path, 0)
		must(t, err)
		want := first
		if end == int64(len(b)) {
			want = append(want[:2:2], second...)
		}
		if diff := cmp.Diff(want, begun, cmp.Comparer(crm.Value.Equal)); diff != "" {
			t.Errorf("cut at %d: %s", end, diff)
		}
		must(t, l.f.Close())
	}
}

// What records had before may be much longer than what they get.
func TestEdits_LongValues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "edits")
	j := &Jobs{cfg: Config{Keys: &keys}}
	l, _, err := j.openEdits(path, 0)
	must(t, err)
	long := crm.TextValue(strings.Repeat("x", 1<<20))
	edits := make([]importer.Edit, maxBlock>>20+1)
	for i := range edits {
		edits[i] = importer.Edit{Entity: 16, Record: crm.RecordID{byte(i)}, Changes: []importer.Change{{Field: 20, Was: long}}}
	}
	must(t, l.add(edits))
	must(t, l.f.Close())
	l, begun, err := j.openEdits(path, 0)
	must(t, err)
	if len(begun) != len(edits) {
		t.Errorf("%d of %d edits are found again", len(begun), len(edits))
	}
	must(t, l.f.Close())
}

// A file with a sealed column is refused whole where no row of it could be sealed; it goes in
// without that column, and with it once there are keys.
func TestJobs_WithoutKeys(t *testing.T) {
	o := newOffice(t)
	missing := error(&crm.Error{Code: "keys_missing", Message: "no keys"})
	o.sealing = func() error { return missing }
	j, _ := o.service(t.TempDir())
	job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader("name,vat\nAcme,PT500000000\n"))
	must(t, err)
	spec := api.ImportSpec{Entity: "account", Map: []string{"vat=tax_id"}}
	if _, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false); crm.CodeOf(err) != "keys_missing" || !strings.Contains(err.Error(), "tax_id") {
		t.Errorf("an import without keys: %v", err)
	}
	missing = nil
	if plan, err := j.Survey(t.Context(), job.ID, spec); err != nil || j.mayFill(plan) != nil {
		t.Errorf("with keys: %v, %v", err, j.mayFill(plan))
	}
	missing = errors.New("no keys")
	spec.Map = []string{"vat="}
	_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, spec, false)
	must(t, err)
	if job = ended(t, j, job.ID); job.State != api.JobDone || job.Counts.Created != 1 {
		t.Errorf("without the column: %+v", job)
	}
}

// A restarted is a master with an edit in its log that only a leader read waits for.
type restarted struct {
	*office
	apply func()
}

func (r restarted) Read(ctx context.Context, d crm.Demand, fn func(*store.Reader) error) (crm.Freshness, error) {
	if d.Level == crm.Leader {
		r.apply()
	}
	return r.office.Read(ctx, d, fn)
}

// After a crash, a job at a master must see the edits that it had sent, or it repeats them.
func TestJobs_MasterAppliesItsLogFirst(t *testing.T) {
	const rows = "external_id,name\nA,Acme\n"
	o := newOffice(t)
	earlier, _ := o.service(t.TempDir())
	apply := sync.OnceFunc(func() { ended(t, earlier, begin(t, earlier, rows, accounts)) })
	cfg := earlier.cfg
	cfg.Dir, cfg.App = t.TempDir(), app.New(app.Config{Node: restarted{o, apply}, Master: true})
	j, err := Open(cfg)
	must(t, err)
	var running sync.WaitGroup
	running.Go(func() { j.Run(t.Context()) })
	t.Cleanup(running.Wait)
	if got := ended(t, j, begin(t, j, rows, accounts)); got.Counts != (api.Counts{Unchanged: 1}) {
		t.Errorf("counts are %+v, want the row unchanged", got.Counts)
	}
}
