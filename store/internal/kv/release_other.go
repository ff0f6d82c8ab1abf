//go:build !linux

package kv

import bolt "go.etcd.io/bbolt"

// releaseMappedPages does nothing on this platform.
func releaseMappedPages(*bolt.DB, int64) {}
