package jobs

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"os"
)

// A Keys gives the keys under which the files of jobs lie on the disk, where anybody who carries it
// off can read them: rows of an import have what is sealed once it is in a record.
type Keys interface {
	// FileKey returns the key of the id; of 0 the newest, and its id. The error says why the
	// node has none.
	FileKey(id uint32) (uint32, [32]byte, error)
}

// A vault is a file of which every byte behind the head is encrypted by AES-256-CTR, so that it can
// be read from any place, cut off and written on. The head has the mark, the id of the key and 8
// random bytes. A file without the mark was written by a release that encrypted nothing, or by
// a node without keys.
type vault struct {
	*os.File
	block cipher.Block // nil: it lies open
	nonce [8]byte
	head  int64
	at    int64 // behind the head
}

const (
	vaultMark = "\x00tpj"
	vaultHead = 16 // bytes
)

// open opens a file of a job as os.OpenFile does. A new one is encrypted.
func (j *Jobs) open(path string, flag int) (*vault, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	v := &vault{File: f}
	if err := v.unlock(j.cfg.Keys); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return v, nil
}

// openAt opens a file of a job for writing, as it was when it had that size.
func (j *Jobs) openAt(path string, size int64) (*vault, error) {
	f, err := j.open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if _, err := f.Seek(size, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (v *vault) unlock(keys Keys) error {
	var head [vaultHead]byte
	n, err := v.File.ReadAt(head[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	known := n == vaultHead && string(head[:4]) == vaultMark
	switch {
	case keys == nil && known:
		return errors.New("the file is encrypted, and this node has no keys")
	case keys == nil || n > 0 && !known:
		return nil
	}
	id, key, err := keys.FileKey(binary.BigEndian.Uint32(head[4:]))
	if err != nil {
		return err
	}
	if !known {
		copy(head[:], vaultMark)
		binary.BigEndian.PutUint32(head[4:], id)
		rand.Read(head[8:])
		if _, err := v.File.WriteAt(head[:], 0); err != nil {
			return err
		}
	}
	v.nonce, v.head = [8]byte(head[8:]), vaultHead
	if v.block, err = aes.NewCipher(key[:]); err != nil {
		return err
	}
	_, err = v.Seek(0, io.SeekStart)
	return err
}

// turn encrypts or decrypts what stands at a place behind the head.
func (v *vault) turn(to, from []byte, at int64) {
	if v.block == nil {
		copy(to, from)
		return
	}
	var iv [aes.BlockSize]byte
	copy(iv[:], v.nonce[:])
	binary.BigEndian.PutUint64(iv[8:], uint64(at/aes.BlockSize))
	stream := cipher.NewCTR(v.block, iv[:])
	var skip [aes.BlockSize]byte
	stream.XORKeyStream(skip[:at%aes.BlockSize], skip[:at%aes.BlockSize])
	stream.XORKeyStream(to, from)
}

func (v *vault) Read(p []byte) (int, error) {
	n, err := v.File.Read(p)
	v.turn(p[:n], p[:n], v.at)
	v.at += int64(n)
	return n, err
}

func (v *vault) ReadAt(p []byte, at int64) (int, error) {
	n, err := v.File.ReadAt(p, v.head+at)
	v.turn(p[:n], p[:n], at)
	return n, err
}

func (v *vault) Write(p []byte) (int, error) {
	b := make([]byte, len(p))
	v.turn(b, p, v.at)
	n, err := v.File.Write(b)
	v.at += int64(n)
	return n, err
}

// Seek goes to a place that is counted from behind the head, or from where the file is.
func (v *vault) Seek(offset int64, whence int) (int64, error) {
	if whence == io.SeekStart {
		offset += v.head
	}
	at, err := v.File.Seek(offset, whence)
	v.at = at - v.head
	return v.at, err
}

func (v *vault) Truncate(size int64) error { return v.File.Truncate(v.head + size) }

// ReadFrom and WriteTo would pass the cipher by.

func (v *vault) ReadFrom(r io.Reader) (int64, error) { return io.Copy(struct{ io.Writer }{v}, r) }
func (v *vault) WriteTo(w io.Writer) (int64, error)  { return io.Copy(w, struct{ io.Reader }{v}) }
