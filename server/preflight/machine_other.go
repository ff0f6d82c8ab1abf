//go:build !linux

package preflight

import "net"

// skipped returns the finding for a check that is available only on Linux.
func skipped(check string) Finding { return goodFinding(check, "skipped: available only on Linux") }

func checkFileSystem(string) Finding { return skipped("file system") }
func checkClock() Finding            { return skipped("clock") }
func checkOpenFileLimit() Finding    { return skipped("open files") }
func checkMemory() Finding           { return skipped("memory") }
func pathMTU(net.Conn) int           { return 0 }
