// Package flow adapts transfers between nodes to the speed of their link. A [Window] limits the data in flight, a
// [Conn] times out by the bytes that move instead of by whole messages, and a [Meter] measures a rate.
package flow
