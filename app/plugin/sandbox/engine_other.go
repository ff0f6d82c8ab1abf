//go:build !linux

package sandbox

func allowsExecutableMemory() bool { return true }
