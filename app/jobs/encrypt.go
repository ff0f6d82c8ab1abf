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

// Keys provides the keys that encrypt job files on disk. An import file contains the plaintext of
// encrypted fields, which a stolen disk would otherwise expose.
type Keys interface {
	// FileKey returns the key with the given id, or the newest key if id is 0, along with its id. It returns
	// an error if the node does not have the key.
	FileKey(id uint32) (uint32, [32]byte, error)
}

// An encryptedFile is a file whose content is encrypted with AES-256-CTR, so that it supports random
// access, truncation and appending. Its plaintext header holds a magic number, the key id and an 8-byte
// random nonce. A file without the magic number is unencrypted, as written by a node without keys.
type encryptedFile struct {
	*os.File
	block      cipher.Block // nil if the file is unencrypted
	nonce      [8]byte
	headerSize int64
	pos        int64 // current offset, excluding the header
}

const (
	fileMagic      = "\x00tpj"
	fileHeaderSize = 16 // bytes
)

// openFile opens a job file like os.OpenFile. New files are encrypted if Config.Keys is set.
func (j *Jobs) openFile(path string, flag int) (*encryptedFile, error) {
	return openWithKeys(path, flag, j.cfg.Keys)
}

func openWithKeys(path string, flag int, keys Keys) (*encryptedFile, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	ef := &encryptedFile{File: f}
	if err := ef.initCipher(keys); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return ef, nil
}

// openForAppend truncates a job file to size bytes and opens it for appending.
func (j *Jobs) openForAppend(path string, size int64) (*encryptedFile, error) {
	f, err := j.openFile(path, os.O_RDWR|os.O_CREATE)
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

func (ef *encryptedFile) initCipher(keys Keys) error {
	var head [fileHeaderSize]byte
	n, err := ef.File.ReadAt(head[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	encrypted := n == fileHeaderSize && string(head[:4]) == fileMagic
	switch {
	case keys == nil && encrypted:
		return errors.New("the file is encrypted, and this node has no keys")
	case keys == nil || n > 0 && !encrypted:
		return nil
	}
	id, key, err := keys.FileKey(binary.BigEndian.Uint32(head[4:]))
	if err != nil {
		return err
	}
	if !encrypted {
		copy(head[:], fileMagic)
		binary.BigEndian.PutUint32(head[4:], id)
		rand.Read(head[8:])
		if _, err := ef.File.WriteAt(head[:], 0); err != nil {
			return err
		}
	}
	ef.nonce, ef.headerSize = [8]byte(head[8:]), fileHeaderSize
	if ef.block, err = aes.NewCipher(key[:]); err != nil {
		return err
	}
	_, err = ef.Seek(0, io.SeekStart)
	return err
}

// crypt encrypts or decrypts src into dst. pos is the offset of src in the file, not counting the header.
func (ef *encryptedFile) crypt(dst, src []byte, pos int64) {
	if ef.block == nil {
		copy(dst, src)
		return
	}
	var iv [aes.BlockSize]byte
	copy(iv[:], ef.nonce[:])
	binary.BigEndian.PutUint64(iv[8:], uint64(pos/aes.BlockSize))
	stream := cipher.NewCTR(ef.block, iv[:])
	var skip [aes.BlockSize]byte
	stream.XORKeyStream(skip[:pos%aes.BlockSize], skip[:pos%aes.BlockSize])
	stream.XORKeyStream(dst, src)
}

func (ef *encryptedFile) Read(p []byte) (int, error) {
	n, err := ef.File.Read(p)
	ef.crypt(p[:n], p[:n], ef.pos)
	ef.pos += int64(n)
	return n, err
}

func (ef *encryptedFile) ReadAt(p []byte, pos int64) (int, error) {
	n, err := ef.File.ReadAt(p, ef.headerSize+pos)
	ef.crypt(p[:n], p[:n], pos)
	return n, err
}

func (ef *encryptedFile) Write(p []byte) (int, error) {
	b := make([]byte, len(p))
	ef.crypt(b, p, ef.pos)
	n, err := ef.File.Write(b)
	ef.pos += int64(n)
	return n, err
}

// Seek implements io.Seeker with offsets that exclude the header.
func (ef *encryptedFile) Seek(offset int64, whence int) (int64, error) {
	if whence == io.SeekStart {
		offset += ef.headerSize
	}
	pos, err := ef.File.Seek(offset, whence)
	ef.pos = pos - ef.headerSize
	return ef.pos, err
}

func (ef *encryptedFile) Truncate(size int64) error { return ef.File.Truncate(ef.headerSize + size) }

// WriteString, ReadFrom and WriteTo override the methods of os.File, which would bypass the cipher.

func (ef *encryptedFile) WriteString(s string) (int, error) { return ef.Write([]byte(s)) }

func (ef *encryptedFile) ReadFrom(r io.Reader) (int64, error) {
	return io.Copy(struct{ io.Writer }{ef}, r)
}
func (ef *encryptedFile) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, struct{ io.Reader }{ef})
}
