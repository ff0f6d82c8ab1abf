// Package lossyfs is an in-memory file system that loses unsynced data on a simulated power cut. [Mount]
// mounts an empty one at a directory. [FS.PowerCut] reverts it to what a disk would hold after a power
// failure. Files that were open at that time return EIO from then on, and files opened later show the
// durable state. [FS.SetFaults] simulates a full disk, I/O errors, and fsyncs that stall or do nothing.
// [FS.FlipBit] inverts a bit.
//
// # What survives a power cut
//
// The model is a journaling file system such as ext4 with data=ordered, as described by Pillai et al.
// ("All File Systems Are Not Created Equal", OSDI 2014), reduced to the guarantees that an application may
// rely on:
//
//   - Contents. fsync and fdatasync make a file's contents and size durable. Later writes are lost. In a
//     torn cut ([FS.TornPowerCut]), any subset of the overwritten 512-byte sectors may survive, each
//     complete and as last written. If the file grew, it may have any intermediate size, and the data
//     appended below that size is present: stale data is never exposed, which is what data=ordered
//     guarantees. If the file was truncated and rewritten, it has either the old contents or a part of the
//     new.
//   - Names. Creations, links, unlinks and renames are durable once the directory is synced. A rename
//     between directories is durable once either is synced. Renames are atomic: exactly one of the two
//     names exists. Syncing a file does not make its name durable, because POSIX does not guarantee that.
//     With [Config.SyncAllNames], any sync makes all names durable, because ext4 commits its single journal as
//     a whole. In a torn cut, a prefix of the unsynced name operations survives, as with a journal.
//   - Failed fsyncs. The unsynced data stays readable and is marked clean, but is not durable: a later
//     successful fsync does not write it (Rebello et al., "Can Applications Recover from fsync Failures?",
//     ATC 2020). Pages that are written again after the failure become durable as usual.
//
// The model omits background writeback (except at the moment of a torn cut), partially written sectors,
// symbolic links, extended attributes and devices. Modes and times are durable immediately.
//
// # Memory maps
//
// The kernel's page cache is used in write-through mode: a write reaches both the cache and this package
// before it returns. A file that is mapped for reading and written with pwrite, as in bbolt, therefore
// stays coherent. A mapping created before a power cut keeps its resident pages until the process exits,
// and accessing any other page raises SIGBUS.
//
// A process must not map files on a mount that it serves. A page fault blocks a thread without the Go
// runtime's knowledge, and resolving the fault may require that same process. Tests that map files run in
// a child process.
package lossyfs
