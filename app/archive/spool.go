package archive

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"io"
	"os"
)

// A spool is a temporary file that is written and then read once. Its key is only in memory, so that neither revealed
// values nor data that is erased later can be read from the disk.
type spool struct {
	io.Writer
	file  *os.File
	block cipher.Block
	named bool // the system does not remove open files
}

func newSpool(dir string) (*spool, error) {
	var key [32]byte
	rand.Read(key[:])
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(dir, "export-*.tmp")
	if err != nil {
		return nil, err
	}
	s := &spool{file: f, block: block, named: os.Remove(f.Name()) != nil}
	s.Writer = cipher.StreamWriter{S: s.stream(), W: f}
	return s, nil
}

func (s *spool) stream() cipher.Stream { return cipher.NewCTR(s.block, make([]byte, aes.BlockSize)) }

// redirect copies the content to w, and sends later writes there too.
func (s *spool) redirect(w io.Writer) error {
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	s.Writer = w
	_, err := io.Copy(w, cipher.StreamReader{S: s.stream(), R: s.file})
	return err
}

func (s *spool) close() error {
	err := s.file.Close()
	if s.named {
		err = errors.Join(err, os.Remove(s.file.Name()))
	}
	return err
}
