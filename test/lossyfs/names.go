package lossyfs

import (
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"
)

// An inode is a file or a directory.
type inode struct {
	number uint64
	mode   uint32 // type and permissions, as in stat(2)
	mtime  time.Time
	links  int
	parent *inode // the directory that it was last linked into; nil for the root
	name   string

	*content                                  // files only
	entries, durableEntries map[string]*inode // directories only: the visible entries and the durable ones
}

func newDir(number uint64, mode uint32) *inode {
	return &inode{number: number, mode: mode, links: 1, mtime: time.Now(), entries: map[string]*inode{}, durableEntries: map[string]*inode{}}
}

func newFile(number uint64, mode uint32) *inode {
	return &inode{number: number, mode: mode, mtime: time.Now(), content: newContent()}
}

func (i *inode) isDir() bool { return i.entries != nil }

// path returns the inode's path relative to the root, or "" for the root itself.
func (i *inode) path() string {
	if i.parent == nil {
		return ""
	}
	return path.Join(i.parent.path(), i.name)
}

// A nameOp is an atomic set of directory entry changes.
type nameOp []entryChange

// An entryChange points a name in a directory at an inode, or removes the name if to is nil.
type entryChange struct {
	dir  *inode
	name string
	to   *inode
}

func (op nameOp) touches(dirs map[*inode]bool) bool {
	return slices.ContainsFunc(op, func(change entryChange) bool { return dirs[change.dir] })
}

// A volume holds a file system's directory tree and the name operations that are not durable yet.
type volume struct {
	root    *inode
	journal []nameOp
}

// apply applies an operation to the visible entries and journals it for a later sync.
func (v *volume) apply(op nameOp) {
	for _, change := range op {
		if old := change.dir.entries[change.name]; old != nil {
			old.links--
		}
		delete(change.dir.entries, change.name)
		if change.to != nil {
			change.dir.entries[change.name] = change.to
			change.to.links++
			change.to.parent, change.to.name = change.dir, change.name
		}
		change.dir.mtime = time.Now()
	}
	v.journal = append(v.journal, op)
}

// syncDir makes the operations on a directory durable. If an operation also touches another directory,
// that directory's earlier operations become durable too, which preserves their order on disk.
func (v *volume) syncDir(dir *inode) {
	dirs := map[*inode]bool{dir: true}
	var durable, pending []nameOp
	for _, op := range slices.Backward(v.journal) {
		if !op.touches(dirs) {
			pending = append(pending, op)
			continue
		}
		durable = append(durable, op)
		for _, change := range op {
			dirs[change.dir] = true
		}
	}
	slices.Reverse(durable)
	slices.Reverse(pending)
	v.commit(durable)
	v.journal = pending
}

// syncAll makes all operations durable, as a journaling file system does when it commits its journal.
func (v *volume) syncAll() {
	v.commit(v.journal)
	v.journal = nil
}

func (v *volume) commit(ops []nameOp) {
	for _, op := range ops {
		for _, change := range op {
			delete(change.dir.durableEntries, change.name)
			if change.to != nil {
				change.dir.durableEntries[change.name] = change.to
			}
		}
	}
}

// afterCut returns the volume as it is after a power cut. If tear is not nil, a random prefix of the
// unsynced operations survives too. The new inodes get their numbers from nextInode. v must not be used
// afterward.
func (v *volume) afterCut(tear *rand.Rand, nextInode func() uint64) *volume {
	if tear != nil {
		v.commit(v.journal[:tear.IntN(len(v.journal)+1)])
	}
	copies := map[*inode]*inode{}
	var visit func(old *inode) *inode
	visit = func(old *inode) *inode {
		if i, ok := copies[old]; ok {
			return i
		}
		i := &inode{number: nextInode(), mode: old.mode, mtime: old.mtime}
		copies[old] = i
		if !old.isDir() {
			i.content = old.content.afterCut(tear)
			return i
		}
		i.entries = map[string]*inode{}
		for _, name := range slices.Sorted(maps.Keys(old.durableEntries)) {
			child := visit(old.durableEntries[name])
			child.parent, child.name = i, name
			child.links++
			i.entries[name] = child
		}
		i.durableEntries = maps.Clone(i.entries)
		return i
	}
	return &volume{root: visit(v.root)}
}

// find returns the inode that is visible at a path, or nil if there is none.
func (v *volume) find(name string) *inode {
	i := v.root
	if name == "" || name == "." {
		return i
	}
	for _, part := range splitPath(name) {
		if i = i.entries[part]; i == nil {
			return nil
		}
	}
	return i
}

func splitPath(name string) []string {
	return strings.FieldsFunc(name, func(r rune) bool { return r == '/' })
}
