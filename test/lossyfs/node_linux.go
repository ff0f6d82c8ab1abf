package lossyfs

import (
	"context"
	"syscall"
	"time"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// A node is the kernel's handle for a file or directory. It is valid until the next power cut, except for
// the root, which is always valid.
type node struct {
	fusefs.Inode
	fs           *FS
	ino          *inode // nil for the root
	createdEpoch <-chan struct{}
}

var (
	_ fusefs.NodeLookuper  = (*node)(nil)
	_ fusefs.NodeReaddirer = (*node)(nil)
	_ fusefs.NodeGetattrer = (*node)(nil)
	_ fusefs.NodeSetattrer = (*node)(nil)
	_ fusefs.NodeCreater   = (*node)(nil)
	_ fusefs.NodeMkdirer   = (*node)(nil)
	_ fusefs.NodeLinker    = (*node)(nil)
	_ fusefs.NodeUnlinker  = (*node)(nil)
	_ fusefs.NodeRmdirer   = (*node)(nil)
	_ fusefs.NodeRenamer   = (*node)(nil)
	_ fusefs.NodeOpener    = (*node)(nil)
	_ fusefs.NodeReader    = (*node)(nil)
	_ fusefs.NodeWriter    = (*node)(nil)
	_ fusefs.NodeAllocater = (*node)(nil)
	_ fusefs.NodeFsyncer   = (*node)(nil)
	_ fusefs.NodeStatfser  = (*node)(nil)
)

// inode returns the node's inode, or EIO if a power cut has invalidated the node. The caller must hold
// fs.mu.
func (n *node) inode() (*inode, syscall.Errno) {
	if n.ino == nil {
		return n.fs.volume.root, 0
	}
	if n.createdEpoch != n.fs.epoch {
		return nil, syscall.EIO
	}
	return n.ino, 0
}

// withInode calls do with the node's inode while holding fs.mu.
func (n *node) withInode(do func(*inode) syscall.Errno) syscall.Errno {
	n.fs.mu.Lock()
	defer n.fs.mu.Unlock()
	i, errno := n.inode()
	if errno != 0 {
		return errno
	}
	return do(i)
}

// register makes an inode known to the kernel. The caller must hold fs.mu.
func (n *node) register(ctx context.Context, i *inode, out *fuse.EntryOut) *fusefs.Inode {
	i.stat(&out.Attr)
	return n.NewInode(ctx, &node{fs: n.fs, ino: i, createdEpoch: n.fs.epoch}, fusefs.StableAttr{Mode: i.mode & syscall.S_IFMT, Ino: i.number})
}

func (i *inode) stat(a *fuse.Attr) {
	a.Ino, a.Mode, a.Nlink, a.Blksize = i.number, i.mode, uint32(i.links), pageSize
	a.SetTimes(nil, &i.mtime, &i.mtime)
	if !i.isDir() {
		a.Size, a.Blocks = uint64(i.size), uint64(len(i.pages))*pageSize/512
	}
}

func (n *node) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (child *fusefs.Inode, errno syscall.Errno) {
	errno = n.withInode(func(dir *inode) syscall.Errno {
		i := dir.entries[name]
		if i == nil {
			return syscall.ENOENT
		}
		child = n.register(ctx, i, out)
		return 0
	})
	return child, errno
}

func (n *node) Readdir(context.Context) (fusefs.DirStream, syscall.Errno) {
	var list []fuse.DirEntry
	errno := n.withInode(func(dir *inode) syscall.Errno {
		for name, i := range dir.entries {
			list = append(list, fuse.DirEntry{Name: name, Mode: i.mode & syscall.S_IFMT, Ino: i.number})
		}
		return 0
	})
	return fusefs.NewListDirStream(list), errno
}

func (n *node) Getattr(_ context.Context, _ fusefs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	return n.withInode(func(i *inode) syscall.Errno {
		i.stat(&out.Attr)
		return 0
	})
}

func (n *node) Setattr(_ context.Context, _ fusefs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	return n.withInode(func(i *inode) syscall.Errno {
		if size, ok := in.GetSize(); ok {
			i.truncate(int64(size))
			i.mtime = time.Now()
		}
		if mode, ok := in.GetMode(); ok {
			i.mode = i.mode&syscall.S_IFMT | mode&^syscall.S_IFMT
		}
		if mtime, ok := in.GetMTime(); ok {
			i.mtime = mtime
		}
		i.stat(&out.Attr)
		return 0
	})
}

func (n *node) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (*fusefs.Inode, fusefs.FileHandle, uint32, syscall.Errno) {
	child, errno := n.addEntry(ctx, name, out, func() *inode { return newFile(n.fs.nextInode(), syscall.S_IFREG|mode&^syscall.S_IFMT) })
	return child, nil, fuse.FOPEN_KEEP_CACHE, errno
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fusefs.Inode, syscall.Errno) {
	return n.addEntry(ctx, name, out, func() *inode { return newDir(n.fs.nextInode(), syscall.S_IFDIR|mode&^syscall.S_IFMT) })
}

// Link creates a hard link.
func (n *node) Link(ctx context.Context, target fusefs.InodeEmbedder, name string, out *fuse.EntryOut) (*fusefs.Inode, syscall.Errno) {
	old := target.(*node)
	if old.ino == nil || old.createdEpoch != n.epoch() {
		return nil, syscall.EIO
	}
	return n.addEntry(ctx, name, out, func() *inode { return old.ino })
}

func (n *node) epoch() <-chan struct{} {
	n.fs.mu.Lock()
	defer n.fs.mu.Unlock()
	return n.fs.epoch
}

// addEntry adds a directory entry for the inode that getInode returns.
func (n *node) addEntry(ctx context.Context, name string, out *fuse.EntryOut, getInode func() *inode) (child *fusefs.Inode, errno syscall.Errno) {
	errno = n.withInode(func(dir *inode) syscall.Errno {
		if dir.entries[name] != nil {
			return syscall.EEXIST
		}
		if !n.fs.injector.allocPage() {
			return syscall.ENOSPC
		}
		i := getInode()
		n.fs.volume.apply(nameOp{{dir, name, i}})
		child = n.register(ctx, i, out)
		return 0
	})
	return child, errno
}

func (n *node) Unlink(_ context.Context, name string) syscall.Errno { return n.remove(name) }
func (n *node) Rmdir(_ context.Context, name string) syscall.Errno  { return n.remove(name) }

// remove deletes a directory entry. The kernel has already checked that it is a file for Unlink and a
// directory for Rmdir.
func (n *node) remove(name string) syscall.Errno {
	return n.withInode(func(dir *inode) syscall.Errno {
		i := dir.entries[name]
		switch {
		case i == nil:
			return syscall.ENOENT
		case len(i.entries) > 0:
			return syscall.ENOTEMPTY
		}
		n.fs.volume.apply(nameOp{{dir, name, nil}})
		return 0
	})
}

func (n *node) Rename(_ context.Context, name string, parent fusefs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	return n.withInode(func(from *inode) syscall.Errno {
		to, errno := parent.(*node).inode()
		if errno != 0 {
			return errno
		}
		const noReplace = 1 // RENAME_NOREPLACE of renameat2(2)
		i, old := from.entries[name], to.entries[newName]
		switch {
		case i == nil:
			return syscall.ENOENT
		case flags&^noReplace != 0:
			return syscall.EINVAL
		case old != nil && flags&noReplace != 0:
			return syscall.EEXIST
		case old != nil && len(old.entries) > 0:
			return syscall.ENOTEMPTY
		case old == i:
			return 0
		}
		n.fs.volume.apply(nameOp{{from, name, nil}, {to, newName, i}})
		return 0
	})
}

// Open tells the kernel to keep its page cache, which stays valid as long as all changes go through the
// kernel.
func (n *node) Open(context.Context, uint32) (fusefs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_KEEP_CACHE, n.withInode(func(*inode) syscall.Errno { return 0 })
}

func (n *node) Read(_ context.Context, _ fusefs.FileHandle, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	errno := n.withInode(func(i *inode) syscall.Errno {
		if n.fs.fails(opRead, i) {
			return syscall.EIO
		}
		dest = dest[:i.readAt(dest, off)]
		return 0
	})
	return fuse.ReadResultData(dest), errno
}

func (n *node) Write(_ context.Context, _ fusefs.FileHandle, data []byte, off int64) (written uint32, errno syscall.Errno) {
	errno = n.withInode(func(i *inode) syscall.Errno {
		if n.fs.fails(opWrite, i) {
			return syscall.EIO
		}
		done := i.writeAt(data, off, n.fs.injector.allocPage)
		if done == 0 && len(data) > 0 {
			return syscall.ENOSPC
		}
		i.mtime = time.Now()
		written = uint32(done)
		n.fs.counts.Writes++
		n.fs.counts.BytesWritten += int64(done)
		return 0
	})
	return written, errno
}

// Allocate supports fallocate(2) without flags, and with FALLOC_FL_KEEP_SIZE, which is a no-op here.
func (n *node) Allocate(_ context.Context, _ fusefs.FileHandle, off, size uint64, mode uint32) syscall.Errno {
	const keepSize = 1
	if mode == keepSize {
		return 0
	}
	if mode != 0 {
		return syscall.EOPNOTSUPP
	}
	return n.withInode(func(i *inode) syscall.Errno {
		if !i.allocate(int64(off), int64(size), n.fs.injector.allocPage) {
			return syscall.ENOSPC
		}
		return 0
	})
}

// Fsync syncs a file or a directory.
func (n *node) Fsync(context.Context, fusefs.FileHandle, uint32) syscall.Errno {
	n.fs.stall(n)
	return n.withInode(func(i *inode) syscall.Errno {
		failed := n.fs.fails(opSync, i)
		switch {
		case failed && i.isDir():
			return syscall.EIO
		case failed:
			i.markClean()
			return syscall.EIO
		case n.fs.injector.faultFor(opIgnoreSync, i.path()) != nil:
			return 0
		case i.isDir():
			n.fs.volume.syncDir(i)
			n.fs.counts.DirSyncs++
		default:
			i.sync()
			n.fs.counts.FileSyncs++
		}
		if n.fs.cfg.SyncAllNames {
			n.fs.volume.syncAll()
		}
		return 0
	})
}

// fails reports whether a fault makes the operation fail, and counts the failure. The caller must hold
// f.mu.
func (f *FS) fails(op operation, i *inode) bool {
	if f.injector.faultFor(op, i.path()) == nil {
		return false
	}
	f.counts.Failed++
	return true
}

// Statfs reports a 1 GiB disk that is half free, or has Faults.FreeBytes free if Faults.Full is set.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	n.fs.mu.Lock()
	defer n.fs.mu.Unlock()
	const blocks = 1 << 30 / pageSize
	*out = fuse.StatfsOut{
		Blocks:  blocks,
		Bfree:   blocks / 2,
		Bavail:  blocks / 2,
		Files:   1 << 20,
		Ffree:   1 << 19,
		Bsize:   pageSize,
		Frsize:  pageSize,
		NameLen: 255,
	}
	if n.fs.injector.Full {
		freeBlocks := uint64(n.fs.injector.FreeBytes / pageSize)
		out.Bfree, out.Bavail = freeBlocks, freeBlocks
	}
	return 0
}
