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

func withNewRoot(tb testing.TB, r *Ring, from time.Time) *Ring {
	tb.Helper()
	r, err := r.AddRoot(rand.Reader, from)
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

func recordID(n uint64) (id crm.RecordID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func refOf(n uint64) crm.RecordRef { return crm.RecordRef{Entity: 17, ID: recordID(n)} }

func locationOf(n uint64, t crm.TerritoryID) Location {
	return Location{Entity: 17, Field: 41, Record: recordID(n), Territory: t}
}

func mustEncrypt(tb testing.TB, r *Ring, loc Location, text string) crm.Value {
	tb.Helper()
	v, err := r.Encrypt(rand.Reader, noon, loc, true, text)
	if err != nil {
		tb.Fatal(err)
	}
	return v
}

func tryDecrypt(r *Ring, v crm.Value) (string, crm.Code) {
	text, err := r.Decrypt(17, 41, v)
	return text, crm.CodeOf(err)
}

func TestEncrypt_BindsValueToPlace(t *testing.T) {
	r := withNewRoot(t, nil, noon)
	v := mustEncrypt(t, r, locationOf(1, iberia), "ES12 3456")
	if text, code := tryDecrypt(r, v); text != "ES12 3456" || code != "" {
		t.Errorf("decrypted %q, %s", text, code)
	}
	if _, err := r.Decrypt(17, 42, v); crm.CodeOf(err) != CodeDecryptionFailed {
		t.Errorf("another field decrypted it: %v", err)
	}
	if _, err := r.Decrypt(16, 41, v); crm.CodeOf(err) != CodeDecryptionFailed {
		t.Errorf("another entity decrypted it: %v", err)
	}
	for i := range v.Encrypted() {
		b := v.Encrypted()
		b[i] ^= 1
		if text, code := tryDecrypt(r, crm.EncryptedValue(b)); code == "" {
			t.Fatalf("decrypted %q although byte %d was changed", text, i)
		}
	}
	shorter := mustEncrypt(t, r, locationOf(1, iberia), "1")
	longer := mustEncrypt(t, r, locationOf(1, iberia), strings.Repeat("1", 30))
	if len(shorter.Encrypted()) != len(longer.Encrypted()) {
		t.Error("the ciphertext reveals the length of a short text")
	}
	if _, err := r.Encrypt(rand.Reader, noon.Add(-time.Hour), locationOf(1, iberia), true, "x"); crm.CodeOf(err) != CodeNoKeys {
		t.Errorf("encrypted under an inactive root: %v", err)
	}
}

func TestRestrict_DecryptsOwnTerritoriesOnly(t *testing.T) {
	full := withNewRoot(t, nil, noon)
	replicaRing, err := Decode(full.Restrict(7, []crm.TerritoryID{crm.Shared, iberia}).Encode())
	if err != nil {
		t.Fatal(err)
	}
	if text, code := tryDecrypt(replicaRing, mustEncrypt(t, full, locationOf(1, iberia), "a")); text != "a" {
		t.Errorf("replica decrypting its own territory: %q, %s", text, code)
	}
	if text, code := tryDecrypt(full, mustEncrypt(t, replicaRing, locationOf(2, iberia), "b")); text != "b" {
		t.Errorf("master decrypting a replica's value: %q, %s", text, code)
	}
	if text, code := tryDecrypt(replicaRing, mustEncrypt(t, full, locationOf(1, nordic), "c")); code != CodeNoKeys {
		t.Errorf("replica decrypting another territory: %q, %s", text, code)
	}
	if _, ok := replicaRing.Restrict(7, []crm.TerritoryID{nordic}).Roots()[0].territoryKey(nordic); ok || replicaRing.HasAllKeys() {
		t.Error("a replica derived keys that it should not have")
	}
}

// derivable reports whether the key of leaf l can be derived from encoded. Like an attacker with a stolen
// keyring, it tries every byte window as every node on the path to l.
func derivable(encoded []byte, l leaf, want [keySize]byte) bool {
	for i := 0; i+keySize <= len(encoded); i++ {
		key := [keySize]byte(encoded[i:])
		for level := range uint8(treeDepth + 1) {
			if (tree{{level: level, firstLeaf: l &^ (^leaf(0) >> (bitsPerLevel * level)), key: key}}).hasKey(l, want) {
				return true
			}
		}
	}
	return false
}

func (t tree) hasKey(l leaf, want [keySize]byte) bool {
	got, ok := t.key(l)
	return ok && got == want
}

func TestPuncture_KeyIsNotDerivable(t *testing.T) {
	fullTree := tree{{key: [keySize]byte{1, 2, 3}}}
	l := leafOf(refOf(7))
	key, _ := fullTree.key(l)
	if !derivable(fullTree.encode(), l, key) {
		t.Fatal("the key is not derivable before the puncture")
	}
	if derivable(fullTree.without([]leaf{l}).encode(), l, key) {
		t.Error("the key is still derivable after the puncture")
	}
}

func TestPuncture_OthersKeepTheirKeys(t *testing.T) {
	fullTree := tree{{key: [keySize]byte{1}}}
	rapid.Check(t, func(t *rapid.T) {
		leaves := rapid.SliceOfNDistinct(rapid.OneOf(rapid.Uint64(), rapid.Uint64Range(0, 300)), 1, 30, rapid.ID).Draw(t, "leaves")
		punctureCount := rapid.IntRange(1, len(leaves)).Draw(t, "gone")
		var out []leaf
		for _, n := range leaves[:punctureCount] {
			out = append(out, leaf(n))
		}
		slices.Sort(out)
		remaining := fullTree.without(out[:punctureCount/2]).without(out)
		if decoded, ok := decodeTree(remaining.encode()); !ok || !slices.Equal(decoded, remaining) {
			t.Fatal("encoding does not round-trip")
		}
		for i, n := range leaves {
			oldKey, _ := fullTree.key(leaf(n))
			newKey, ok := remaining.key(leaf(n))
			if ok != (i >= punctureCount) || ok && newKey != oldKey {
				t.Fatalf("leaf %x after %d punctures: derivable %t, key %x; original key %x", n, punctureCount, ok, newKey, oldKey)
			}
		}
		if limit := punctureCount * treeDepth * (1<<bitsPerLevel - 1); len(remaining) > limit {
			t.Fatalf("%d nodes for %d punctures; want at most %d", len(remaining), punctureCount, limit)
		}
	})
}

func TestPuncture_SameIDInOtherEntityKeepsItsKey(t *testing.T) {
	r := withNewRoot(t, nil, noon.Add(-time.Hour))
	v := mustEncrypt(t, r, locationOf(1, iberia), "x")
	if text, code := tryDecrypt(r.Puncture(crm.RecordRef{Entity: 18, ID: recordID(1)}), v); text != "x" {
		t.Errorf("decrypted %q, %s", text, code)
	}
}

func TestJoin_NeverRestoresDestroyedKeys(t *testing.T) {
	old := withNewRoot(t, nil, noon.Add(-time.Hour))
	v := mustEncrypt(t, old, locationOf(1, iberia), "x")
	punctured := old.Puncture(refOf(1))
	rotated := withNewRoot(t, punctured, noon)
	for name, r := range map[string]*Ring{
		"own copy":       punctured.Join(old),
		"other's copy":   old.Join(punctured),
		"import":         old.ReinstateDropped(rotated).Join(rotated),
		"branch":         rotated.Restrict(7, []crm.TerritoryID{iberia}),
		"unrelated ring": withNewRoot(t, nil, noon).Join(punctured).Join(old),
	} {
		if text, code := tryDecrypt(r, v); code != CodeKeyDestroyed {
			t.Errorf("%s: decrypted %q, %s", name, text, code)
		}
		if _, err := r.Encrypt(rand.Reader, noon, locationOf(1, iberia), false, "y"); crm.CodeOf(err) != CodeKeyDestroyed {
			t.Errorf("%s: encrypted a value of an erased record: %v", name, err)
		}
	}
	if punctured.Puncture(refOf(1)) != punctured {
		t.Error("a second Puncture returned a different ring")
	}
}

func TestDrop_UndoneOnlyByImport(t *testing.T) {
	one := withNewRoot(t, nil, noon.Add(-time.Hour))
	v := mustEncrypt(t, one, locationOf(1, iberia), "x")
	two := withNewRoot(t, one, noon)
	if two.ActiveRoot(noon).ID == one.ActiveRoot(noon).ID {
		t.Fatal("the new root is not active")
	}
	dropped := two.Drop(one.Roots()[0].ID)
	if _, code := tryDecrypt(dropped.Join(one), v); code != CodeNoKeys {
		t.Errorf("another ring brought the root back: %s", code)
	}
	if text, code := tryDecrypt(dropped.Join(one.ReinstateDropped(dropped)), v); text != "x" {
		t.Errorf("import did not restore the root: %s", code)
	}
	if !bytes.Equal(dropped.Join(one).Encode(), one.Join(dropped).Encode()) {
		t.Error("equal rings have different encodings")
	}
}

func TestSearch_IgnoresFormatting(t *testing.T) {
	r := withNewRoot(t, nil, noon)
	r2 := withNewRoot(t, r, noon.Add(time.Second))
	values := []crm.Value{
		mustEncrypt(t, r, locationOf(1, iberia), "12-34.5 ab"),
		mustEncrypt(t, r, locationOf(2, nordic), "12345AB"),
		mustEncrypt(t, r, locationOf(3, iberia), "12345AC"),
		{},
	}
	late, err := r2.Encrypt(rand.Reader, noon.Add(time.Minute), locationOf(4, iberia), true, "12345ab")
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
		t.Errorf("match mask = %b, want 10011", found)
	}
	indexes := map[BlindIndex]bool{}
	for n := range 2000 {
		m := blindIndexOf([keySize]byte{1}, strconv.Itoa(n))
		if indexes[m] = true; m == 0 {
			t.Errorf("%d has the reserved blind index 0", n)
		}
	}
	if len(indexes) < 1900 {
		t.Errorf("2000 texts have %d distinct blind indexes", len(indexes))
	}
}

// This test vector ensures that later releases can still decrypt stored values.
func TestVector(t *testing.T) {
	r, err := (*Ring)(nil).AddRoot(bytes.NewReader(slices.Repeat([]byte{7}, 68)), noon)
	if err != nil {
		t.Fatal(err)
	}
	v, err := r.Encrypt(bytes.NewReader(make([]byte, nonceSize)), noon, locationOf(1, iberia), true, "ES91 2100 0418 4502 0005 1332")
	if err != nil {
		t.Fatal(err)
	}
	const want = "01070707070000001000000000000000000000000000000001e5f2000000000000000000000000b07b446d45dfec2eb4a5f859d21c729921fafdc619daca3a2f8c2ace22161380d19a8af0257003a908bec37b5050306f"
	if got := hex.EncodeToString(v.Encrypted()); got != want {
		t.Errorf("encrypted to %s; want %s", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	r := withNewRoot(f, nil, noon).Puncture(refOf(1))
	f.Add(r.Encode(), mustEncrypt(f, r, locationOf(2, iberia), "x").Encrypted())
	f.Add(r.Restrict(7, []crm.TerritoryID{iberia}).Encode(), []byte{})
	f.Fuzz(func(t *testing.T, ring, value []byte) {
		r, err := Decode(ring)
		if err != nil {
			return
		}
		if decoded, err := Decode(r.Encode()); err != nil || !bytes.Equal(decoded.Encode(), r.Encode()) {
			t.Fatalf("encoding does not round-trip: %v", err)
		}
		_, _ = r.Decrypt(17, 41, crm.EncryptedValue(value)) // must not panic
	})
}

func BenchmarkEncrypt(b *testing.B) {
	r := withNewRoot(b, nil, noon)
	for b.Loop() {
		mustEncrypt(b, r, locationOf(1, iberia), "ES91 2100 0418 4502 0005 1332")
	}
}

func BenchmarkDecrypt(b *testing.B) {
	r := withNewRoot(b, nil, noon)
	v := mustEncrypt(b, r, locationOf(1, iberia), "ES91 2100 0418 4502 0005 1332")
	for b.Loop() {
		if _, err := r.Decrypt(17, 41, v); err != nil {
			b.Fatal(err)
		}
	}
}

// TestDiskKey checks that the masters and a node agree on its disk key, even after the root is dropped,
// and that no other node has it.
func TestDiskKey(t *testing.T) {
	full := withNewRoot(t, nil, noon)
	root := full.Roots()[0].ID
	want, ok := full.DiskKey(7, root, 1)
	if !ok {
		t.Fatal("a master has no key")
	}
	replicaRing, err := Decode(full.Restrict(7, []crm.TerritoryID{crm.Shared}).Encode())
	if err != nil {
		t.Fatal(err)
	}
	dropped, err := Decode(full.Drop(root).Encode())
	if err != nil {
		t.Fatal(err)
	}
	older := full.Drop(root)
	older.roots[0].diskSeed = nil // as dropped by a master on an older release
	for name, r := range map[string]*Ring{
		"the branch":                replicaRing,
		"a master without the root": withNewRoot(t, dropped, noon),
		"a master joined with an older release's ring":   full.Join(older),
		"an older release's ring joined with a master's": older.Join(full),
	} {
		if got, ok := r.DiskKey(7, root, 1); !ok || got != want {
			t.Errorf("%s: wrong disk key (found: %v)", name, ok)
		}
	}
	for name, r := range map[string]*Ring{"another branch": full.Restrict(8, nil), "a later generation": full.Restrict(7, nil)} {
		if got, _ := r.DiskKey(7, root, 2); got == want {
			t.Errorf("%s has the key", name)
		}
	}
	if got, _ := full.Restrict(8, nil).DiskKey(7, root, 1); got == want {
		t.Error("another branch has the key")
	}
	if _, ok := replicaRing.Restrict(8, nil).DiskKey(8, root, 1); ok {
		t.Error("a replica derived another node's disk key")
	}
}

// TestAddRoot_SomeTerritories checks that a root for some territories does not affect the others, and that
// the previous root stays in use until a newer one covers all territories.
func TestAddRoot_SomeTerritories(t *testing.T) {
	all := withNewRoot(t, nil, noon.Add(-time.Hour))
	r, err := all.AddRoot(rand.Reader, noon.Add(-time.Minute), iberia)
	if err == nil {
		r, err = Decode(r.Encode())
	}
	if err != nil {
		t.Fatal(err)
	}
	first, second := r.Roots()[0].ID, r.Roots()[1].ID
	for territory, want := range map[crm.TerritoryID]RootID{iberia: second, nordic: first, crm.Shared: first} {
		replicaRing := r.Restrict(0, []crm.TerritoryID{territory})
		v := mustEncrypt(t, replicaRing, locationOf(1, territory), "text")
		if s, err := ParseEnvelope(v); err != nil || s.Root != want {
			t.Errorf("in territory %d a value is encrypted under root %d, want %d; %v", territory, s.Root, want, err)
		}
		if text, code := tryDecrypt(r, v); text != "text" {
			t.Errorf("decrypted %q, %s", text, code)
		}
	}
	if late := r.DropSuperseded(noon); late.Root(first).Dropped() {
		t.Error("DropSuperseded dropped a root that other territories still use")
	}
	if late := withNewRoot(t, r, noon.Add(-time.Second)).DropSuperseded(noon); !late.Root(first).Dropped() || !late.Root(second).Dropped() {
		t.Error("DropSuperseded kept roots that were superseded in all territories")
	}
}

func TestAdopt(t *testing.T) {
	older := withNewRoot(t, nil, noon.Add(-time.Hour))
	newer := withNewRoot(t, older, noon)
	both := []crm.TerritoryID{iberia, nordic}
	replica := newer.Restrict(7, both)
	oldValue, newValue := mustEncrypt(t, older, locationOf(1, nordic), "a"), mustEncrypt(t, newer, locationOf(2, iberia), "a")
	for name, c := range map[string]struct {
		upstream *Ring
		value    crm.Value
		want     crm.Code
	}{
		"masters have no keys":   {&Ring{}, newValue, ""},
		"masters lack a root":    {older.Restrict(7, both), newValue, ""},
		"root retired":           {newer.Drop(older.Roots()[0].ID).Restrict(7, both), oldValue, CodeNoKeys},
		"territory revoked":      {newer.Restrict(7, both[:1]), oldValue, CodeNoKeys},
		"erased under an orphan": {older.Puncture(refOf(2)).Restrict(7, both), newValue, CodeKeyDestroyed},
	} {
		if _, code := tryDecrypt(replica.Adopt(c.upstream), c.value); code != c.want {
			t.Errorf("%s: got code %q, want %q", name, code, c.want)
		}
	}
	relayed, err := Decode(replica.Adopt(older.Restrict(7, both)).Restrict(8, both).Encode())
	if err != nil || relayed.ActiveRoot(noon).ID != older.Roots()[0].ID {
		t.Errorf("a node behind a relay encrypts with an orphaned root: %v", err)
	}
	if relayed.Adopt(replica).ActiveRoot(noon).ID != newer.Roots()[1].ID {
		t.Error("the root is still orphaned after the masters got it back")
	}
}

func TestImport_KeepsRootsInEitherOrder(t *testing.T) {
	older := withNewRoot(t, nil, noon.Add(-time.Hour))
	newer := withNewRoot(t, older, noon).Drop(older.Roots()[0].ID)
	v := mustEncrypt(t, older, locationOf(1, iberia), "a")
	for _, r := range []*Ring{older.Import(newer), newer.Import(older)} {
		if _, code := tryDecrypt(r, v); code != "" {
			t.Errorf("got code %q, want the value", code)
		}
	}
}

func TestJoin_KeepsTheNewerRecoveryKey(t *testing.T) {
	old := withNewRoot(t, nil, noon).WithRecoveryKey("old", noon)
	replaced := withNewRoot(t, old.WithRecoveryKey("new", noon.AddDate(-1, 0, 0)), noon)
	for _, r := range []*Ring{old.Join(replaced), replaced.Join(old), replaced.Import(old)} {
		if decoded, err := Decode(r.Encode()); err != nil || decoded.RecoveryKey().Public != "new" {
			t.Errorf("got %+v, %v, want the new key", decoded.RecoveryKey(), err)
		}
	}
}
