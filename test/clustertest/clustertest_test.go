package clustertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

var (
	update = flag.Bool("update", false, "rewrite the expected output in the scripts")
	seed   = flag.Uint64("seed", 1, "first seed of the random histories")
	seeds  = flag.Int("seeds", 3, "number of random histories to run")
)

// inBubble calls fn in virtual time, with a context that is canceled when fn returns.
func inBubble(t *testing.T, fn func(t *testing.T, ctx context.Context)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		fn(t, ctx)
	})
}

// shortScripts are the scripts that also run under -short. Each script starts a whole cluster.
var shortScripts = []string{
	"account-move-territory",
	"crash-restart-offline",
	"master-failover-unknown-outcome",
	"order-to-cash-offline",
	"same-field-conflict-and-resolve",
}

func TestScripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("scripts: %v, %v", paths, err)
	}
	if testing.Short() {
		paths = nil
		for _, name := range shortScripts {
			paths = append(paths, filepath.Join("testdata", name+".txt"))
		}
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			t.Parallel()
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			var got string
			inBubble(t, func(t *testing.T, ctx context.Context) {
				if got, err = Run(ctx, string(want), dir, 1); err != nil {
					t.Fatalf("%v after\n%s", err, got)
				}
			})
			if *update {
				if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("%s (-want +got; go test -update rewrites it):\n%s", path, diff)
			}
		})
	}
}

func TestHistories(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: make sim runs these")
	}
	for i := range *seeds {
		n := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			inBubble(t, func(t *testing.T, ctx context.Context) {
				result, err := History(ctx, dir, n)
				t.Logf("%+v", result)
				if err != nil {
					t.Fatalf("%v\nreproduce with -seed %d -seeds 1", err, n)
				}
				if result.Acked == 0 {
					t.Error("no edit was acknowledged")
				}
			})
		})
	}
}

func TestScript_BadLines(t *testing.T) {
	for script, want := range map[string]string{
		"frobnicate":          "line 1: unknown command \"frobnicate\"",
		"\n# a\nshow":         "line 3: want show NODE RECORD FIELD …",
		"converge":            "line 1: there is no cluster yet",
		`list lisbon "acc`:    "line 1: unterminated quote",
		"converge \"a\" b \"": "line 1: unterminated quote",
	} {
		if _, err := Run(t.Context(), script, t.TempDir(), 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("script %q: error %v, want %s", script, err, want)
		}
	}
}
