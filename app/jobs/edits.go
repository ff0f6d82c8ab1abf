package jobs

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

// The file edits is a list of blocks, each written and fsynced before the edits in it are
// made. docs/format.md draws them.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Bounds of a block, in bytes. A full one takes no further edit.
const (
	maxBlock  = 64 << 20
	fullBlock = 4 << 20
)

// appendBlock appends a block of the first edits, and returns those that it does not hold.
func appendBlock(dst []byte, edits []importer.Edit) ([]byte, []importer.Edit) {
	at := len(dst)
	dst = append(dst, make([]byte, 8)...)
	for len(edits) > 0 && len(dst)-at < fullBlock {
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
			dst = crm.AppendValue(crm.AppendValue(binary.AppendUvarint(dst, uint64(c.Field)), c.Was), c.Is)
		}
	}
	seal(dst[at:])
	return dst, edits
}

// seal writes the head of a block.
func seal(block []byte) {
	body := block[8:]
	binary.BigEndian.PutUint32(block, uint32(len(body)))
	binary.BigEndian.PutUint32(block[4:], crc32.Checksum(body, castagnoli))
}

var errTorn = errors.New("a block is torn")

// readBlock reads the next block. The error is io.EOF behind the last, or errTorn for one
// that a crash has left unfinished, of which nothing was done.
func readBlock(r io.Reader) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errTorn
	} else if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxBlock {
		return nil, errTorn
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil || crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(head[4:]) {
		return nil, errTorn
	}
	return body, nil
}

func decodeBlock(b []byte) (out []importer.Edit, err error) {
	number := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			err, b = errTorn, nil
			return 0
		}
		b = b[size:]
		return n
	}
	value := func() (v crm.Value) {
		if err == nil {
			v, b, err = crm.DecodeValue(b)
		}
		return v
	}
	for len(b) > 0 && err == nil {
		e := importer.Edit{Entity: crm.EntityID(number())}
		if e.Entity == 0 { // what was here is purged
			break
		}
		if len(b) < len(e.Record) {
			return nil, errTorn
		}
		b = b[copy(e.Record[:], b):]
		if n := number(); n > 0 {
			e.Changes = []importer.Change{}
			for range n - 1 {
				if err == nil {
					e.Changes = append(e.Changes, importer.Change{Field: crm.FieldID(number()), Was: value(), Is: value()})
				}
			}
		}
		out = append(out, e)
	}
	return out, err
}

// An editLog is the file edits, open to write at its end.
type editLog struct {
	f    *vault
	size int64
	buf  []byte
}

// openEdits opens the file and cuts off what a crash has left unfinished. It returns the
// edits that begin at or behind from.
func (j *Jobs) openEdits(path string, from int64) (*editLog, []importer.Edit, error) {
	f, err := j.open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, nil, err
	}
	l := &editLog{f: f, size: from}
	begun, err := l.rest()
	if err == nil {
		err = f.Truncate(l.size)
	}
	if err == nil {
		_, err = f.Seek(l.size, io.SeekStart)
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return l, begun, nil
}

func (l *editLog) rest() (out []importer.Edit, err error) {
	if _, err := l.f.Seek(l.size, io.SeekStart); err != nil {
		return nil, err
	}
	for r := bufio.NewReader(l.f); ; {
		body, err := readBlock(r)
		if errors.Is(err, io.EOF) || errors.Is(err, errTorn) {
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

// blocks returns where the blocks of the file begin, up to its end or a torn one.
func (l *editLog) blocks() (out []int64, err error) {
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

func (l *editLog) at(offset int64) ([]importer.Edit, error) {
	body, err := readBlock(io.NewSectionReader(l.f, offset, l.size-offset))
	if err != nil {
		return nil, fmt.Errorf("%s at %d: %w", l.f.Name(), offset, err)
	}
	return decodeBlock(body)
}
