package server

import (
	"context"
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

func TestHosted_PanicBecomesAnError(t *testing.T) {
	n := &Node{env: testEnv.WithDefaults()}
	n.env.Hosted = true
	if err := n.runLoop(t.Context(), func(context.Context) error { panic("bug") }); !errors.Is(err, concurrency.ErrPanic) {
		t.Errorf("got %v", err)
	}
}
