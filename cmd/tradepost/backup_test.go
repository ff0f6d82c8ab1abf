package main

import (
	"fmt"
	"os"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"
)

// writeBackupSettings writes a new private key, and a config file that encrypts backups to that key.
func writeBackupSettings(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: backup-settings FILE TARGET KEY-FILE")
	}
	key, err := age.GenerateX25519Identity()
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), fmt.Appendf(nil, "backup: {target: %q, recipients: [%s]}\n", ts.MkAbs(args[1]), key.Recipient()), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs(args[2]), []byte(key.String()), 0o600))
}
