package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/test/s3test"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantCode(t *testing.T, err error, code crm.Code) {
	t.Helper()
	if crm.CodeOf(err) != code {
		t.Errorf("got %v, want code %s", err, code)
	}
}

func newKey(t *testing.T) *age.X25519Identity {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	must(t, err)
	return key
}

type noKeys struct{}

func (noKeys) RecoveryKey() string     { return "" }
func (noKeys) Version() uint64         { return 0 }
func (noKeys) Encode() ([]byte, error) { return nil, nil }

// A testMaster is a scheduler whose snapshots are one file of data.
type testMaster struct {
	*Scheduler
	key            *age.X25519Identity
	data           []byte
	files          []blob.ID // those that the snapshots need
	blobs          blob.Dir
	clockOffset    time.Duration // added to the current time
	timeline       uint64
	forks          []crm.Fork
	rev, announced crm.Rev
	announceErr    error // returned by Announce
}

func newTestMaster(t *testing.T, settings Settings, cluster string, node crm.NodeID) *testMaster {
	t.Helper()
	s := &testMaster{key: newKey(t), data: []byte("Acme owes us money"), blobs: blob.Dir(t.TempDir())}
	settings.Recipients, settings.Every, settings.Keep = []string{s.key.Recipient().String()}, time.Hour, backupset.Retention{Last: 2}
	now := func() time.Time { return time.Now().Add(s.clockOffset) }
	var err error
	s.Scheduler, err = NewScheduler(Config{
		Settings: settings, AllowedNetworks: s3test.Loopback, Cluster: cluster, Node: node,
		WorkDir: filepath.Join(t.TempDir(), "work"), CheckReady: func() error { return nil },
		Now: now, Logger: slog.New(slog.DiscardHandler), Metrics: NewMetrics(prometheus.NewRegistry()),
		Keys:        noKeys{},
		RequiredRev: func() crm.Rev { return 0 },
		Timeline:    func() uint64 { return s.timeline },
		OpenFile:    func(ctx context.Context, id blob.ID) (io.ReadCloser, error) { return s.blobs.Open(ctx, id) },
		TakeSnapshot: func(_ context.Context, dir string) (Snapshot, error) {
			s.rev++
			announce := func(context.Context) error { s.announced = s.rev; return s.announceErr }
			return Snapshot{backupset.Position{Cluster: cluster, Timeline: s.timeline, Rev: s.rev, CreatedAt: now()},
				s.forks, s.files, announce}, os.WriteFile(filepath.Join(dir, "data"), s.data, 0o600)
		},
	})
	must(t, err)
	return s
}

// backupAfter advances the clock by d and takes a backup.
func (s *testMaster) backupAfter(t *testing.T, d time.Duration) backupset.Result {
	t.Helper()
	s.clockOffset += d
	result, err := s.Backup(t.Context())
	must(t, err)
	return result
}

func (s *testMaster) put(t *testing.T, object, text string) {
	t.Helper()
	must(t, s.target.objects.Put(t.Context(), object, strings.NewReader(text), int64(len(text))))
}

func (s *testMaster) find(t *testing.T, name string) (backupset.Manifest, error) {
	t.Helper()
	inv, err := s.target.Inventory(t.Context())
	must(t, err)
	return inv.Find(name)
}

func (s *testMaster) wantRestorable(t *testing.T, m backupset.Manifest) {
	t.Helper()
	dir := t.TempDir()
	must(t, s.target.Fetch(t.Context(), m, []byte(s.key.String()), dir))
	if got, err := os.ReadFile(filepath.Join(dir, "data")); err != nil || !bytes.Equal(got, s.data) {
		t.Errorf("restored %d bytes, want %d; %v", len(got), len(s.data), err)
	}
}

