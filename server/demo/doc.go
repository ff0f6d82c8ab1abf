// Package demo runs a complete cluster in one process: masters in one region and a replica in each of
// several cities. Each node has its own data directory and listeners, and the nodes communicate over the
// simulated WAN of package simnet.
//
//	c, err := demo.New(ctx, demo.Options{Sites: 3}, config.Env{})
//	if err != nil { … }
//	defer c.Close()
//	err = c.Cut("tokyo")
//
// Nodes are set up as in production: the first master with server.Init, and all others with a single-use
// join token over the WAN. [Run] implements `tradepost dev`, and [Story] is its scripted outage scenario.
//
// The cluster can also run in virtual time. With Options.Virtual, inside a testing/synctest bubble,
// nothing listens outside the simulated WAN.
//
// # Simulated crashes
//
// [Member.Crash] resets a replica's connections, stops its goroutines without closing its files, and
// copies those files. The copy is the state of the disk after every issued write has reached it, and the
// next start opens the copy. This shows that no state is kept only in memory. It cannot show that
// acknowledged writes were fsynced; the tests that use a real kill -9 and a faulty disk cover that. A
// crashed master loses its connections immediately, but closes its files.
//
// # Concurrency
//
// A Cluster is safe for concurrent use. New starts the nodes; Close stops them and waits for every
// goroutine.
package demo
