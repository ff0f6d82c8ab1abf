package secondcopy

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// Codes of node problems and of an alert.
const (
	CodeFailed   crm.Code = "second_copy_failed"
	CodeSameDisk crm.Code = api.CodeCopySameDisk
	CodeOther    crm.Code = "second_copy_other"
	CodeImported crm.Code = "second_copy_imported"
)

// State says whether everything that was saved before the call is durable in the copy. It is "" if w is nil.
func (w *Writer) State() api.CopyState {
	if w == nil {
		return ""
	}
	var parts []part
	w.update(func() { parts = w.parts })
	switch {
	case w.failure() != nil:
		return api.CopyFailed
	case parts == nil || slices.ContainsFunc(parts, func(p part) bool { return !p.isCurrent() }):
		return api.CopyWriting
	}
	return api.CopyCurrent
}

func (w *Writer) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tasks {
		if !t.busySince.IsZero() && time.Since(t.busySince) > hangTimeout {
			return os.ErrDeadlineExceeded
		}
		if t.err != nil {
			return t.err
		}
	}
	return nil
}

// DiskProblem reports why the copy would not survive the loss of the node's disk, or returns nil.
func (w *Writer) DiskProblem() *api.NodeProblem {
	failed := func(reason, remedy string) *api.NodeProblem {
		return &api.NodeProblem{Code: CodeFailed, Message: "The disk for the second copy is " + reason, Remedy: remedy,
			Params: map[string]string{"reason": reason}}
	}
	var sameDisk bool
	w.update(func() { sameDisk = w.sameDisk })
	switch err := w.failure(); {
	case errors.Is(err, fs.ErrNotExist):
		return failed("missing", "Connect it.")
	case platform.IsDiskFull(err):
		return failed("full", "Free up space on it, or connect a larger one.")
	case sameDisk: // before read-only, which an empty mount point often is
		return &api.NodeProblem{Code: CodeSameDisk, Message: "The directory for the second copy is on this computer's own disk",
			Remedy: "Connect and mount the second disk."}
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		return failed("read-only", "Allow the node to write to it, or connect another one.")
	case err != nil:
		return failed("not working", "Connect it again, or connect another one.")
	}
	return nil
}

// OtherCopies reports copies in the target that this node does not maintain, or returns nil.
func (w *Writer) OtherCopies() *api.NodeProblem {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.others) == 0 {
		return nil
	}
	folders := strings.Join(w.others[:min(3, len(w.others))], ", ")
	return &api.NodeProblem{Code: CodeOther, Params: map[string]string{"folders": folders},
		Message: "The disk for the second copy also holds another copy, which is left unchanged: " + folders,
		Remedy:  "Have head office import that folder if it has not done so, and then move it to another disk."}
}
