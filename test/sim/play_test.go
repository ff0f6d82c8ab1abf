package sim

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica"
)

var sharedTemplate = sync.OnceValues(func() (*Template, error) {
	dir, err := os.MkdirTemp("", "tradepost-sim-template-")
	if err != nil {
		return nil, err
	}
	templateDir = dir
	return NewTemplate(dir, 3, 5)
})

var templateDir string

func TestMain(m *testing.M) {
	code := m.Run()
	if templateDir != "" {
		os.RemoveAll(templateDir)
	}
	os.Exit(code)
}

func mustTemplate(t testing.TB) *Template {
	t.Helper()
	tpl, err := sharedTemplate()
	if err != nil {
		t.Fatal(err)
	}
	return tpl
}

func TestPlay_WithoutFaults(t *testing.T) {
	s, err := ParseScript(`seed 1
1.000 edit r1 1 set account/a0 description
1.100 edit r1 2 add contact/c0 5
2.000 edit hq 3 set account/a1 description
3.000 read r2 local
3.500 read r1 session
3.600 read r1 leader
3.700 read r1 bounded 1000
4.000 snapshot r1
`)
	if err != nil {
		t.Fatal(err)
	}
	r, err := mustTemplate(t).Play(s, Options{Trace: testWriter{t}})
	if err != nil {
		t.Fatal(err)
	}
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	t.Log(r.Acked, r.Counts, r.Events, r.VirtualTime, len(r.History.Reads))
}

// runScript runs a script and fails the test on any violation.
func runScript(t *testing.T, script string) *Result {
	t.Helper()
	s, err := ParseScript(script)
	if err != nil {
		t.Fatal(err)
	}
	r := mustPlay(t, mustTemplate(t), s)
	if r.Err != nil {
		t.Error(r.Err)
		return r
	}
	for x, n := range r.Tally.Exempted {
		t.Logf("%s exempted %d", x.Name, n)
	}
	return r
}

func TestPlay_DiskFailureHaltsMaster(t *testing.T) {
	r := runScript(t, `seed 1
1.000 full m1
1.500 edit r1 1 set account/a0 description
9.000 free m1
10.000 eio m2 master.db
10.500 edit r1 2 set account/a0 description
`)
	if n := r.Counts["crash a disk failure"]; n < 2 || r.Acked != 2 {
		t.Errorf("got %d crashes and %d acknowledged edits, want at least 2 crashes and 2 edits: %v", n, r.Acked, r.Counts)
	}
}

func TestPlay_ACatchUpInPartsIsResumed(t *testing.T) {
	edits := ""
	for i := range 12 {
		edits += fmt.Sprintf("%d.000 edit hq %d set account/a%d description\n", i+2, i+1, i)
	}
	r := runScript(t, `seed 11
1.000 kill r1
`+edits+`20.000 crashpoint r1 base.db after 0
20.000 start r1
60.000 start r1
`)
	if r.Counts["other catch-ups in parts"] == 0 || r.Counts["other catch-ups resumed"] == 0 {
		t.Errorf("no catch-up was resumed: %v", r.Counts)
	}
}

func TestPlay_UnexplainedErrorFailsRun(t *testing.T) {
	for _, tt := range []struct {
		err         error
		full        bool
		wantFailure bool
	}{
		{errors.New("a bug"), false, true},
		{&crm.Error{Code: crm.CodeDiskFull}, false, true},
		{&crm.Error{Code: crm.CodeDiskFull}, true, false},
		{&crm.Error{Code: replica.CodeSilent}, false, false},
	} {
		w := newSimulation(1, t.TempDir(), Options{})
		if err := w.addNodes(clusterSize{masters: 1, replicas: 1}); err != nil {
			t.Fatal(err)
		}
		b := w.branches[0]
		b.disk.full = tt.full
		b.recordError("do its work", tt.err)
		if (w.failure != nil) != tt.wantFailure {
			t.Errorf("error %v, disk full %v: got failure %v, want failure %v", tt.err, tt.full, w.failure, tt.wantFailure)
		}
	}
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(p []byte) (int, error) { w.t.Logf("%s", p[:len(p)-1]); return len(p), nil }
