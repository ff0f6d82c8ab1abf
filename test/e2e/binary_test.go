package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"testing"
)

// sharedBinary returns the path of the binary that all tests share. It uses TRADEPOST_TEST_BINARY if that
// is set, and otherwise builds the binary on the first call.
var sharedBinary func() (string, error)

// sharedDir holds the files that several tests use. It is removed after the last test.
var sharedDir string

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		fmt.Println("skipped under -short: these tests run real processes")
		return
	}
	dir, err := os.MkdirTemp("", "tradepost-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	sharedDir = dir
	sharedBinary = sync.OnceValues(func() (string, error) {
		if bin := os.Getenv("TRADEPOST_TEST_BINARY"); bin != "" {
			return bin, nil
		}
		return Build(context.Background(), dir)
	})
	code := m.Run()
	if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}
