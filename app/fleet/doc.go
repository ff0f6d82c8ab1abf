// Package fleet holds the use cases that administer nodes: listing, discovery, draining, and the
// keys and data that each node holds.
package fleet
