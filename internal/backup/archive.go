package backup

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// pack writes the files of dir as tar in zstd in age: three common programs open it without us.
func pack(w io.Writer, dir string, to []age.Recipient) error {
	encrypted, err := age.Encrypt(w, to...)
	if err != nil {
		return err
	}
	compressed, err := zstd.NewWriter(encrypted, zstd.WithEncoderConcurrency(1)) // the master has other work
	if err != nil {
		return err
	}
	files := tar.NewWriter(compressed)
	return errors.Join(files.AddFS(os.DirFS(dir)), files.Close(), compressed.Close(), encrypted.Close())
}

// unpack is the reverse of pack. Anybody who knows a public key can make an archive, so it takes only
// plain files with plain names, and replaces none.
func unpack(r io.Reader, dir string, with []age.Identity) error {
	decrypted, err := age.Decrypt(r, with...)
	if err != nil {
		return err
	}
	plain, err := zstd.NewReader(decrypted, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer plain.Close()
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case h.Typeflag != tar.TypeReg || h.Name != filepath.Base(h.Name) || !filepath.IsLocal(h.Name):
			return fmt.Errorf("%q is no plain file", h.Name)
		}
		f, err := os.OpenFile(filepath.Join(dir, h.Name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, files)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
}
