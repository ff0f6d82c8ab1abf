package main

import (
	"context"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tradepost-crm/tradepost/client"
)

// saveRecoveryKey writes the recovery key in the last command's output to a file. Usage: save-recovery-key FILE.
func saveRecoveryKey(ts *testscript.TestScript, _ bool, args []string) {
	key := regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(ts.ReadFile("stdout"))
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(key), 0o600))
}

// awaitKeys waits until a node has field encryption keys. Usage: await-keys ADDRESS TOKEN-FILE.
func awaitKeys(ts *testscript.TestScript, _ bool, args []string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node := &client.Client{BaseURL: "http://" + args[0], Token: strings.TrimSpace(ts.ReadFile(args[1]))}
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		keys, err := node.Keys().Status(ctx)
		if ts.Check(err); keys.Ready {
			return
		}
	}
}
