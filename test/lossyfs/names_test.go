package lossyfs

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A tree is a volume with helper methods that take paths instead of inodes.
type tree struct {
	*volume
	lastInode uint64
}

func newTree() *tree { return &tree{volume: &volume{root: newDir(1, 0)}, lastInode: 1} }

func (v *tree) nextInode() uint64 { v.lastInode++; return v.lastInode }

func (v *tree) splitParent(path string) (*inode, string) {
	i := strings.LastIndexByte(path, '/')
	return v.find(path[:max(i, 0)]), path[i+1:]
}

func (v *tree) mkdir(path string) {
	d, n := v.splitParent(path)
	v.apply(nameOp{{d, n, newDir(v.nextInode(), 0)}})
}
func (v *tree) create(path string) {
	d, n := v.splitParent(path)
	v.apply(nameOp{{d, n, newFile(v.nextInode(), 0)}})
}
func (v *tree) unlink(path string) { d, n := v.splitParent(path); v.apply(nameOp{{d, n, nil}}) }
func (v *tree) rename(from, to string) {
	d, n := v.splitParent(from)
	e, m := v.splitParent(to)
	v.apply(nameOp{{d, n, nil}, {e, m, v.find(from)}})
}
func (v *tree) sync(path string) { v.syncDir(v.find(path)) }

func listPaths(i *inode) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(i.entries)) {
		child := i.entries[name]
		names = append(names, child.path())
		names = append(names, listPaths(child)...)
	}
	return names
}

func (v *tree) wantAfterCut(t *testing.T, want ...string) {
	t.Helper()
	if got := listPaths(v.afterCut(nil, v.nextInode).root); !slices.Equal(got, want) {
		t.Errorf("a cut leaves %v, want %v", got, want)
	}
}

func TestNames_NeedTheirDirectorySynced(t *testing.T) {
	v := newTree()
	v.mkdir("d")
	v.create("d/f")
	v.create("g")
	v.wantAfterCut(t)
	v.sync("d")
	v.wantAfterCut(t) // d itself is not durable yet
	v.sync("")
	v.wantAfterCut(t, "d", "d/f", "g")
	v.unlink("d/f")
	v.rename("g", "h")
	v.wantAfterCut(t, "d", "d/f", "g")
	v.sync("d")
	v.wantAfterCut(t, "d", "g")
	v.sync("")
	v.wantAfterCut(t, "d", "h")
}

// TestNames_RenameBetweenDirectories checks that syncing either directory makes the rename durable in
// both.
func TestNames_RenameBetweenDirectories(t *testing.T) {
	for _, synced := range []string{"a", "b"} {
		v := newTree()
		v.mkdir("a")
		v.mkdir("b")
		v.sync("")
		v.create("a/f")
		v.rename("a/f", "b/f")
		v.create("a/later")
		v.create("b/later")
		v.wantAfterCut(t, "a", "b")
		v.sync(synced)
		want := []string{"a", "b", "b/f", "b/later"}
		if synced == "a" {
			want = []string{"a", "a/later", "b", "b/f"}
		}
		v.wantAfterCut(t, want...)
	}
}

func TestNames_RenameReplaces(t *testing.T) {
	v := newTree()
	v.create("f")
	v.find("f").put("old", 0)
	v.find("f").sync()
	v.sync("")
	v.create("f.new")
	v.find("f.new").put("new", 0)
	v.rename("f.new", "f")
	if recovered := v.afterCut(nil, v.nextInode); string(recovered.find("f").all()) != "old" {
		t.Error("an unsynced rename replaced the old file")
	}
	v.sync("")
	if recovered := v.afterCut(nil, v.nextInode); string(recovered.find("f").all()) != "" {
		t.Error("unsynced contents survived the power cut") // a missing fsync must leave an empty file
	}
}

// TestNames_Torn checks that a torn cut keeps a prefix of the name operations.
func TestNames_Torn(t *testing.T) {
	v := newTree()
	want := map[string]bool{"[]": true} // the allowed states; true until a seed has produced the state
	for seed := range uint64(200) {
		v = newTree()
		for _, step := range []func(){
			func() { v.create("a") }, func() { v.create("b") }, func() { v.rename("a", "c") }, func() { v.unlink("b") },
		} {
			step()
			if seed == 0 {
				want[fmt.Sprint(listPaths(v.root))] = true
			}
		}
		got := fmt.Sprint(listPaths(v.afterCut(rand.New(rand.NewPCG(seed, 0)), v.nextInode).root))
		if _, ok := want[got]; !ok {
			t.Fatalf("seed %d leaves %v, which is not an intermediate state", seed, got)
		}
		want[got] = false
	}
	for state, missed := range want {
		if missed {
			t.Errorf("no seed leaves %v", state)
		}
	}
}

// TestNames_HardLinks checks that two hard links still refer to the same file after a power cut.
func TestNames_HardLinks(t *testing.T) {
	v := newTree()
	v.create("a")
	v.apply(nameOp{{v.root, "b", v.find("a")}})
	v.sync("")
	recovered := v.afterCut(nil, v.nextInode)
	if recovered.find("a") != recovered.find("b") || recovered.find("a").links != 2 {
		t.Error("the links are separate files")
	}
}
