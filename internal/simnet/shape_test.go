package simnet

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestShapedSite_DeliversPacketsUntilItIsReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{})
		defer n.Close()
		lis, listenErr := n.Host("Frankfurt", "m").Listen("1")
		shapeErr := n.SetShape("Tokyo", Shape{Bandwidth: mss, RTT: 2 * time.Second})
		near, err := n.Host("Tokyo", "r").Dial(t.Context(), "m:1")
		if err := errors.Join(listenErr, shapeErr, err); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		_, _ = near.Write(make([]byte, 100*mss))
		far, _ := lis.Accept()
		if _, err := io.ReadFull(far, make([]byte, 3*mss)); err != nil || time.Since(start) != 4*time.Second {
			t.Errorf("three packets took %v, want 4s; error %v", time.Since(start), err)
		}
		must(t, n.ResetSite("Tokyo"))
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("read after the reset: %v", err)
		}
		if got := n.Bytes("Tokyo", "Frankfurt"); got != 4*mss {
			t.Errorf("the link carried %d bytes, want %d", got, 4*mss)
		}
	})
}

func TestShapedSite_LinksShareItsBandwidth(t *testing.T) {
	n, now := New(Config{}), time.Now()
	defer n.Close()
	if err := n.SetShape(n.Matrix().Sites[0].Name, Shape{Bandwidth: mss, RTT: time.Second}); err != nil {
		t.Fatal(err)
	}
	first, second := n.links[0][1].send(now, mss, nil), n.links[0][2].send(now, mss, nil)
	if got := second.Sub(first); got != time.Second {
		t.Errorf("packets to two sites arrive %v apart, want 1s", got)
	}
}
