package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/testport"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"tradepost": func() { os.Exit(runProcess()) }})
}

// TestScripts runs real nodes as processes.
func TestScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("end-to-end: runs real processes")
	}
	data, err := filepath.Abs(sharedDataDir)
	must(t, err)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script", RequireExplicitExec: true, UpdateScripts: *update,
		Setup: func(e *testscript.Env) error {
			e.Setenv("SHARED", data)
			for _, name := range []string{"HTTP1", "SYNC1", "RAFT1", "HTTP2", "SYNC2", "RAFT2", "HTTP3"} {
				e.Setenv(name, testport.Reserve(t))
			}
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "root" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return os.Geteuid() == 0, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ready":             waitUntilReady,
			"await-keys":        awaitKeys,
			"save-recovery-key": saveRecoveryKey,
			"setenv-file":       setenvFile,
		},
	})
}

// waitUntilReady waits until the node at an address is ready and its schema has an entity. Usage: ready
// ADDRESS TOKEN-FILE ENTITY.
func waitUntilReady(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: ready ADDRESS TOKEN-FILE ENTITY")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		api := &client.Client{BaseURL: "http://" + args[0], HTTP: &http.Client{Timeout: time.Second}}
		token, err := os.ReadFile(ts.MkAbs(args[1]))
		if err == nil {
			api.Token = strings.TrimSpace(string(token))
			err = api.Diagnostics().Ready(ctx)
		}
		if err == nil {
			var schema *crm.Schema
			if schema, err = api.Schema().Get(ctx); err == nil && schema.Entity(args[2]) != nil {
				return
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			ts.Fatalf("%s is not ready or has no entity %s: %v", args[0], args[2], err)
		}
	}
}

// setenvFile sets a variable to the trimmed content of a file: setenv-file NAME FILE.
func setenvFile(ts *testscript.TestScript, _ bool, args []string) {
	ts.Setenv(args[0], strings.TrimSpace(ts.ReadFile(args[1])))
}
