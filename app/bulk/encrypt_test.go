package bulk_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app/bulk"
)

// A bufio.Writer passes a string that exceeds its buffer directly to the file's WriteString.
func TestFailedRows_LongCellIsEncrypted(t *testing.T) {
	t.Parallel()
	j, _ := newTestNode(t).startJobs(t.TempDir())
	long := strings.Repeat("secret", 3000)
	id := startImport(t, j, "external_id,name\nA,"+long+"\n", accountSpec)
	waitForJob(t, j, id)
	raw, err := os.ReadFile(j.Path(id, bulk.FailedRowsFile))
	must(t, err)
	if bytes.Contains(raw, []byte("secretsecret")) {
		t.Error("the file of failed rows has plaintext")
	}
	if !bytes.Contains(readJobFile(t, j, j.Path(id, bulk.FailedRowsFile)), []byte(long)) {
		t.Error("the cell cannot be read back")
	}
}

// A file whose key ended with an earlier process must not block erasures forever.
func TestPurge_SkipsEditLogWhoseKeyIsGone(t *testing.T) {
	t.Parallel()
	j, stop := newTestNode(t).startJobs(t.TempDir())
	id := startImport(t, j, "external_id,name\nA,Acme\n", accountSpec)
	waitForJob(t, j, id)
	stop()
	raw, err := os.ReadFile(j.Path(id, bulk.EditLogFile))
	must(t, err)
	raw[len(bulk.FileMagic)]++ // the key's ID
	must(t, os.WriteFile(j.Path(id, bulk.EditLogFile), raw, 0o600))
	j.Config().CheckEncryption = func() error { return os.ErrNotExist }
	if j.Purge(t.Context()) == nil {
		t.Error("the purge succeeded although the key may still arrive")
	}
	j.Config().CheckEncryption = func() error { return nil }
	must(t, j.Purge(t.Context()))
}
