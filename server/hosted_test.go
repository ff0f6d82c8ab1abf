package server

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/server/config"
)

func TestHosted_PanicBecomesAnError(t *testing.T) {
	n := &Node{env: config.Env{Logger: slog.New(slog.DiscardHandler)}.WithDefaults()}
	n.env.Hosted = true
	if err := n.runLoop(t.Context(), func(context.Context) error { panic("bug") }); !errors.Is(err, concurrency.ErrPanic) {
		t.Errorf("got %v", err)
	}
}
