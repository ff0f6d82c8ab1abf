package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// startOfflineWithCopy stops the only master, and restarts the branch with a second copy on disk.
func startOfflineWithCopy(t *testing.T, disk string) (*Cluster, *fileSet) {
	c := startCluster(t.Context(), t, t.TempDir(), 1, map[string][]string{"lisbon": {"iberia"}})
	files, branch := newFileSet(t, c), c.Replicas[0]
	must(t, branch.Stop())
	must(t, c.Masters[0].Stop())
	settings := filepath.Join(t.TempDir(), "replica.yaml")
	must(t, os.WriteFile(settings, fmt.Appendf(nil, "backup: {target: %q}\n", disk), 0o600))
	branch.args = append(branch.args, "--config", settings)
	must(t, branch.Start())
	must(t, branch.AwaitReady(t.Context()))
	awaitCopy(files, branch, api.CopyCurrent, "")
	return c, files
}

func awaitCopy(s *fileSet, p *Process, state api.CopyState, reason string) {
	s.t.Helper()
	s.await(fmt.Sprintf("the second copy to be %s %s", state, reason), func() (bool, error) {
		var status api.Status
		if err := clientOf(s.t, p).Do(s.t.Context(), "GET", "/api/v1/status", nil, &status); err != nil {
			return false, err
		}
		hasReason := slices.ContainsFunc(status.Problems, func(p api.NodeProblem) bool { return p.Params["reason"] == reason })
		return status.SecondCopy == state && (reason == "" || hasReason), fmt.Errorf("%s, %+v", status.SecondCopy, status.Problems)
	})
}

// TestSecondCopy_DiskDestroyed kills a busy offline branch and deletes its directory. A new computer issues invoices
// before and after the import.
func TestSecondCopy_DiskDestroyed(t *testing.T) {
	ctx, disk := t.Context(), t.TempDir()
	c, files := startOfflineWithCopy(t, disk)
	hq, branch := c.Masters[0], c.Replicas[0]
	contact, _, err := clientOf(t, branch).Records().Get(ctx, "contact", files.contact, client.ReadOptions{})
	must(t, err)
	numbers := map[string]bool{}
	createInvoice := func(p *Process) api.Record {
		fields := api.Fields{"account": contact.Text("account"), "invoice_date": "2026-01-01"}
		created, err := clientOf(t, p).Records().Create(ctx, "invoice", fields, 0)
		must(t, err)
		number := created.Item.Text("number")
		if number == "" || numbers[number] {
			t.Fatalf("%s reused the number %q", p.Name, number)
		}
		numbers[number] = true
		return *created.Item
	}

	must(t, files.attach(branch, 30<<20))
	var invoices []api.Record
	var times []time.Time
	for start, tick := time.Now(), time.Tick(25*time.Millisecond); time.Since(start) < 5*time.Second; <-tick {
		invoice := createInvoice(branch)
		must(t, files.attach(branch, 20_000))
		_, _, err := clientOf(t, branch).Records().Get(ctx, "invoice", invoice.ID, client.ReadOptions{})
		must(t, err)
		invoices, times = append(invoices, invoice), append(times, time.Now())
	}
	due, _ := slices.BinarySearchFunc(times, time.Now().Add(-time.Second), time.Time.Compare)
	must(t, branch.Kill())
	must(t, os.RemoveAll(branch.Dir))

	must(t, hq.Start())
	must(t, hq.AwaitReady(ctx))
	_, err = hq.run(ctx, "node remove", adminArgs(hq, "lisbon", "--force", "--yes")...)
	must(t, err)
	must(t, c.join(ctx, "replacement", "lisbon", "replica", &c.Replicas))
	createInvoice(c.Replicas[1])
	if _, err := hq.run(ctx, "backup import", adminArgs(hq, disk)...); err == nil {
		t.Error("the copy of a removed node was imported without confirmation")
	}
	for range 2 {
		cmd := hq.command(ctx, append([]string{"backup", "import"}, adminArgs(hq, disk, "--yes")...)...)
		out, err := cmd.CombinedOutput()
		if t.Logf("%s", out); cmd.ProcessState.ExitCode() != 2 { // the kill can separate the last file from its record
			must(t, err)
		}
	}
	createInvoice(c.Replicas[1])

	for _, want := range invoices[:due] {
		var reads api.AuditEventList
		must(t, clientOf(t, hq).Do(ctx, "GET", "/api/v1/audit?action=open&record="+want.ID, nil, &reads))
		got, _, err := clientOf(t, hq).Records().Get(ctx, "invoice", want.ID, client.ReadOptions{})
		if err != nil || got.Text("number") != want.Text("number") || len(reads.Items) != 1 {
			t.Fatalf("%s: got %q, %v, and %d logged reads", want.Text("number"), got.Text("number"), err, len(reads.Items))
		}
	}
	files.files = files.files[:1+due]
	lost := files.verify(hq)
	t.Logf("checked the %d of %d invoices, files and reads that were older than a second; %d lost", due, len(invoices), lost)
	if due == 0 {
		t.Error("nothing was checked")
	}
}

