package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A handler that flushes before it writes sends its own status.
func TestExchange_Flush(t *testing.T) {
	t.Parallel()
	recorder := httptest.NewRecorder()
	w := &exchange{ResponseWriter: recorder}
	w.WriteHeader(http.StatusAccepted)
	if err := http.NewResponseController(w).Flush(); err != nil {
		t.Fatal(err)
	}
	if recorder.Code != http.StatusAccepted || !recorder.Flushed {
		t.Errorf("got status %d and flushed = %t, want 202 and true", recorder.Code, recorder.Flushed)
	}
}
