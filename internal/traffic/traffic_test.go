package traffic

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestCounter_EstimatesPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go func() { _, _ = io.Copy(far, far) }()
		var counter Counter
		c, err := counter.Dialer(func(context.Context, string) (net.Conn, error) { return near, nil })(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			silence       time.Duration
			size, packets int64
		}{
			{0, 20, 3},                // request, reply, ACK
			{31 * time.Second, 20, 7}, // and two keepalives with their ACKs
			{0, 4 * segmentSize, 11},  // eight segments and three ACKs
		} {
			time.Sleep(step.silence) // virtual time
			received, sent := counter.Total()
			buf := make([]byte, step.size)
			if _, err := c.Write(buf); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(c, buf); err != nil {
				t.Fatal(err)
			}
			r, s := counter.Total()
			if got, want := r+s-received-sent, 2*step.size+52*step.packets; got != want {
				t.Errorf("%+v: got %d bytes, want %d", step, got, want)
			}
		}
	})
}
