package fieldcrypt

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

var noon = time.Date(2026, 12, 21, 12, 0, 0, 0, time.UTC)

const iberia, nordic = crm.FirstTerritory, crm.FirstTerritory + 1

func grown(tb testing.TB, r *Ring, from time.Time) *Ring {
	tb.Helper()
	r, err := r.Grow(rand.Reader, from)
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

func record(n uint64) (id crm.RecordID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func at(n uint64, t crm.TerritoryID) Place {
	return Place{Entity: 17, Field: 41, Record: record(n), Territory: t}
}

func sealed(tb testing.TB, r *Ring, p Place, text string) crm.Value {
	tb.Helper()
	v, err := r.Seal(rand.Reader, noon, p, true, text)
	if err != nil {
		tb.Fatal(err)
	}
	return v
}

func opens(r *Ring, v crm.Value) (string, crm.Code) {
	text, err := r.Open(17, 41, v)
	return text, crm.CodeOf(err)
}

func TestSeal_OpensWhereItBelongs(t *testing.T) {
	r := grown(t, nil, noon)
	v := sealed(t, r, at(1, iberia), "ES12 3456")
	if text, code := opens(r, v); text != "ES12 3456" || code != "" {
		t.Errorf("opened %q, %s", text, code)
	}
	if _, err := r.Open(17, 42, v); crm.CodeOf(err) != CodeForeign {
		t.Errorf("another field opened it: %v", err)
	}
	if _, err := r.Open(16, 41, v); crm.CodeOf(err) != CodeForeign {
		t.Errorf("another entity opened it: %v", err)
	}
	for i := range v.Sealed() {
		b := v.Sealed()
		b[i] ^= 1
		if text, code := opens(r, crm.SealedValue(b)); code == "" {
			t.Fatalf("opened %q although byte %d was changed", text, i)
		}
	}
	if a, b := sealed(t, r, at(1, iberia), "1"), sealed(t, r, at(1, iberia), strings.Repeat("1", 30)); len(a.Sealed()) != len(b.Sealed()) {
		t.Error("the length of a short text shows")
	}
	if _, err := r.Seal(rand.Reader, noon.Add(-time.Hour), at(1, iberia), true, "x"); crm.CodeOf(err) != CodeNoKeys {
		t.Errorf("sealed under a root that is not in force: %v", err)
	}
}

func TestRestrict_OpensOwnTerritoriesOnly(t *testing.T) {
	whole := grown(t, nil, noon)
	branch, err := Decode(whole.Restrict(7, []crm.TerritoryID{crm.Shared, iberia}).Encode())
	if err != nil {
		t.Fatal(err)
	}
	if text, code := opens(branch, sealed(t, whole, at(1, iberia), "a")); text != "a" {
		t.Errorf("its own: %q, %s", text, code)
	}
	if text, code := opens(whole, sealed(t, branch, at(2, iberia), "b")); text != "b" {
		t.Errorf("the masters, a branch's: %q, %s", text, code)
	}
	if text, code := opens(branch, sealed(t, whole, at(1, nordic), "c")); code != CodeNoKeys {
		t.Errorf("another territory's: %q, %s", text, code)
	}
	if _, ok := branch.Restrict(7, []crm.TerritoryID{nordic}).Roots()[0].territory(nordic); ok || branch.Whole() {
		t.Error("a branch gives away what it has not got")
	}
}

// derivable returns every leaf's key that follows from bytes, by trying all of them as each
// node on the way to it: what a thief of a keyring can do.
func derivable(encoded []byte, l leaf, want [keySize]byte) bool {
	for i := 0; i+keySize <= len(encoded); i++ {
		key := [keySize]byte(encoded[i:])
		for steps := range uint8(depth + 1) {
			if (tree{{steps: steps, first: l &^ (^leaf(0) >> (fan * steps)), key: key}}).holds(l, want) {
				return true
			}
		}
	}
	return false
}

func (t tree) holds(l leaf, want [keySize]byte) bool {
	got, ok := t.key(l)
	return ok && got == want
}

func TestPuncture_TheKeyFollowsFromNothingThatIsLeft(t *testing.T) {
	top := tree{{key: [keySize]byte{1, 2, 3}}}
	l := leafOf(record(7))
	key, _ := top.key(l)
	if !derivable(top.encode(), l, key) {
		t.Fatal("the thief does not find the key where it is")
	}
	if derivable(top.without([]leaf{l}).encode(), l, key) {
		t.Error("the thief finds the key of a forgotten record")
	}
}

func TestPuncture_OthersKeepTheirKeys(t *testing.T) {
	top := tree{{key: [keySize]byte{1}}}
	rapid.Check(t, func(t *rapid.T) {
		some := rapid.SliceOfNDistinct(rapid.OneOf(rapid.Uint64(), rapid.Uint64Range(0, 300)), 1, 30, rapid.ID).Draw(t, "leaves")
		gone := rapid.IntRange(1, len(some)).Draw(t, "gone")
		var out []leaf
		for _, n := range some[:gone] {
			out = append(out, leaf(n))
		}
		slices.Sort(out)
		left := top.without(out[:gone/2]).without(out)
		if again, ok := decodeTree(left.encode()); !ok || !slices.Equal(again, left) {
			t.Fatal("it does not decode to itself")
		}
		for i, n := range some {
			was, _ := top.key(leaf(n))
			is, ok := left.key(leaf(n))
			if ok != (i >= gone) || ok && is != was {
				t.Fatalf("leaf %x of %d gone: %t, %x; it was %x", n, gone, ok, is, was)
			}
		}
		if most := gone * depth * (1<<fan - 1); len(left) > most {
			t.Fatalf("%d nodes for %d punctures; want at most %d", len(left), gone, most)
		}
	})
}

func TestJoin_NobodyBringsBackWhatIsForgotten(t *testing.T) {
	old := grown(t, nil, noon.Add(-time.Hour))
	v := sealed(t, old, at(1, iberia), "x")
	forgot := old.Puncture(record(1))
	young := grown(t, forgot, noon)
	for name, r := range map[string]*Ring{"own copy": forgot.Join(old), "other's copy": old.Join(forgot), "escrow": old.Revive(young).Join(young), "branch": young.Restrict(7, []crm.TerritoryID{iberia}), "stranger": grown(t, nil, noon).Join(forgot).Join(old)} {
		if text, code := opens(r, v); code != CodeForgotten {
			t.Errorf("%s: opened %q, %s", name, text, code)
		}
		if _, err := r.Seal(rand.Reader, noon, at(1, iberia), false, "y"); crm.CodeOf(err) != CodeForgotten {
			t.Errorf("%s: sealed a value of a forgotten record: %v", name, err)
		}
	}
	if forgot.Puncture(record(1)) != forgot {
		t.Error("forgetting twice makes another ring")
	}
}

func TestDrop_LastsUntilEscrowIsBroughtBack(t *testing.T) {
	one := grown(t, nil, noon.Add(-time.Hour))
	v := sealed(t, one, at(1, iberia), "x")
	two := grown(t, one, noon)
	if two.Current(noon).ID == one.Current(noon).ID {
		t.Fatal("the new root is not in force")
	}
	dropped := two.Drop(one.Roots()[0].ID)
	if _, code := opens(dropped.Join(one), v); code != CodeNoKeys {
		t.Errorf("another ring brought the root back: %s", code)
	}
	if text, code := opens(dropped.Join(one.Revive(dropped)), v); text != "x" {
		t.Errorf("escrow does not bring it back: %s", code)
	}
	if !bytes.Equal(dropped.Join(one).Encode(), one.Join(dropped).Encode()) {
		t.Error("two masters that know the same have other bytes")
	}
}

func TestSearch_FindsHoweverItIsWritten(t *testing.T) {
	r := grown(t, nil, noon)
	r2 := grown(t, r, noon.Add(time.Second))
	values := []crm.Value{sealed(t, r, at(1, iberia), "12-34.5 ab"), sealed(t, r, at(2, nordic), "12345AB"), sealed(t, r, at(3, iberia), "12345AC"), {}}
	late, err := r2.Seal(rand.Reader, noon.Add(time.Minute), at(4, iberia), true, "12345ab")
	if err != nil {
		t.Fatal(err)
	}
	s, found := r2.Search(17, 41, "12345 AB"), 0
	for i, v := range append(values, late) {
		if s.Matches(v) {
			found |= 1 << i
		}
	}
	if found != 0b10011 {
		t.Errorf("found %b", found)
	}
	marks := map[Mark]bool{}
	for n := range 2000 {
		m := markOf([keySize]byte{1}, strconv.Itoa(n))
		if marks[m] = true; m == 0 {
			t.Errorf("%d has the mark of what has none", n)
		}
	}
	if len(marks) < 1900 {
		t.Errorf("2000 texts have %d marks", len(marks))
	}
}

// The vector keeps values readable by later releases.
func TestVector(t *testing.T) {
	r, err := (*Ring)(nil).Grow(bytes.NewReader(slices.Repeat([]byte{7}, 68)), noon)
	if err != nil {
		t.Fatal(err)
	}
	v, err := r.Seal(bytes.NewReader(make([]byte, nonceSize)), noon, at(1, iberia), true, "ES91 2100 0418 4502 0005 1332")
	if err != nil {
		t.Fatal(err)
	}
	const want = "01070707070000001000000000000000000000000000000001e5f200000000000000000000000030cb1d640b1181c26fef3bc5962467947917246a259359f408586a8cbf27ce5aa255aa894efd03c1f4e5658cd279824b"
	if got := hex.EncodeToString(v.Sealed()); got != want {
		t.Errorf("sealed to %s; want %s", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	r := grown(f, nil, noon).Puncture(record(1))
	f.Add(r.Encode(), sealed(f, r, at(2, iberia), "x").Sealed())
	f.Add(r.Restrict(7, []crm.TerritoryID{iberia}).Encode(), []byte{})
	f.Fuzz(func(t *testing.T, ring, value []byte) {
		r, err := Decode(ring)
		if err != nil {
			return
		}
		if again, err := Decode(r.Encode()); err != nil || !bytes.Equal(again.Encode(), r.Encode()) {
			t.Fatalf("it does not decode to itself: %v", err)
		}
		r.Open(17, 41, crm.SealedValue(value))
	})
}

func BenchmarkSeal(b *testing.B) {
	r := grown(b, nil, noon)
	for b.Loop() {
		sealed(b, r, at(1, iberia), "ES91 2100 0418 4502 0005 1332")
	}
}

func BenchmarkOpen(b *testing.B) {
	r := grown(b, nil, noon)
	v := sealed(b, r, at(1, iberia), "ES91 2100 0418 4502 0005 1332")
	for b.Loop() {
		if _, err := r.Open(17, 41, v); err != nil {
			b.Fatal(err)
		}
	}
}

// TestVaultKey: masters and the node agree on the key of its vault, also when the root is long
// dropped; nobody else has it.
func TestVaultKey(t *testing.T) {
	whole := grown(t, nil, noon)
	root := whole.Roots()[0].ID
	want, ok := whole.VaultKey(7, root, 1)
	if !ok {
		t.Fatal("a master has no key")
	}
	branch, err := Decode(whole.Restrict(7, []crm.TerritoryID{crm.Shared}).Encode())
	if err != nil {
		t.Fatal(err)
	}
	dropped, err := Decode(whole.Drop(root).Encode())
	if err != nil {
		t.Fatal(err)
	}
	older := whole.Drop(root)
	older.roots[0].vaults = nil // as a master of an older release drops it
	for who, r := range map[string]*Ring{"the branch": branch, "a master without the root": grown(t, dropped, noon), "one that hears of an older release": whole.Join(older), "and the other way": older.Join(whole)} {
		if got, ok := r.VaultKey(7, root, 1); !ok || got != want {
			t.Errorf("%s has another key: %v", who, ok)
		}
	}
	for who, r := range map[string]*Ring{"another branch": whole.Restrict(8, nil), "a later turn": whole.Restrict(7, nil)} {
		if got, _ := r.VaultKey(7, root, 2); got == want {
			t.Errorf("%s has the key", who)
		}
	}
	if got, _ := whole.Restrict(8, nil).VaultKey(7, root, 1); got == want {
		t.Error("another branch has the key")
	}
	if _, ok := branch.Restrict(8, nil).VaultKey(8, root, 1); ok {
		t.Error("a branch has keys for others")
	}
}

// TestGrow_SomeTerritories: a root for some territories leaves the values of the others as they are, and
// the root before it in use until there is one for all.
func TestGrow_SomeTerritories(t *testing.T) {
	all := grown(t, nil, noon.Add(-time.Hour))
	r, err := all.Grow(rand.Reader, noon.Add(-time.Minute), iberia)
	if err == nil {
		r, err = Decode(r.Encode())
	}
	if err != nil {
		t.Fatal(err)
	}
	first, second := r.Roots()[0].ID, r.Roots()[1].ID
	for where, want := range map[crm.TerritoryID]RootID{iberia: second, nordic: first, crm.Shared: first} {
		branch := r.Restrict(0, []crm.TerritoryID{where})
		v := sealed(t, branch, at(1, where), "text")
		if s, err := Parse(v); err != nil || s.Root != want {
			t.Errorf("in territory %d a value is sealed under root %d, want %d; %v", where, s.Root, want, err)
		}
		if text, code := opens(r, v); text != "text" {
			t.Errorf("opened %q, %s", text, code)
		}
	}
	if late := r.Retire(noon); late.Root(first).Dropped() {
		t.Error("the root of the other territories is dropped")
	}
	if late := grown(t, r, noon.Add(-time.Second)).Retire(noon); !late.Root(first).Dropped() || !late.Root(second).Dropped() {
		t.Error("roots that were replaced everywhere are kept")
	}
}
