// Package simnet simulates a wide-area network. Hosts are placed in cities and communicate through
// [net.Conn], [net.Listener] and [net.PacketConn], with round-trip times from a measured [wan.Matrix],
// limited bandwidth, loss, jitter and partitions. The same code runs in real time and in virtual time
// inside a testing/synctest bubble.
//
//	net := simnet.New(simnet.Config{Matrix: wan.World()})
//	defer net.Close()
//	lis, err := net.Host("Frankfurt", "m0").Listen("7000")
//	conn, err := net.Host("Tokyo", "tokyo").Dial(ctx, "m0:7000") // 221.7625 ms
//
// # How it works
//
// The network has no goroutines or timers of its own. Each segment is assigned an arrival time when it is
// written and is queued on its stream; only a blocked caller holds a timer. Resets, acknowledgments and
// stalls are also timestamps, evaluated lazily. An idle network therefore does no work: virtual time skips
// ahead, and nothing can leak.
//
// One mutex, Network.mu, guards all state and is never held while waiting.
//
// # Guarantees
//
//   - A connection delivers written data in order and exactly once, or fails with an error.
//   - In virtual time, a transfer without faults takes exactly the time implied by the round trip and
//     bandwidth.
//   - Loss and jitter depend on [Config.Seed] and on what a flow sends, not on goroutine scheduling
//     between flows, provided that no host dials the same address from two goroutines at the same instant.
//     Flows that share limited bandwidth queue in the order of their writes.
//
// # Not simulated
//
// Slow start and congestion control, retransmission backoff (a healed link sends its backlog immediately),
// packet headers, and keepalives. An idle connection survives a partition of any length.
package simnet
