// Package faultnet injects faults into real connections. A [Proxy] forwards TCP or UDP traffic from a
// listen address to a target. It applies the faults last set by [Proxy.SetFaults] for each direction:
// delay, jitter, rate limit, loss, cuts, black holes, resets and truncation. A [Script] changes the faults
// on a schedule:
//
//	at 2s lisbon blackhole 5s
//	at 9s lisbon up delay 80ms
//
// The proxy works above TCP, which limits what it can simulate:
//
//   - A stream never has gaps. A lost segment stalls its direction for a retransmission timeout, which
//     doubles each time the segment is lost again. Fast retransmit is not simulated.
//   - The kernel completes the handshake with the proxy without delay. While a direction is cut or a black
//     hole, the client connects to the proxy, but the proxy does not dial the target.
//   - The proxy's kernel acknowledges what a peer sends. During a cut, the sender notices nothing until
//     the proxy's window and both socket buffers are full. Then its writes block, as on a real link.
//   - After a cut, buffered data flows immediately instead of at the sender's next retransmission.
//
// Memory is bounded. Each direction buffers at most Config.Window bytes. Beyond that, a TCP sender blocks
// and UDP datagrams are dropped.
//
// Random faults derive from Config.Seed, the connection number and the direction. Identical traffic gets
// identical faults, although real sockets rarely split a stream the same way twice.
//
// All goroutines of a proxy have ended when [Proxy.Close] returns. A Proxy is safe for concurrent use.
package faultnet