// testTargetLifecycle is the conformance test for every kind of target.
func testTargetLifecycle(t *testing.T, settings Settings) {
	ctx, s := t.Context(), newTestMaster(t, settings, "tp-1", 1)
	_, err := s.find(t, "")
	wantCode(t, err, crm.CodeNotFound)
	inProgress := backupName("tp-1", time.Now(), 2) + archiveExt
	for _, object := range []string{"notes.txt", inProgress, backupName("tp-1", time.Now().AddDate(0, 0, -2), 2) + archiveExt} {
		s.put(t, object, "half")
	}
	first, second, third := s.backupAfter(t, 0), s.backupAfter(t, time.Hour), s.backupAfter(t, time.Hour)
	remaining, err := s.target.objects.List(ctx, "")
	must(t, err)
	want := []string{"notes.txt", inProgress, second.Name + manifestExt, second.Name + archiveExt, third.Name + manifestExt, third.Name + archiveExt}
	if !slices.Equal(remaining, want) || !slices.Equal(third.Removed, []string{first.Name}) || s.announced != 3 {
		t.Errorf("target holds %v, want %v; removed %v, announced %d", remaining, want, third.Removed, s.announced)
	}
	m, err := s.find(t, "")
	must(t, err)
	s.wantRestorable(t, m)
	wantCode(t, s.target.Fetch(ctx, m, []byte(newKey(t).String()), t.TempDir()), CodeIdentity)

	must(t, s.target.RecordDrill(ctx, m, time.Unix(1234, 0)))
	restarted := newTestMaster(t, settings, "tp-1", 1)
	restarted.clockOffset = s.clockOffset
	_, err = restarted.Schedule(ctx)
	must(t, err)
	metrics := restarted.cfg.Metrics
	for gauge, want := range map[*prometheus.GaugeVec]int64{
		metrics.lastBackupTime:    third.CreatedAt.Unix(),
		metrics.lastRev:           3,
		metrics.lastDrillTime:     1234,
		metrics.recoverableWindow: int64(third.CreatedAt.UTC().Sub(second.CreatedAt).Seconds()),
	} {
		if got := int64(testutil.ToFloat64(gauge)); got != want {
			t.Errorf("a gauge is %d after a restart, want %d", got, want)
		}
	}

	s.put(t, m.Name+archiveExt, strings.Repeat("x", int(m.Size)))
	wantCode(t, s.target.Verify(ctx, m), crm.CodeCorrupt)
	s.put(t, m.Name+manifestExt, "{")
	_, err = s.find(t, "")
	wantCode(t, err, crm.CodeCorrupt)

	other := newTestMaster(t, settings, "tp-2", 1)
	other.backupAfter(t, 3*time.Hour)
	other.backupAfter(t, time.Hour)
	_, err = s.find(t, "")
	wantCode(t, err, crm.CodeInvalid)
	s.wantRestorable(t, second.Manifest)
}

func TestDirectory(t *testing.T) { testTargetLifecycle(t, Settings{Target: t.TempDir()}) }

// Opening a named pipe blocks, like a network share whose server is down. The master must still be able to
// stop.
func TestDirectory_AShareThatHangs(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "stuck")
	must(t, syscall.Mkfifo(pipe, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stuck := &Target{objects: directory{path: dir, rights: dirowner.Unchanged}}
	if _, err := stuck.getJSON(ctx, "stuck", new(backupset.Manifest)); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	writer, err := os.OpenFile(pipe, os.O_WRONLY, 0)
	must(t, err)
	must(t, writer.Close())
}

func TestBackup_AnnouncesAndPrunesOnlyWhenSafe(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "unmounted")
	s := newTestMaster(t, Settings{Target: dir}, "tp-1", 1)
	_, err := s.Backup(t.Context())
	wantCode(t, err, CodeTarget)
	if _, err := os.Stat(s.cfg.WorkDir); s.announced != 0 || err == nil {
		t.Errorf("announced %d; stat of the plaintext work directory: %v", s.announced, err)
	}
	must(t, os.Mkdir(dir, 0o700))
	s.announceErr = errors.New("no leader")
	for range 3 {
		s.backupAfter(t, time.Hour)
	}
	if schedule, err := s.Schedule(t.Context()); err != nil || schedule.Backups != 3 || schedule.Failure == nil || schedule.Failure.Error != "no leader" {
		t.Errorf("%+v, %v", schedule, err)
	}
	s.clockOffset += time.Hour
	newTestMaster(t, Settings{Target: dir}, "tp-1", 2).backupAfter(t, s.clockOffset)
	if schedule, err := s.Schedule(t.Context()); err != nil || schedule.Failure != nil {
		t.Errorf("after another master's backup: %+v, %v", schedule.Failure, err)
	}
}

