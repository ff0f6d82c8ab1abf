package jobfile

import (
	"bytes"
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

// A File is a file whose content is encrypted with AES-256-CTR, so that it supports random
// access, truncation and appending. Its plaintext header holds a magic number, the key id and an 8-byte
// random nonce. A file without the magic number is unencrypted, as written by a node without keys.
type File struct {
	*os.File
	fileCipher
	headerSize int64
	pos        int64 // current offset, excluding the header
}

// The header of an encrypted file starts with Magic.
const (
	Magic      = "\x00tpj"
	HeaderSize = 16 // bytes
)

// Open opens a job file like os.OpenFile. A new file is encrypted unless keys is nil.
func Open(path string, flag int, keys Keys) (*File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	ef := &File{File: f}
	if err := ef.initCipher(keys); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return ef, nil
}

func (ef *File) initCipher(keys Keys) error {
	var head [HeaderSize]byte
	n, err := ef.File.ReadAt(head[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	header := head[:n]
	if n == 0 {
		if header, err = newHeader(keys); err != nil || header == nil {
			return err
		}
		if _, err := ef.File.WriteAt(header, 0); err != nil {
			return err
		}
	}
	if ef.fileCipher, err = parseHeader(header, keys); err != nil || ef.block == nil {
		return err
	}
	ef.headerSize = HeaderSize
	_, err = ef.Seek(0, io.SeekStart)
	return err
}

// A fileCipher is the cipher that a file's header selects.
type fileCipher struct {
	block cipher.Block // nil if the file is unencrypted
	nonce [8]byte
}

// newHeader returns the header of a new file, or nil if keys is nil.
func newHeader(keys Keys) ([]byte, error) {
	if keys == nil {
		return nil, nil
	}
	id, _, err := keys.FileKey(0)
	var nonce [8]byte
	rand.Read(nonce[:])
	return append(binary.BigEndian.AppendUint32([]byte(Magic), id), nonce[:]...), err
}

// parseHeader returns the cipher of a file that starts with head.
func parseHeader(head []byte, keys Keys) (fileCipher, error) {
	if len(head) < HeaderSize || string(head[:4]) != Magic {
		return fileCipher{}, nil
	}
	if keys == nil {
		return fileCipher{}, errors.New("the file is encrypted, and this node has no keys")
	}
	_, key, err := keys.FileKey(binary.BigEndian.Uint32(head[4:]))
	if err != nil {
		return fileCipher{}, err
	}
	block, err := aes.NewCipher(key[:])
	return fileCipher{block, [8]byte(head[8:])}, err
}

// streamAt returns the key stream from an offset in the file, not counting the header.
func (c fileCipher) streamAt(pos int64) cipher.Stream {
	stream := cipher.NewCTR(c.block, binary.BigEndian.AppendUint64(c.nonce[:], uint64(pos/aes.BlockSize)))
	var skip [aes.BlockSize]byte
	stream.XORKeyStream(skip[:pos%aes.BlockSize], skip[:pos%aes.BlockSize])
	return stream
}

// crypt encrypts or decrypts src, which is at offset pos, into dst.
func (c fileCipher) crypt(dst, src []byte, pos int64) {
	if c.block == nil {
		copy(dst, src)
		return
	}
	c.streamAt(pos).XORKeyStream(dst, src)
}

// EncryptReader returns the bytes of a new File with the given content.
func EncryptReader(plaintext io.Reader, keys Keys) (io.Reader, error) {
	header, err := newHeader(keys)
	if err != nil || header == nil {
		return plaintext, err
	}
	c, err := parseHeader(header, keys)
	if err != nil {
		return nil, err
	}
	return io.MultiReader(bytes.NewReader(header), cipher.StreamReader{S: c.streamAt(0), R: plaintext}), nil
}

// DecryptReader reverses EncryptReader.
func DecryptReader(file io.Reader, keys Keys) (io.Reader, error) {
	head, err := io.ReadAll(io.LimitReader(file, HeaderSize))
	if err != nil {
		return nil, err
	}
	c, err := parseHeader(head, keys)
	if c.block == nil {
		return io.MultiReader(bytes.NewReader(head), file), err
	}
	return cipher.StreamReader{S: c.streamAt(0), R: file}, nil
}

// DecryptReaderAt is like DecryptReader, for random access. Offsets must not be negative.
func DecryptReaderAt(file io.ReaderAt, keys Keys) (io.ReaderAt, error) {
	head, err := io.ReadAll(io.NewSectionReader(file, 0, HeaderSize))
	if err != nil {
		return nil, err
	}
	c, err := parseHeader(head, keys)
	if c.block == nil {
		return file, err
	}
	return decryptingReaderAt{file, c}, nil
}

type decryptingReaderAt struct {
	file io.ReaderAt
	fileCipher
}

func (r decryptingReaderAt) ReadAt(p []byte, pos int64) (int, error) {
	n, err := r.file.ReadAt(p, HeaderSize+pos)
	r.crypt(p[:n], p[:n], pos)
	return n, err
}

func (ef *File) Read(p []byte) (int, error) {
	n, err := ef.File.Read(p)
	ef.crypt(p[:n], p[:n], ef.pos)
	ef.pos += int64(n)
	return n, err
}

func (ef *File) ReadAt(p []byte, pos int64) (int, error) {
	n, err := ef.File.ReadAt(p, ef.headerSize+pos)
	ef.crypt(p[:n], p[:n], pos)
	return n, err
}

func (ef *File) Write(p []byte) (int, error) {
	b := make([]byte, len(p))
	ef.crypt(b, p, ef.pos)
	n, err := ef.File.Write(b)
	ef.pos += int64(n)
	return n, err
}

// Seek implements io.Seeker with offsets that exclude the header.
func (ef *File) Seek(offset int64, whence int) (int64, error) {
	if whence == io.SeekStart {
		offset += ef.headerSize
	}
	pos, err := ef.File.Seek(offset, whence)
	ef.pos = pos - ef.headerSize
	return ef.pos, err
}

func (ef *File) Truncate(size int64) error { return ef.File.Truncate(ef.headerSize + size) }

// WriteString, ReadFrom and WriteTo override the methods of os.File, which would bypass the cipher.

func (ef *File) WriteString(s string) (int, error) { return ef.Write([]byte(s)) }

func (ef *File) ReadFrom(r io.Reader) (int64, error) {
	return io.Copy(struct{ io.Writer }{ef}, r)
}
func (ef *File) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, struct{ io.Reader }{ef})
}
