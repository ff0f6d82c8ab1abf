package bulk

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

// A bufio.Writer passes a string that exceeds its buffer directly to the file's WriteString.
func TestFailedRows_LongCellIsEncrypted(t *testing.T) {
	j, _ := newTestNode(t).startJobs(t.TempDir())
	long := strings.Repeat("secret", 3000)
	id := startImport(t, j, "external_id,name\nA,"+long+"\n", accountSpec)
	waitForJob(t, j, id)
	raw, err := os.ReadFile(j.files.path(id, failedRowsFile))
	must(t, err)
	if bytes.Contains(raw, []byte("secretsecret")) {
		t.Error("the file of failed rows has plaintext")
	}
	if !bytes.Contains(readJobFile(t, j, j.files.path(id, failedRowsFile)), []byte(long)) {
		t.Error("the cell cannot be read back")
	}
}

// A file whose key ended with an earlier process must not block erasures forever.
func TestPurge_SkipsEditLogWhoseKeyIsGone(t *testing.T) {
	j, stop := newTestNode(t).startJobs(t.TempDir())
	id := startImport(t, j, "external_id,name\nA,Acme\n", accountSpec)
	waitForJob(t, j, id)
	stop()
	raw, err := os.ReadFile(j.files.path(id, editLogFile))
	must(t, err)
	raw[len(fileMagic)]++ // the key's ID
	must(t, os.WriteFile(j.files.path(id, editLogFile), raw, 0o600))
	j.cfg.CheckEncryption = func() error { return os.ErrNotExist }
	if j.Purge(t.Context()) == nil {
		t.Error("the purge succeeded although the key may still arrive")
	}
	j.cfg.CheckEncryption = func() error { return nil }
	must(t, j.Purge(t.Context()))
}
