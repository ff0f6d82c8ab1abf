package syncserver_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An upstream node that stops reading must not block a call beyond the caller's deadline.
func TestLink_TimesOutWhenPeerStopsReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer server.Close()
		dial := func(context.Context) (*syncproto.Conn, error) { return syncproto.NewConn(client), nil }
		link := &syncserver.Link{Name: "node-9", Logger: slog.New(slog.DiscardHandler), Dial: dial}
		defer link.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		start := time.Now()
		_, err := link.Ask(ctx, syncproto.AskLeader)
		if took := time.Since(start); took > 5*time.Second || !errors.Is(err, syncserver.ErrOutcomeUnknown) {
			t.Errorf("the call took %v: %v", took, err)
		}
	})
}

func TestLink_ClosedOrUnreachableIsDefiniteFailure(t *testing.T) {
	refused := errors.New("refused")
	link := &syncserver.Link{Name: "node-9", Logger: slog.New(slog.DiscardHandler),
		Dial: func(context.Context) (*syncproto.Conn, error) { return nil, refused }}
	_, err := link.Submit(t.Context(), syncserver.Submission{})
	if !errors.Is(err, refused) || errors.Is(err, syncserver.ErrOutcomeUnknown) || !syncserver.IsTransient(err) {
		t.Errorf("unreachable: %v", err)
	}
	link.Close()
	_, err = link.Submit(t.Context(), syncserver.Submission{})
	if !errors.Is(err, net.ErrClosed) || errors.Is(err, syncserver.ErrOutcomeUnknown) {
		t.Errorf("closed: %v", err)
	}
}

// A relay that loses its session closes its link. An unresponsive upstream node must not delay its switch
// to another one.
func TestLink_CloseDoesNotWaitForADial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &syncserver.Link{Name: "node-9", Logger: slog.New(slog.DiscardHandler), Dial: func(ctx context.Context) (*syncproto.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		failed := make(chan error)
		go func() {
			_, err := link.Ask(t.Context(), syncproto.AskLeader)
			failed <- err
		}()
		synctest.Wait()
		start := time.Now()
		link.Close()
		if err := <-failed; errors.Is(err, syncserver.ErrOutcomeUnknown) || !syncserver.IsTransient(err) {
			t.Errorf("the call: %v", err)
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("closing took %v", took)
		}
	})
}
