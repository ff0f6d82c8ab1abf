//go:build !linux

package preflight

import "net"

// unknown is said of what only Linux tells.
func unknown(check string) Finding { return good(check, "not looked at: this is no Linux") }

func fileSystem(string) Finding { return unknown("file system") }
func space(string) Finding      { return unknown("disk space") }
func clock() Finding            { return unknown("clock") }
func openFiles() Finding        { return unknown("open files") }
func memory() Finding           { return unknown("memory") }
func pathMTU(net.Conn) int      { return 0 }