func TestSecondCopy_SyncedFilesMakeRoom(t *testing.T) {
	disk := mountTmpfs(t, "16m")
	c, files := startOfflineWithCopy(t, disk)
	hq, branch := c.Masters[0], c.Replicas[0]
	want := func(count int) {
		t.Helper()
		awaitCopy(files, branch, api.CopyCurrent, "")
		if copied, err := filepath.Glob(disk + "/*/2-files/*.tpc"); len(copied) != count {
			t.Fatalf("got %v, %v, want %d files", copied, err, count)
		}
	}
	must(t, hq.Start())
	for range 3 {
		must(t, files.attach(branch, 3<<20))
	}
	files.awaitUploaded(branch)
	want(3)
	must(t, hq.Stop())
	must(t, files.attach(branch, 8<<20))
	want(2)
}

// TestSecondCopy_BadDisk keeps saving while the second disk is too small for a file, is read-only, and hangs.
func TestSecondCopy_BadDisk(t *testing.T) {
	ctx, disk := t.Context(), mountTmpfs(t, "2m")
	c, files := startOfflineWithCopy(t, disk)
	hq, branch := c.Masters[0], c.Replicas[0]
	remount := func(flags uintptr) {
		must(t, syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT|flags, "size=32m"))
	}

	must(t, files.attach(branch, 3<<20))
	awaitCopy(files, branch, api.CopyFailed, "full")
	must(t, files.attach(branch, 100))
	files.await("the small file", func() (bool, error) {
		copied, err := filepath.Glob(disk + "/*/2-files/*.tpc")
		return len(copied) == 1, err
	})
	remount(0)
	awaitCopy(files, branch, api.CopyCurrent, "")
	remount(syscall.MS_RDONLY)
	must(t, files.attach(branch, 100))
	awaitCopy(files, branch, api.CopyFailed, "read-only")
	remount(0)
	awaitCopy(files, branch, api.CopyCurrent, "")

	must(t, branch.Stop())
	folders, err := client.FindCopies(os.DirFS(disk))
	must(t, err)
	pipe := filepath.Join(disk, folders[0], "1-edits-99999999.tpc") // opening it blocks forever
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, branch.Start())
	awaitCopy(files, branch, api.CopyFailed, "not working")
	_, err = clientOf(t, branch).Records().Create(ctx, "account", api.Fields{"name": "Saved anyway"}, 0)
	must(t, err)
	must(t, branch.Stop())
	must(t, os.Remove(pipe))

	must(t, hq.Start())
	must(t, hq.AwaitReady(ctx))
	_, err = hq.run(ctx, "backup import", adminArgs(hq, disk)...)
	must(t, err)
	files.verify(hq)
}
