package kv

import (
	"errors"
	"fmt"
	"testing"

	bolt "go.etcd.io/bbolt"
)

func TestTable_NestedBuckets(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		f := openAt(t, tempPath(t), o)
		for _, top := range []string{plain, packed} {
			for _, name := range []string{"b", "a"} { // with a log, b ends up in bbolt and a in the buffer
				must(t, f.Checkpoint())
				must(t, update(f, func(tx *Tx) error {
					b, err := tx.Table(top).CreateBucket([]byte(name))
					must(t, err)
					return errors.Join(b.Put([]byte("1"), []byte("x")), b.Put([]byte("2"), []byte(name)), b.Delete([]byte("1")))
				}))
			}
			for _, want := range []string{"a/2=a b/2=b ", ""} {
				got := ""
				must(t, update(f, func(tx *Tx) error {
					err := tx.Table(top).ForEachBucket(func(name []byte) error {
						k, v := tx.Table(top).Bucket(name).Seek([]byte("0"), nil)
						got += fmt.Sprintf("%s/%s=%s ", name, k, v)
						return nil
					})
					return errors.Join(err, tx.Clear(top))
				}))
				if got != want {
					t.Errorf("%s holds %q, want %q", top, got, want)
				}
			}
		}
	})
}

func TestTable_RejectsInvalidKeys(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		f := openAt(t, tempPath(t), o)
		for _, size := range []int{0, bolt.MaxKeySize + 1} {
			if update(f, func(tx *Tx) error { return tx.Table(plain).Put(make([]byte, size), nil) }) == nil {
				t.Errorf("a key of %d bytes was accepted", size)
			}
		}
	})
}

func TestTable_RemembersAbsentBucketUntilCreated(t *testing.T) {
	withAndWithoutLog(t, func(t *testing.T, o Options) {
		must(t, update(openAt(t, tempPath(t), o), func(tx *Tx) error {
			top, name := tx.Table(packed), []byte("new")
			if n := testing.AllocsPerRun(10, func() { top.Bucket(name) }); n > 0 && tx.Logged() {
				t.Errorf("%v allocations for an absent bucket, want none", n)
			}
			b, err := top.CreateBucket(name)
			must(t, err)
			must(t, b.Put([]byte("key"), nil))
			for prefix, want := range map[string]bool{"a": false, "k": true, "key": true, "key\x00": false, "z": false} {
				if got := top.Bucket(name).MayHavePrefix([]byte(prefix)); got != want {
					t.Errorf("MayHavePrefix(%q) = %t, want %t", prefix, got, want)
				}
			}
			return nil
		}))
	})
}
