package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if runIfChild(os.Args) {
		return
	}
	os.Exit(m.Run())
}

// TestQuick runs the benchmark sections on tiny data. It checks query results but not timings.
func TestQuick(t *testing.T) {
	b, err := run(t.Context(), smokeOptions())
	if err != nil {
		t.Fatal(err)
	}
	text := b.markdown()
	for _, s := range []section{localOperations, security, largeAuditLog, creating, consensus, wanLatency, branch, importing, catchUp, digestCost, repairs, diskEncryption, scraping, histories} {
		for _, op := range s.operations {
			if !strings.Contains(text, "| "+op) {
				t.Errorf("no row for %q", op)
			}
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}

func TestProfile_ReportsNoTimings(t *testing.T) {
	o := smokeOptions()
	o.only, o.profileDir = regexp.MustCompile(regexp.QuoteMeta(opPassword)), t.TempDir()
	b, err := run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if len(b.rows) > 0 {
		t.Errorf("rows timed with the profiler on: %v", b.rows)
	}
	if _, err := os.Stat(b.profilePath(opPassword + " 1")); err != nil {
		t.Error(err)
	}
}
