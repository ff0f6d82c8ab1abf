package server

import (
	"runtime"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestCheckBackupSpace(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("free space is available only on Linux")
	}
	if err := checkBackupSpace(t.TempDir(), 1<<61); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("backup larger than the disk: got %v, want disk_full", err)
	}
}
