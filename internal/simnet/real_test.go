package simnet

import (
	"io"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// In real time a ping takes its round trip, and not much more.
func TestRealTime_RoundTrip(t *testing.T) {
	if testing.Short() {
		t.Skip("measures wall-clock time")
	}
	n := New(Config{Matrix: wan.Uniform(20*ms, "oslo", "pune")})
	defer n.Close()
	client, server := connPair(t, n)
	go func() { _, _ = io.Copy(server, server) }()
	best := time.Hour
	for range 10 {
		start := time.Now()
		write(t, client, "x")
		read(t, client, "x")
		elapsed := time.Since(start)
		if elapsed < 20*ms {
			t.Fatalf("a ping took %v, less than its 20 ms", elapsed)
		}
		best = min(best, elapsed)
	}
	if best > 25*ms {
		t.Errorf("the best of ten pings took %v, want 20 ms", best)
	}
}

// BenchmarkConn_NoDelay measures the maximum real-time throughput of a connection.
func BenchmarkConn_NoDelay(b *testing.B) {
	n := New(Config{Matrix: wan.Uniform(0, "oslo", "pune")})
	defer n.Close()
	client, server := connPair(b, n)
	go func() { _, _ = io.Copy(io.Discard, server) }()
	buf := make([]byte, 64<<10)
	b.SetBytes(int64(len(buf)))
	for b.Loop() {
		if _, err := client.Write(buf); err != nil {
			b.Fatal(err)
		}
	}
}