// The old masters are only partitioned from the restored one, and can still write to the target.
func TestBackup_CompetingTimelines(t *testing.T) {
	settings := Settings{Target: t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		old, restored := newTestMaster(t, settings, "tp-1", 1), newTestMaster(t, settings, "tp-1", 2)
		old.cfg.Settings.Keep.Daily, restored.cfg.Settings.Keep.Daily, restored.timeline = 2, 2, 7
		wantDue := func(when string) {
			if schedule, err := restored.Schedule(t.Context()); err != nil || schedule.Next.After(restored.cfg.Now()) {
				t.Errorf("%s the next backup is delayed until %v, %v", when, schedule.Next, err)
			}
		}
		old.backupAfter(t, -time.Hour) // yesterday: virtual time begins at midnight
		old.backupAfter(t, time.Hour)
		wantDue("after the restore")
		announced := restored.backupAfter(t, time.Minute)
		if m, err := restored.find(t, ""); err != nil || m.Name != announced.Name {
			t.Errorf("the latest is %s, want %s; %v", m.Name, announced.Name, err)
		}
		for range 3 {
			old.backupAfter(t, time.Hour)
		}
		restored.wantRestorable(t, announced.Manifest)
		restored.clockOffset = old.clockOffset
		wantDue("while the old masters run")
		_, err := restored.find(t, "")
		wantCode(t, err, crm.CodeInvalid)
	})
}

func TestBackup_KeepsTheSourceOfARestore(t *testing.T) {
	settings := Settings{Target: t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		s := newTestMaster(t, settings, "tp-1", 1)
		s.cfg.Settings.Keep.Daily, s.timeline = 3, 1
		s.backupAfter(t, 0)
		source := s.backupAfter(t, time.Minute)
		s.backupAfter(t, time.Minute)
		s.timeline, s.forks = 7, []crm.Fork{{Timeline: 1, Rev: source.Rev}}
		for _, d := range []time.Duration{time.Minute, time.Minute, time.Minute, time.Hour, time.Hour, 24 * time.Hour} {
			s.backupAfter(t, d)
		}
		s.wantRestorable(t, source.Manifest)
		if last := s.backupAfter(t, 24*time.Hour); !slices.Contains(last.Removed, source.Name) {
			t.Errorf("removed %v on the third day, want %s too", last.Removed, source.Name)
		}
	})
}

func TestBackup_WrongClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	s := newTestMaster(t, Settings{Target: t.TempDir()}, "tp-1", 1)
	s.backupAfter(t, year)
	s.backupAfter(t, time.Hour)
	good := s.backupAfter(t, -year)
	if m, err := s.find(t, ""); err != nil || m.Name != good.Name {
		t.Errorf("the latest is %s, want %s; %v", m.Name, good.Name, err)
	}
	if schedule, err := s.Schedule(t.Context()); err != nil || schedule.Next.After(good.CreatedAt.Add(2*time.Hour)) {
		t.Errorf("the next is due at %v, %v", schedule.Next, err)
	}
}

func TestRun_MastersShareATarget(t *testing.T) {
	settings := Settings{Target: filepath.Join(t.TempDir(), "late")}
	synctest.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		run := func(s *testMaster, d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			running.Go(func() { defer cancel(); _ = s.Run(ctx) })
		}
		a, b := newTestMaster(t, settings, "tp-1", 1), newTestMaster(t, settings, "tp-1", 2)
		run(a, 210*time.Minute)
		<-time.After(10 * time.Minute)
		must(t, os.Mkdir(settings.Target, 0o700))
		<-time.After(20 * time.Minute)
		run(b, 5*time.Hour)
		running.Wait()
		// Master a fails at minutes 0, 1, 3 and 7, and then takes the backups for hours 0 to 3. After it stops,
		// master b takes those for hours 4 and 5.
		if failed := testutil.ToFloat64(a.cfg.Metrics.failures); failed != 4 || a.announced != 4 || b.announced != 2 {
			t.Errorf("%v failures, then %d and %d backups; want 4, 4 and 2", failed, a.announced, b.announced)
		}
	})
}

func TestRetention(t *testing.T) {
	var list []backupset.Manifest
	keep := backupset.Retention{Last: 2, Daily: 3, Weekly: 3, Monthly: 3}
	for at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC); at.Month() < time.May; at = at.Add(12 * time.Hour) {
		list = slices.Insert(list, 0, backupset.Manifest{Name: at.Format("Mon 01-02 15h"), Position: backupset.Position{CreatedAt: at}})
		for _, expiredBackup := range expiredBackups(keep, 12*time.Hour, list) {
			list = slices.DeleteFunc(list, func(m backupset.Manifest) bool { return m.Name == expiredBackup.Name })
		}
	}
	want := []string{"Thu 04-30 12h", "Thu 04-30 00h", "Wed 04-29 12h", "Tue 04-28 12h", "Sun 04-26 12h", "Sun 04-19 12h", "Tue 03-31 12h", "Sat 02-28 12h"}
	if !slices.EqualFunc(list, want, func(m backupset.Manifest, name string) bool { return m.Name == name }) {
		t.Errorf("kept %v, want %v", list, want)
	}
}

