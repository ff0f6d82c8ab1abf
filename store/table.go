package store

import (
	"bytes"

	bolt "go.etcd.io/bbolt"
)

// A table is an opened bucket.
type table struct {
	*boltBucket
	name   string       // set only for top-level buckets
	cursor *bolt.Cursor // reused by Get; bbolt's Get creates a cursor per call
}

// Get returns the value of the key, nil if there is none.
func (t *table) Get(key []byte) []byte {
	k, v := t.seek(key)
	if !bytes.Equal(k, key) {
		return nil
	}
	return v
}

// has reports whether the key exists.
func (t *table) has(key []byte) bool {
	k, _ := t.seek(key)
	return bytes.Equal(k, key)
}

// hasRow reports whether the table already contains the row that c puts.
func (t *table) hasRow(c rowChange) bool {
	k, v := t.seek(c.key)
	return !c.delete && bytes.Equal(k, c.key) && bytes.Equal(v, c.value)
}

// seek returns the first key >= key and its value.
func (t *table) seek(key []byte) (k, v []byte) {
	if t.cursor == nil {
		t.cursor = t.Cursor()
	}
	return t.cursor.Seek(key)
}

type boltBucket = bolt.Bucket // embedded under an alias, so that the field name does not hide the Bucket method
