// Package editlog stores the edits of an import, so that it can be resumed and undone. The log is a sequence of blocks.
// Each is written and fsynced before its edits are applied. docs/internals/storage-format.md describes the layout.
package editlog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/store"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Size limits of a block, in bytes. No more edits are added once a block reaches targetBlockSize.
const (
	maxBlockSize    = 64 << 20
	targetBlockSize = 4 << 20
)

// appendBlock appends a block with as many edits as fit, and returns the remaining edits.
func appendBlock(dst []byte, edits []importer.Edit) ([]byte, []importer.Edit) {
	at := len(dst)
	dst = append(dst, make([]byte, 8)...)
	for len(edits) > 0 && len(dst)-at < targetBlockSize {
		e := edits[0]
		edits = edits[1:]
		dst = binary.AppendUvarint(dst, uint64(e.Entity))
		dst = append(dst, e.Record[:]...)
		if e.Changes == nil {
			dst = append(dst, 0)
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(len(e.Changes))+1)
		for _, c := range e.Changes {
			dst = crm.AppendValue(crm.AppendValue(binary.AppendUvarint(dst, uint64(c.Field)), c.Old), c.New)
		}
	}
	WriteBlockHeader(dst[at:])
	return dst, edits
}

// WriteBlockHeader fills in a block's length and checksum, which are its first 8 bytes.
func WriteBlockHeader(block []byte) {
	body := block[8:]
	binary.BigEndian.PutUint32(block, uint32(len(body)))
	binary.BigEndian.PutUint32(block[4:], crc32.Checksum(body, castagnoli))
}

var errTornBlock = errors.New("incomplete or corrupt block")

// ReadBlock reads the next block. It returns io.EOF after the last one, and errTornBlock for a block that
// a crash left incomplete. None of a torn block's edits were applied.
func ReadBlock(r io.Reader) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errTornBlock
	} else if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxBlockSize {
		return nil, errTornBlock
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil || crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(head[4:]) {
		return nil, errTornBlock
	}
	return body, nil
}

func decodeBlock(b []byte) (out []importer.Edit, err error) {
	readUvarint := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			err, b = errTornBlock, nil
			return 0
		}
		b = b[size:]
		return n
	}
	readValue := func() (v crm.Value) {
		if err == nil {
			v, b, err = crm.DecodeValue(b)
		}
		return v
	}
	for len(b) > 0 && err == nil {
		e := importer.Edit{Entity: crm.EntityID(readUvarint())}
		if e.Entity == 0 { // padding left by a purge
			break
		}
		if len(b) < len(e.Record) {
			return nil, errTornBlock
		}
		b = b[copy(e.Record[:], b):]
		if n := readUvarint(); n > 0 {
			e.Changes = []importer.Change{}
			for range n - 1 {
				if err == nil {
					e.Changes = append(e.Changes, importer.Change{Field: crm.FieldID(readUvarint()), Old: readValue(), New: readValue()})
				}
			}
		}
		out = append(out, e)
	}
	return out, err
}

// A Log is a job's edits file, open for appending.
type Log struct {
	f    *jobfile.File
	keys jobfile.Keys
	size int64
	buf  []byte
}

// Open opens the edit log and truncates a torn last block. It also returns the logged edits that
// start at or after the byte offset from.
func Open(path string, from int64, keys jobfile.Keys) (*Log, []importer.Edit, error) {
	f, err := jobfile.Open(path, os.O_RDWR|os.O_CREATE, keys)
	if err != nil {
		return nil, nil, err
	}
	l := &Log{f: f, keys: keys, size: from}
	priorEdits, err := l.readRemaining()
	if err == nil {
		err = f.Truncate(l.size)
	}
	if err == nil {
		_, err = f.Seek(l.size, io.SeekStart)
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return l, priorEdits, nil
}

func (l *Log) readRemaining() (out []importer.Edit, err error) {
	if _, err := l.f.Seek(l.size, io.SeekStart); err != nil {
		return nil, err
	}
	for r := bufio.NewReader(l.f); ; {
		body, err := ReadBlock(r)
		if errors.Is(err, io.EOF) || errors.Is(err, errTornBlock) {
			return out, nil
		}
		if err != nil {
			return nil, err
		}
		edits, err := decodeBlock(body)
		if err != nil {
			return nil, fmt.Errorf("%s at %d: %w", l.f.Name(), l.size, err)
		}
		out = append(out, edits...)
		l.size += int64(len(body)) + 8
	}
}

// Size returns the bytes of the complete blocks.
func (l *Log) Size() int64 { return l.size }

// Close closes the file.
func (l *Log) Close() error { return l.f.Close() }

// Add writes the edits durably.
func (l *Log) Add(edits []importer.Edit) error {
	for len(edits) > 0 {
		l.buf, edits = appendBlock(l.buf[:0], edits)
		if _, err := l.f.Write(l.buf); err != nil {
			return err
		}
		l.size += int64(len(l.buf))
	}
	return l.f.Sync()
}

// BlockOffsets returns the offsets of the complete blocks.
func (l *Log) BlockOffsets() (out []int64, err error) {
	var head [8]byte
	for at := int64(0); at+8 <= l.size; {
		if _, err := l.f.ReadAt(head[:], at); err != nil {
			return nil, err
		}
		out = append(out, at)
		at += 8 + int64(binary.BigEndian.Uint32(head[:]))
	}
	return out, nil
}

// EditsAt returns the edits of the block at one of BlockOffsets.
func (l *Log) EditsAt(offset int64) ([]importer.Edit, error) {
	body, err := ReadBlock(io.NewSectionReader(l.f, offset, l.size-offset))
	if err != nil {
		return nil, fmt.Errorf("%s at %d: %w", l.f.Name(), offset, err)
	}
	return decodeBlock(body)
}

// ForEachBlock calls fn with the edits of each block and the block's size in bytes.
func (l *Log) ForEachBlock(fn func([]importer.Edit, int64) error) error {
	blocks, err := l.BlockOffsets()
	for i, offset := range blocks {
		if err != nil {
			break
		}
		end := l.size
		if i+1 < len(blocks) {
			end = blocks[i+1]
		}
		var edits []importer.Edit
		if edits, err = l.EditsAt(offset); err == nil {
			err = fn(edits, end-offset)
		}
	}
	return err
}

// RewriteWithout rewrites the edit log without the changes to the given records. Blocks keep their
// offsets, because job.json refers to them. l keeps reading the old content.
func (l *Log) RewriteWithout(purged map[store.RecordKey]bool) (err error) {
	path := l.f.Name()
	f, err := jobfile.Open(path+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC, l.keys)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	dst := bufio.NewWriter(f)
	err = l.ForEachBlock(func(edits []importer.Edit, size int64) error {
		edits = slices.DeleteFunc(edits, func(e importer.Edit) bool {
			return e.Changes != nil && purged[store.RecordKey{Entity: e.Entity, ID: e.Record}]
		})
		block, _ := appendBlock(nil, edits)
		block = append(block, make([]byte, int(size)-len(block))...)
		WriteBlockHeader(block)
		_, err := dst.Write(block)
		return err
	})
	if err == nil {
		err = dst.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(path))
	}
	return err
}
