package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tradepost-crm/tradepost/client"
)

// writeBackupSettings writes a new private key, and a config file that encrypts backups to that key. The
// public key is written to KEY-FILE.pub.
func writeBackupSettings(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: backup-settings FILE TARGET KEY-FILE")
	}
	key, err := age.GenerateX25519Identity()
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), fmt.Appendf(nil, "backup: {target: %q, recipients: [%s]}\n", ts.MkAbs(args[1]), key.Recipient()), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs(args[2]), []byte(key.String()), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs(args[2]+".pub"), []byte(key.Recipient().String()), 0o600))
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
