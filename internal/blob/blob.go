// Package blob stores immutable content that is too large for a record, such as the bytes of a file. A [Store] holds
// complete, verified blobs. A [Staging] directory holds the ones that are still arriving.
package blob

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An ID identifies a blob by its owner and its content. Equal content of two owners is two blobs, so knowing a hash
// gives no access to another record's content, and deleting one record's blob affects no other.
type ID struct {
	Owner crm.RecordID // the record or job that the content belongs to
	Sum   [sha256.Size]byte
	Size  int64 // bytes
}

// IDOf returns the ID of an owner's content.
func IDOf(owner crm.RecordID, content []byte) ID {
	return ID{owner, sha256.Sum256(content), int64(len(content))}
}

// Hash returns the SHA-256 of the content in lowercase hexadecimal.
func (id ID) Hash() string { return hex.EncodeToString(id.Sum[:]) }

// String returns OWNER_HASH_SIZE, which is valid as the name of a file or an object.
func (id ID) String() string { return fmt.Sprintf("%s_%x_%d", id.Owner, id.Sum, id.Size) }

// ParseID parses the result of [ID.String]. The error has code invalid.
func ParseID(s string) (id ID, err error) {
	if parts := strings.Split(s, "_"); len(parts) == 3 { // the comparison below detects every error
		id.Owner, _ = crm.ParseRecordID(parts[0])
		sum, _ := hex.DecodeString(parts[1])
		copy(id.Sum[:], sum)
		id.Size, _ = strconv.ParseInt(parts[2], 10, 64)
	}
	if id.Size < 0 || id.String() != s {
		return ID{}, &crm.Error{Code: crm.CodeInvalid, Item: crm.Clip(s), Message: "not a blob ID; want OWNER_HASH_SIZE"}
	}
	return id, nil
}

// MarshalText returns [ID.String].
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText is like [ParseID].
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseID(string(text))
	return err
}

// A Store holds complete blobs. It is safe for concurrent use.
type Store interface {
	// Put stores content, replacing any earlier copy. The blob is durable when Put returns nil. If the content
	// does not match id, nothing is stored and the error has code corrupt; see [Verified].
	Put(ctx context.Context, id ID, content io.Reader) error
	// Open opens a blob without verifying its hash. The error wraps [io/fs.ErrNotExist] if the store lacks the blob,
	// and has code corrupt if its size is wrong. The Reader is valid until ctx ends.
	Open(ctx context.Context, id ID) (Reader, error)
	// Delete removes a blob durably. A missing blob is not an error.
	Delete(ctx context.Context, id ID) error
	// List yields the blobs in no particular order, and stops after an error. Blobs may be deleted meanwhile.
	List(ctx context.Context) iter.Seq2[Info, error]
}

// A Reader reads one blob.
type Reader interface {
	io.ReadSeekCloser
	io.ReaderAt
}

// Info describes a stored blob.
type Info struct {
	ID       ID
	StoredAt time.Time
}

// Verify reads a whole blob. The error is that of [Store.Open], or has code corrupt if the hash is wrong.
func Verify(ctx context.Context, s Store, id ID) error {
	r, err := s.Open(ctx, id)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, Verified(id, r))
	return err
}

// IsMissingOrCorrupt reports whether err means that there is no intact copy of a blob, as opposed to a failure to read it.
func IsMissingOrCorrupt(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || crm.CodeOf(err) == crm.CodeCorrupt
}

// Verified returns a reader of the first id.Size bytes of r. If they do not match id, it returns an error with code
// corrupt in place of the last bytes, so that a consumer never sees wrong content as complete.
func Verified(id ID, r io.Reader) io.Reader {
	return &verifier{id: id, content: io.LimitedReader{R: r, N: id.Size}, hash: sha256.New()}
}

type verifier struct {
	id      ID
	content io.LimitedReader
	hash    hash.Hash
}

func (v *verifier) Read(p []byte) (int, error) {
	n, err := v.content.Read(p)
	v.hash.Write(p[:n])
	switch {
	case v.content.N == 0 && [sha256.Size]byte(v.hash.Sum(nil)) != v.id.Sum:
		return 0, corruptError(v.id, "the content does not match its checksum")
	case v.content.N > 0 && errors.Is(err, io.EOF):
		return 0, corruptError(v.id, "the content is truncated")
	}
	return n, err
}

func corruptError(id ID, message string) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "verify file content", Item: id.Owner.String(), Message: message}
}
