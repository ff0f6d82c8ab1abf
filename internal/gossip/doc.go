// Package gossip discovers the other nodes of a cluster and measures the latency to them.
//
// It wraps hashicorp/memberlist (SWIM with Lifeguard) for masters and for replicas that accept inbound
// connections. Its results are only hints: which nodes were seen, their sync addresses, and a smoothed
// round-trip time to each. No authorization or election depends on them. Gossip carries no personal data:
// a node announces its ID, role, site and addresses, and replies to a ping with its Vivaldi coordinate.
//
// # Lifecycle
//
// [Open] validates the configuration and binds the sockets. [Gossip.Run] starts all goroutines and keeps
// the node joined. When its context ends, it leaves the cluster, closes the sockets and waits for the
// goroutines.
//
// # Security
//
// Packets and streams are encrypted with AES-256-GCM under a shared key that is rotated periodically
// (SetKeys), with the cluster ID as the authenticated label. A message is dropped and counted in [Stats]
// if no known key decrypts it, its label is wrong, or its announcement is inconsistent. Input is bounded:
// 512 bytes per announcement, 4 MiB per stream and 64 concurrent inbound streams.
//
// # Concurrency
//
// All methods of Gossip are safe for concurrent use before, during and after Run. Members and RTT read
// this package's own table and never wait for memberlist. memberlist runs callbacks while holding its node
// lock, so the lock order is memberlist's node lock, then the table's lock. This package never calls
// memberlist while holding the table's lock.
//
// # Addresses
//
// An address is a string such as "10.1.0.4:7946" or, over a [PacketTransport] for another network,
// "lisbon-1:7946". memberlist requires IP addresses, so any other address is hashed to a synthetic one in
// fd00::/8. The announcement carries the real address.
package gossip