func TestRetention_BurstKeepsTheScheduledBackups(t *testing.T) {
	var list []backupset.Manifest
	for _, minute := range []int{0, 60, 120, 130, 131, 132, 133} {
		at := time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC)
		list = slices.Insert(list, 0, backupset.Manifest{Name: at.Format("15:04"), Position: backupset.Position{CreatedAt: at}})
	}
	got, want := expiredBackups(backupset.Retention{Last: 2}, time.Hour, list), []string{"02:11", "02:10", "00:00"}
	if !slices.EqualFunc(got, want, func(m backupset.Manifest, name string) bool { return m.Name == name }) {
		t.Errorf("expired %v, want %v", got, want)
	}
}

func TestSettings_BadInput(t *testing.T) {
	key := newKey(t)
	for want, edit := range map[string]func(*Settings){
		"absolute path":         func(s *Settings) { s.Target = "backups" },
		"target:":               func(s *Settings) { s.Target = "" },
		"without credentials":   func(s *Settings) { s.Target = "s3://me:SECRET@bucket" },
		`parameter "key"`:       func(s *Settings) { s.Target = "s3://bucket?key=SECRET" },
		"endpoint":              func(s *Settings) { s.Target = "s3://bucket?endpoint=host:9000" },
		"not an age public key": func(s *Settings) { s.Recipients = []string{key.String()} },
		"every:":                func(s *Settings) { s.Every = 0 },
		"keep:":                 func(s *Settings) { s.Keep.Last = 0 },
	} {
		s := DefaultSettings()
		s.Target, s.Recipients = "s3://bucket/crm", []string{key.Recipient().String()}
		must(t, s.Validate())
		edit(&s)
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("got %v, want %q and no secret", err, want)
		}
	}
}

func TestUnpack_AcceptsOnlyRegularFiles(t *testing.T) {
	key := newKey(t)
	for _, h := range []tar.Header{{Name: "../outside"}, {Name: "/outside"}, {Name: "link", Typeflag: tar.TypeSymlink, Linkname: "/"}} {
		var b bytes.Buffer
		encrypted, err := age.Encrypt(&b, key.Recipient())
		must(t, err)
		compressed, err := zstd.NewWriter(encrypted)
		must(t, err)
		files := tar.NewWriter(compressed)
		must(t, errors.Join(files.WriteHeader(&h), files.Close(), compressed.Close(), encrypted.Close()))
		if err := unpack(&b, t.TempDir(), []age.Identity{key}); err == nil || !strings.Contains(err.Error(), "not a regular file") {
			t.Errorf("%s: %v", h.Name, err)
		}
	}
}

func TestScheduler_CreatesTargetOnceItsParentExists(t *testing.T) {
	for _, create := range []bool{false, true} {
		parent := filepath.Join(t.TempDir(), "volume")
		s := newTestMaster(t, Settings{Target: filepath.Join(parent, "acme")}, "tp-1", 1)
		cfg := s.cfg
		cfg.CreateTarget = create
		scheduler, err := NewScheduler(cfg)
		must(t, err)
		if _, err := scheduler.Backup(t.Context()); crm.CodeOf(err) != CodeTarget {
			t.Errorf("create %v, without the parent: got %v, want %s", create, err, CodeTarget)
		}
		must(t, os.Mkdir(parent, 0o700))
		if _, err := scheduler.Backup(t.Context()); (err == nil) != create {
			t.Errorf("create %v, with the parent: got the error %v", create, err)
		}
	}
}

// slowKeys change all the time, and take two seconds to encode.
type slowKeys struct {
	noKeys
	encoded atomic.Uint64
}

func (k *slowKeys) Version() uint64 { return 1 + k.encoded.Load() }

func (k *slowKeys) Encode() ([]byte, error) {
	<-time.After(2 * time.Second)
	k.encoded.Add(1)
	return nil, nil
}

func TestWatchKeys_PausesInProportionToTheLastUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, keys := newTestMaster(t, Settings{Target: t.TempDir()}, "tp-1", 1), &slowKeys{}
		s.backupAfter(t, 0)
		s.cfg.Keys = keys
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.watchKeys(ctx, nil)
		if got := keys.encoded.Load(); got != 3 {
			t.Errorf("got %d uploads in a minute, want 3: after 1, 23 and 45 seconds", got)
		}
	})
}
