package audit

import (
	"bytes"
	cryptorand "crypto/rand"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

type testCluster struct {
	testing.TB
	ca    *auth.CA
	rand  *rand.Rand
	forks []int64
}

func newTestCluster(tb testing.TB) *testCluster {
	ca, err := auth.NewCA("shop", start, cryptorand.Reader)
	must(tb, err)
	return &testCluster{TB: tb, ca: ca, rand: rand.New(rand.NewPCG(1, 2))}
}

func (c *testCluster) logConfig(node crm.NodeID) Config { return c.logConfigAs(auth.RoleReplica, node) }

func (c *testCluster) logConfigAs(role auth.Role, node crm.NodeID) Config {
	key, err := auth.NewKey()
	must(c, err)
	request, err := auth.NewCSR(key)
	must(c, err)
	cert, err := c.ca.Sign(request, auth.Identity{Cluster: "shop", Role: role, Site: "lisbon", Node: uint32(node)}, start, time.Hour)
	must(c, err)
	n, err := auth.NewNodeCert(cert, key)
	must(c, err)
	return Config{Dir: filepath.Join(c.TempDir(), "audit"), Node: node, Signer: n.NoteSigner(), Sign: n.SignStatement, SegmentSize: 8 << 10}
}

func (c *testCluster) newArchive() *Archive {
	onFork := func(_ crm.NodeID, entry int64) { c.forks = append(c.forks, entry) }
	return c.reopen(&Archive{cfg: ArchiveConfig{LogDir: filepath.Join(c.TempDir(), "audit"), CA: c.ca.Cert, OnFork: onFork}})
}

func (c *testCluster) reopen(a *Archive) *Archive {
	a, err := OpenArchive(a.cfg)
	must(c, err)
	return a
}

// write adds n entries and returns their first excerpt.
func (c *testCluster) write(l *Log, n int) []byte {
	r := l.NewReader(l.Size())
	for range n {
		must(c, l.Add(typicalEntry(c.rand, int(l.Size()))))
	}
	x, err := r.Next()
	must(c, err)
	return x.Data
}

func sendTo(a *Archive, node crm.NodeID, r *Reader) error {
	_, err := r.Send(func(x Excerpt) (int64, error) { return a.Receive(node, x.Data, r.log == nil) })
	return err
}

func (c *testCluster) lines(dir string) (out []string) {
	for m, err := range (&Searcher{Dir: dir}).Read(Query{}) {
		must(c, err)
		out = append(out, string(m.AppendLine(nil)))
	}
	slices.Sort(out)
	return out
}

// wantEntries checks that the node with a log in dir has each entry of the logs once, and that its archive is intact.
func (c *testCluster) wantEntries(dir string, logs ...*Log) {
	c.Helper()
	var want []string
	for _, l := range logs {
		want = append(want, c.lines(l.cfg.Dir)...)
	}
	slices.Sort(want)
	if got, want := c.lines(dir), slices.Compact(want); !slices.Equal(got, want) {
		c.Fatalf("got %d entries, which differ from the %d in the logs", len(got), len(want))
	}
	if _, finding, err := (&Searcher{Dir: dir}).VerifyArchive(c.ca.Cert); finding != nil || err != nil {
		c.Fatal(finding, err)
	}
}

func TestArchive_StoresEachEntryOnce(t *testing.T) {
	c := newTestCluster(t)
	l, a := mustOpen(t, c.logConfig(4)), c.newArchive()
	parts := [][]byte{c.write(l, 100), c.write(l, 100), c.write(l, 100), c.write(l, 100)}
	for _, want := range []int{300, 0} {
		if added, err := a.Add(4, parts[2], parts[3], parts[0]); added != want || err != nil {
			t.Fatalf("added %d, %v, want %d", added, err, want)
		}
	}
	s := &Searcher{Dir: a.cfg.LogDir}
	if got, err := s.Coverage(nil); err != nil || got[0].Missing != 100 {
		t.Errorf("got %+v, %v, want 100 missing entries", got, err)
	}
	// A crash leaves half a batch.
	segment := filepath.Join(archiveDir(s.Dir), "4-1", segmentName(200))
	b, err := os.ReadFile(segment)
	must(t, err)
	must(t, os.WriteFile(segment, append(b, fillBatchHeader(make([]byte, 900))[:500]...), 0o600))
	c.write(l, 1)
	must(t, sendTo(c.reopen(a), 4, l.NewReader(400)))
	c.wantEntries(s.Dir, l)
	if got, err := s.Coverage(nil); err != nil || got[0].Missing > 0 || got[0].Forked || got[0].CompleteUntil.IsZero() || c.forks != nil {
		t.Errorf("got %+v, %v and forks %v, want a complete log", got, err, c.forks)
	}
	must(t, os.WriteFile(segment, b, 0o600))
	if _, finding, err := s.VerifyArchive(c.ca.Cert); finding == nil || finding.Kind != Truncated {
		t.Errorf("after removing an entry: got %v, %v", finding, err)
	}
}

func TestArchive_KeepsBothVersionsOfACopiedDisk(t *testing.T) {
	c := newTestCluster(t)
	cfg, a, other := c.logConfig(4), c.newArchive(), c.newArchive()
	original := mustOpen(t, cfg)
	c.write(original, 300)
	cfg.Dir = t.TempDir()
	must(t, os.CopyFS(cfg.Dir, os.DirFS(original.cfg.Dir)))
	logs := []*Log{original, mustOpen(t, cfg)}
	for i := range 6 {
		c.write(logs[i%2], 50+i*37%60)
		must(t, sendTo(a, 4, logs[i%2].NewReader(logs[i%2].Size()-10)))
		copies, err := a.Copies()
		must(t, err)
		for _, stored := range slices.Backward(copies) {
			must(t, sendTo(other, 4, stored.NewReader()))
		}
	}
	c.wantEntries(a.cfg.LogDir, logs...)
	c.wantEntries(other.cfg.LogDir, logs...)
	if got, err := (&Searcher{Dir: other.cfg.LogDir}).Coverage(nil); err != nil || !got[0].Forked || !slices.Equal(c.forks, []int64{300}) {
		t.Errorf("got %+v, %v and forks %v, want one at 300", got, err, c.forks)
	}
}

func TestArchive_RefusesForgeries(t *testing.T) {
	c := newTestCluster(t)
	a, valid := c.newArchive(), c.write(mustOpen(t, c.logConfig(4)), 10)
	forge := func(change func(*excerpt)) []byte {
		x, err := decodeExcerpt(valid)
		must(t, err)
		change(x)
		p, packed := newPacker(), []byte(nil)
		for i, e := range x.entries {
			packed = p.append(packed, &e, fingerprintOf(leafHash(e.AppendLine([]byte{0})), x.before.size+int64(i)))
		}
		return x.encode(packed)
	}
	for name, data := range map[string][]byte{
		"another node":    c.write(mustOpen(t, c.logConfig(5)), 10),
		"another cluster": c.write(mustOpen(t, newTestCluster(t).logConfig(4)), 10),
		"unsigned":        forge(func(x *excerpt) { x.statement = nil }),
		"edited":          forge(func(x *excerpt) { x.entries[3].Actor = "eve" }),
		"without the end": forge(func(x *excerpt) { x.entries = x.entries[:9] }),
		"without the start": forge(func(x *excerpt) {
			x.before.add(x.leaves[0], nil)
			x.entries = x.entries[1:]
		}),
	} {
		_, receiveErr := a.Receive(4, data, false)
		if _, err := a.Add(4, data); crm.CodeOf(err) != crm.CodeTampered || crm.CodeOf(receiveErr) != crm.CodeTampered || a.Bytes() > 0 {
			t.Errorf("%s: got %v and %v", name, err, receiveErr)
		}
	}
	bomb := forge(func(x *excerpt) { x.entries = slices.Repeat([]Entry{{Reason: strings.Repeat("x", 1<<20)}}, 17) })
	if _, err := decodeExcerpt(bomb); err == nil {
		t.Error("decoded an excerpt that expands beyond the limit")
	}
	_, err := a.Add(4, forge(func(*excerpt) {}))
	must(t, err)
}

func TestArchive_FloodStopsOnlyItsSender(t *testing.T) {
	for _, limits := range [][2]int64{{10_000, 0}, {0, 50_000}} {
		c := newTestCluster(t)
		a, hostile, honest := c.newArchive(), mustOpen(t, c.logConfig(4)), mustOpen(t, c.logConfig(5))
		a.cfg.NodeBytes, a.cfg.TotalBytes = limits[0], limits[1]
		var err error
		accepted := 0
		for added := 0; err == nil && accepted < 5000; accepted += added {
			added, err = c.reopen(a).Add(4, c.write(hostile, 50))
		}
		_, honestErr := c.reopen(a).Add(5, c.write(honest, 50))
		if got := len(c.lines(a.cfg.LogDir)); crm.CodeOf(err) != crm.CodeDiskFull || honestErr != nil || got != accepted+50 {
			t.Errorf("%v: got %v, %v and %d entries after accepting %d", limits, err, honestErr, got, accepted)
		}
	}
}

func TestArchive_ExpiresAYearAfterArrival(t *testing.T) {
	c := newTestCluster(t)
	l, a := mustOpen(t, c.logConfig(4)), c.newArchive()
	for i := range 12 {
		must(t, l.Add(Entry{Time: start, Reason: strings.Repeat(string(rune('a'+i)), maxEntryText)}))
	}
	must(t, sendTo(a, 4, l.NewReader(0)))
	a.cfg.NodeBytes = a.Bytes()
	c.write(l, 1)
	for _, days := range []int{364, 366} {
		arrivedAt := time.Now().AddDate(0, 0, -days)
		must(t, os.Chtimes(filepath.Join(archiveDir(a.cfg.LogDir), "4-1", segmentName(0)), arrivedAt, arrivedAt))
		if err := sendTo(a, 4, l.NewReader(12)); (err == nil) != (days > 365) {
			t.Fatalf("after %d days: got %v", days, err)
		}
	}
	must(t, sendTo(c.reopen(a), 4, l.NewReader(13)))
	if got := len(c.lines(a.cfg.LogDir)); got != 5 {
		t.Errorf("got %d entries, want the 5 after the first segment", got)
	}
}

func TestReader_SendsALargeExport(t *testing.T) {
	c := newTestCluster(t)
	l, a, e := mustOpen(t, c.logConfig(4)), c.newArchive(), Entry{Time: start, Action: "export"}
	for i := range uint64(maxEntryRecords + 5) {
		e.Records = append(e.Records, record(i))
	}
	must(t, l.Add(e))
	must(t, sendTo(a, 4, l.NewReader(0)))
	c.wantEntries(a.cfg.LogDir, l)
	if got := strings.Count(strings.Join(c.lines(a.cfg.LogDir), ""), "t:"); got != len(e.Records) {
		t.Errorf("got %d records, want %d", got, len(e.Records))
	}
}

func TestReader_ContinuesAfterACorruptSegment(t *testing.T) {
	c := newTestCluster(t)
	l, a := mustOpen(t, c.logConfig(4)), c.newArchive()
	c.write(l, 10)
	must(t, os.Truncate(filepath.Join(l.cfg.Dir, segmentName(0)), 100))
	r := l.NewReader(0)
	for range 2 { // the first attempt ends the segment, and the second skips it
		if err := sendTo(a, 4, r); crm.CodeOf(err) != crm.CodeCorrupt {
			t.Fatalf("got %v, want corrupt", err)
		}
	}
	c.write(l, 20)
	must(t, sendTo(a, 4, r))
	if got := len(c.lines(a.cfg.LogDir)); got != 20 {
		t.Errorf("got %d entries, want 20", got)
	}
}

func TestLog_KeepsUnsentEntries(t *testing.T) {
	c := newTestCluster(t)
	cfg := c.logConfig(4)
	cfg.MaxBytes, cfg.KeepUnsent = 1, true
	l := mustOpen(t, cfg)
	for _, step := range []struct{ sent, oldest int64 }{{0, 0}, {299, 0}, {450, 300}} {
		must(t, l.SetSent(step.sent))
		c.write(l, 300)
		l.tick()
		if starts, err := listSegments(cfg.Dir); err != nil || starts[0] != step.oldest {
			t.Errorf("%+v: got segments %v, %v", step, starts, err)
		}
	}
}

func TestRestore_AddsOnlyMissingEntries(t *testing.T) {
	c := newTestCluster(t)
	own, branch, a := mustOpen(t, c.logConfig(1)), mustOpen(t, c.logConfig(4)), c.newArchive()
	a.cfg.LogDir = own.cfg.Dir
	c.write(own, 4000)
	_, err := a.Add(4, c.write(branch, 100))
	must(t, err)
	var saved bytes.Buffer
	must(t, own.Backup(&saved))
	file, empty := filepath.Join(t.TempDir(), "audit.zip"), filepath.Join(t.TempDir(), "audit")
	must(t, os.WriteFile(file, saved.Bytes(), 0o600))
	for _, dir := range []string{own.cfg.Dir, empty, empty} {
		must(t, Restore(file, Source{Node: 1, Dir: dir}))
		c.wantEntries(dir, own, branch)
	}
}

func TestCoverage_StatesTheSignedTimeAndTheGapOfARestore(t *testing.T) {
	c, backedUp := newTestCluster(t), time.Now().AddDate(0, 0, 3).Truncate(time.Second) // later than the files' times
	cfg := c.logConfig(1)
	cfg.Now = func() time.Time { return backedUp }
	lost := mustOpen(t, cfg)
	c.write(lost, 10)
	var saved bytes.Buffer
	must(t, lost.Backup(&saved))
	file, restored := filepath.Join(t.TempDir(), "audit.zip"), backedUp.Add(time.Hour)
	must(t, os.WriteFile(file, saved.Bytes(), 0o600))
	cfg.Dir, cfg.Now = filepath.Join(t.TempDir(), "audit"), func() time.Time { return restored }
	must(t, Restore(file, Source{Node: 1, Dir: cfg.Dir}))
	l, first := mustOpen(t, cfg), typicalEntry(c.rand, 0)
	first.Time = restored
	must(t, errors.Join(l.Add(first), l.Flush()))
	got, err := l.Searcher().Coverage(nil)
	must(t, err)
	gaps := got[0].Gaps
	if !got[0].CompleteUntil.Equal(backedUp) || len(gaps) != 1 || !gaps[0].From.Equal(backedUp) || !gaps[0].To.Equal(restored) {
		t.Errorf("got %v, want a gap from %v to %v", got, backedUp, restored)
	}
}

func TestCoverage_SeveralLogsOfOneNode(t *testing.T) {
	for name, test := range map[string]struct {
		role     auth.Role
		lifetime time.Duration // of each log; one starts every hour
		forked   bool
		gaps     int
	}{
		"restored master":  {auth.RoleMaster, time.Minute, false, 3},
		"overlapping logs": {auth.RoleMaster, 90 * time.Minute, true, 2},
		"replica":          {auth.RoleReplica, time.Minute, true, 3},
	} {
		c := newTestCluster(t)
		a := c.newArchive()
		for _, hour := range []time.Duration{2, 1, 3, 0} {
			cfg, first := c.logConfigAs(test.role, 1), typicalEntry(c.rand, 0)
			first.Time = start.Add(hour * time.Hour)
			cfg.Now = func() time.Time { return first.Time.Add(test.lifetime) }
			l := mustOpen(t, cfg)
			must(t, errors.Join(l.Add(first), sendTo(a, 1, l.NewReader(0))))
		}
		list, err := (&Searcher{Dir: a.cfg.LogDir}).Coverage(nil)
		must(t, err)
		got := list[0]
		if got.Forked != test.forked || got.Entries != 4 || len(got.Gaps) != test.gaps {
			t.Errorf("%s: got %v, want %+v", name, got, test)
		}
		for i := 1; i < len(got.Gaps); i++ {
			if got.Gaps[i].From.Before(got.Gaps[i-1].From) {
				t.Errorf("%s: the gaps are out of order: %v", name, got)
			}
		}
	}
}

func FuzzDecodeExcerpt(f *testing.F) {
	c := newTestCluster(f)
	f.Add(c.write(mustOpen(f, c.logConfig(4)), 5))
	f.Fuzz(func(t *testing.T, data []byte) {
		if x, err := decodeExcerpt(data); err == nil && (!x.before.valid() || x.weight > maxWeight) {
			t.Errorf("accepted %+v", x)
		}
	})
}

func TestArchive_AppendsWithoutDecodingAnUnchangedSegment(t *testing.T) {
	c := newTestCluster(t)
	l, a := mustOpen(t, c.logConfig(4)), c.newArchive()
	tails := map[*copyTail]bool{}
	for range 5 {
		_, err := a.Add(4, c.write(l, 100))
		must(t, err)
		tails[a.lastTail.Load()] = true
	}
	if len(tails) != 1 {
		t.Errorf("5 appends decoded the segment %d times, want 1", len(tails))
	}
	c.wantEntries(a.cfg.LogDir, l)

	path := a.lastTail.Load().path
	segment, err := os.ReadFile(path)
	must(t, err)
	segment[len(segment)/2] ^= 1
	must(t, os.WriteFile(path, segment, 0o600))
	if _, err := a.Add(4, c.write(l, 1)); crm.CodeOf(err) != crm.CodeCorrupt {
		t.Errorf("append to a damaged segment: got %v, want code corrupt", err)
	}
}
