package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"testing"
)

// built returns the binary that all tests share: the one that TRADEPOST_TEST_BINARY
// names, or else one that it builds at the first call.
var built func() (string, error)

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
	built = sync.OnceValues(func() (string, error) {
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
