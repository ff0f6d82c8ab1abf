package client

import (
	"context"
	"io"
	"io/fs"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// FindCopies returns the folders of second copies on a disk: its root ("."), or folders in its root.
func FindCopies(disk fs.FS) (folders []string, err error) {
	entries, err := fs.ReadDir(disk, ".")
	for _, entry := range entries {
		if name := entry.Name(); strings.HasSuffix(name, ".tpc") {
			return []string{"."}, err
		} else if entry.IsDir() && strings.HasPrefix(name, "tradepost-") && strings.Contains(name, "-node") {
			folders = append(folders, name)
		}
	}
	if err == nil && len(folders) == 0 {
		err = errNoCopy
	}
	return folders, err
}

var errNoCopy = &crm.Error{Code: crm.CodeInvalid, Op: "import second copy",
	Message: "the directory has no readable copy; choose the branch's disk, or its folder whose name starts with tradepost-"}

// Import imports the second copy in a folder from [FindCopies] at a master. It is idempotent. Unless until is zero, it
// leaves out later edits. If the replica was removed, a zero until gives only a preview. [Client.HTTP] should have no
// timeout.
func (b Backups) Import(ctx context.Context, disk fs.FS, folder string, until time.Time) (total api.CopyImport, err error) {
	if disk, err = fs.Sub(disk, folder); err != nil {
		return total, err
	}
	var names []string
	damaged := 0
	for _, pattern := range []string{"1-edits-*.tpc", "2-files/[^.]*.tpc", "3-audit-*.tpc"} {
		matches, _ := fs.Glob(disk, pattern)
		if isLog := !strings.Contains(pattern, "/"); isLog && len(matches) == 0 {
			damaged++
		} else if isLog {
			matches = []string{slices.Max(matches)} // an interrupted rewrite leaves an older generation
		}
		names = append(names, matches...)
	}
	for _, name := range names {
		switch r, err := b.importFile(ctx, disk, name, until); {
		case crm.CodeOf(err) == crm.CodeInvalid:
			damaged++
		case err != nil || r.Preview:
			return r, err
		case total.Node == 0:
			total = r
		default:
			total.Files, total.AuditEntries = total.Files+r.Files, total.AuditEntries+r.AuditEntries
			total.MissingFiles, total.Missing, damaged = r.MissingFiles, r.Missing, damaged+r.Damaged
		}
	}
	if total.Damaged += damaged; total.Node == 0 {
		return total, errNoCopy
	}
	return total, nil
}

func (b Backups) importFile(ctx context.Context, disk fs.FS, name string, until time.Time) (api.CopyImport, error) {
	f, err := disk.Open(name)
	if err != nil {
		return api.CopyImport{}, err
	}
	defer f.Close()
	q := request{method: "POST", path: path("backup", "import"), body: io.NopCloser(f)}
	q.query = url.Values{"edits": {strconv.FormatBool(strings.HasPrefix(name, "1-edits-"))}}
	if !until.IsZero() {
		q.query.Set("until", until.Format(time.RFC3339Nano))
	}
	return fetch[api.CopyImport](ctx, b.c, q)
}
