// Package wan models locations and the network links between them. A [Link] holds the measurements of one
// link. A [Matrix] holds the round-trip times between all locations, and is read from a file or built with
// [Assemble] or [FromAtlas]. The measurements themselves are taken by package probe.
package wan
