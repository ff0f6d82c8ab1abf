package main

import (
	"os"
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
	for _, s := range []section{localOperations, security, largeAuditLog, consensus, wanLatency, branch, importing, catchUp, repairs, diskEncryption, scraping, histories} {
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
