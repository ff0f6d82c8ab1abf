package replica

import (
	"context"
	"errors"
	"syscall"
	"testing"
)

func TestAnnouncement_IsRepeatedUntilItIsMade(t *testing.T) {
	first, second := new(Talk), new(Talk)
	var a announcement
	for i, c := range []struct {
		in          *Talk
		tried, done bool
		err         error
	}{
		{in: nil},
		{in: first, tried: true},
		{in: first, tried: true, err: syscall.EIO},
		{in: first, tried: true, done: true, err: syscall.ENOSPC},
		{in: first, tried: true, done: true},
		{in: first},
		{in: second, tried: true},
	} {
		tried := false
		a.edit = func(context.Context) (bool, error) { tried = true; return c.done, c.err }
		if err := a.say(t.Context(), c.in); tried != c.tried || !errors.Is(err, c.err) {
			t.Fatalf("look %d: tried %v, %v; want %v, %v", i, tried, err, c.tried, c.err)
		}
	}
}
