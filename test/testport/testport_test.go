package testport

import (
	"net"
	"testing"
)

func TestReserve_AllowsRestarts(t *testing.T) {
	addr := Reserve(t)
	for range 2 {
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
			t.Fatal("connected while no server listens")
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		l.Close()
	}
}

// TestReserve_KeepsThePortFromOthers opens enough listeners that, without the reservation, some would get
// one of the 100 ports.
func TestReserve_KeepsThePortFromOthers(t *testing.T) {
	reserved := map[string]bool{}
	for range 100 {
		reserved[Reserve(t)] = true
	}
	for range 2000 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		if reserved[l.Addr().String()] {
			t.Fatalf("%s was assigned again", l.Addr())
		}
	}
}
