package bulk

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/crm"
)

// The edit log is a sequence of blocks. Each is written and fsynced before its edits are applied.
// docs/internals/storage-format.md describes the layout.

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
	writeBlockHeader(dst[at:])
	return dst, edits
}

// writeBlockHeader fills in a block's length and checksum.
func writeBlockHeader(block []byte) {
	body := block[8:]
	binary.BigEndian.PutUint32(block, uint32(len(body)))
	binary.BigEndian.PutUint32(block[4:], crc32.Checksum(body, castagnoli))
}

var errTornBlock = errors.New("incomplete or corrupt block")

// readBlock reads the next block. It returns io.EOF after the last one, and errTornBlock for a block that
// a crash left incomplete. None of a torn block's edits were applied.
func readBlock(r io.Reader) ([]byte, error) {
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

// An editLog is a job's edits file, open for appending.
type editLog struct {
	f    *encryptedFile
	size int64
	buf  []byte
}

// openEditLog opens the edit log and truncates a torn last block. It also returns the logged edits that
// start at or after the byte offset from.
func (fst *fileStore) openEditLog(path string, from int64) (*editLog, []importer.Edit, error) {
	f, err := fst.openFile(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, nil, err
	}
	l := &editLog{f: f, size: from}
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

func (l *editLog) readRemaining() (out []importer.Edit, err error) {
	if _, err := l.f.Seek(l.size, io.SeekStart); err != nil {
		return nil, err
	}
	for r := bufio.NewReader(l.f); ; {
		body, err := readBlock(r)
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

// add writes the edits durably.
func (l *editLog) add(edits []importer.Edit) error {
	for len(edits) > 0 {
		l.buf, edits = appendBlock(l.buf[:0], edits)
		if _, err := l.f.Write(l.buf); err != nil {
			return err
		}
		l.size += int64(len(l.buf))
	}
	return l.f.Sync()
}

// blockOffsets returns the offsets of the complete blocks.
func (l *editLog) blockOffsets() (out []int64, err error) {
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

func (l *editLog) readAt(offset int64) ([]importer.Edit, error) {
	body, err := readBlock(io.NewSectionReader(l.f, offset, l.size-offset))
	if err != nil {
		return nil, fmt.Errorf("%s at %d: %w", l.f.Name(), offset, err)
	}
	return decodeBlock(body)
}
