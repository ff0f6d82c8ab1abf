package replica

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
)

// A breakingUpstream loses every fourth connection.
type breakingUpstream struct {
	connections int
	received    []string
}

func (*breakingUpstream) Early() []string { return nil }

func (u *breakingUpstream) Send(_ context.Context, _ string, statements []string) error {
	if u.connections++; u.connections%4 == 0 || len(statements) > optOutBatchSize {
		return io.ErrUnexpectedEOF
	}
	u.received = append(u.received, statements...)
	return nil
}

func TestRevocations_OptOutsResumeAfterALostConnection(t *testing.T) {
	unsent := &unsentRevocationsError{to: revocationTarget{"master", 7}}
	for i := range 10 * optOutBatchSize {
		unsent.statements = append(unsent.statements, fmt.Sprintf(`signature {"rev":%d,"opt_out":true}`, i))
	}
	link := new(breakingUpstream)
	c := &connector{cfg: &Config{Revocations: link}}
	for attempt := 0; c.sendRevocations(t.Context(), unsent) != nil; attempt++ {
		if attempt == 10 {
			t.Fatal("the attempts make no progress")
		}
	}
	if !slices.Equal(link.received, unsent.statements) || c.sentRevocations != unsent.to {
		t.Errorf("the upstream has %d of %d statements", len(link.received), len(unsent.statements))
	}
}
