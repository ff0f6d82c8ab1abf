package main

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/test/testport"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"tradepost": func() { os.Exit(mainCode()) }})
}

// TestScripts runs real nodes as processes.
func TestScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: runs real processes")
	}
	data, err := filepath.Abs(shared)
	must(t, err)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script", RequireExplicitExec: true, UpdateScripts: *update,
		Setup: func(e *testscript.Env) error {
			e.Setenv("SHARED", data)
			for _, name := range []string{"HTTP1", "SYNC1", "RAFT1", "HTTP2"} {
				e.Setenv(name, testport.Reserve(t))
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"ready": ready, "backup-settings": backupSettings},
	})
}

// ready waits until the node at an address can serve and holds an entity:
// ready ADDRESS TOKEN-FILE ENTITY.
func ready(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: ready ADDRESS TOKEN-FILE ENTITY")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		api := &client.Client{BaseURL: "http://" + args[0], HTTP: &http.Client{Timeout: time.Second}}
		c := &cli{world: &world{readFile: os.ReadFile}, tokenFile: ts.MkAbs(args[1])}
		var err error
		if api.Token, err = c.token(); err == nil {
			err = api.Ready(ctx)
		}
		if err == nil {
			if _, _, err = entityOf(ctx, api, args[2]); err == nil {
				return
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			ts.Fatalf("%s is not ready: %v", args[0], err)
		}
	}
}
