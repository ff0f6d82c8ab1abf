package jobs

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
	raw, err := os.ReadFile(j.path(id, failedRowsFile))
	must(t, err)
	if bytes.Contains(raw, []byte("secretsecret")) {
		t.Error("the file of failed rows has plaintext")
	}
	if !bytes.Contains(readJobFile(t, j, j.path(id, failedRowsFile)), []byte(long)) {
		t.Error("the cell cannot be read back")
	}
}
