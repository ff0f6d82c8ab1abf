package replica

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A network error is reported as unavailable, not as internal. An error from a master keeps its code.
func TestStatus_ErrorCode(t *testing.T) {
	r := open(t, newScriptedMaster(t), t.TempDir())
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for _, c := range []struct {
		lastError error
		want      crm.Code
	}{
		{fmt.Errorf("session with hq1:7400: %w", refused), crm.CodeUnavailable},
		{errors.Join(errors.New("hq1:7400"), net.ErrClosed), crm.CodeUnavailable},
		{fmt.Errorf("receive: %w", io.ErrUnexpectedEOF), crm.CodeUnavailable},
		{fmt.Errorf("receive: %w", io.EOF), crm.CodeUnavailable},
		{&crm.Error{Code: crm.CodeFrozen, Err: refused}, crm.CodeFrozen},
		{errors.New("a bug"), crm.CodeInternal},
	} {
		r.state.mu.Lock()
		r.state.link.lastError = c.lastError
		r.state.mu.Unlock()
		if got := r.Status().Code; got != c.want {
			t.Errorf("%v: code %s, want %s", c.lastError, got, c.want)
		}
	}
}
