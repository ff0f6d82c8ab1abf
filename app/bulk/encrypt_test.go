package bulk_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
)

// A bufio.Writer passes a string that exceeds its buffer directly to the file's WriteString.
func TestFailedRows_LongCellIsEncrypted(t *testing.T) {
	t.Parallel()
	node, dir := newTestNode(t), t.TempDir()
	j, _ := node.startJobs(dir)
	long := strings.Repeat("secret", 3000)
	id := startImport(t, j, "external_id,name\nA,"+long+"\n", accountSpec)
	waitForJob(t, j, id)
	raw, err := os.ReadFile(jobfile.Path(dir, id, jobfile.FailedRows))
	must(t, err)
	if bytes.Contains(raw, []byte("secretsecret")) {
		t.Error("the file of failed rows has plaintext")
	}
	if !bytes.Contains(node.readJobFile(jobfile.Path(dir, id, jobfile.FailedRows)), []byte(long)) {
		t.Error("the cell cannot be read back")
	}
}

// A file whose key ended with an earlier process must not block erasures forever.
func TestPurge_SkipsEditLogWhoseKeyIsGone(t *testing.T) {
	t.Parallel()
	node, dir := newTestNode(t), t.TempDir()
	j, stop := node.startJobs(dir)
	id := startImport(t, j, "external_id,name\nA,Acme\n", accountSpec)
	waitForJob(t, j, id)
	stop()
	raw, err := os.ReadFile(jobfile.Path(dir, id, jobfile.EditLog))
	must(t, err)
	raw[len(jobfile.Magic)]++ // the key's ID
	must(t, os.WriteFile(jobfile.Path(dir, id, jobfile.EditLog), raw, 0o600))
	j = node.openJobs(dir, func(c *bulk.Config) { c.CheckEncryption = func() error { return os.ErrNotExist } })
	if j.Purge(t.Context()) == nil {
		t.Error("the purge succeeded although the key may still arrive")
	}
	j = node.openJobs(dir, func(c *bulk.Config) { c.CheckEncryption = func() error { return nil } })
	must(t, j.Purge(t.Context()))
}
