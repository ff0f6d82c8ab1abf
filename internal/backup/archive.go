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

// pack writes the files in dir as a tar archive, compressed with zstd and encrypted with age, so that
// standard tools can open it.
func pack(w io.Writer, dir string, recipients []age.Recipient) error {
	encrypted, err := age.Encrypt(w, recipients...)
	if err != nil {
		return err
	}
	compressed, err := zstd.NewWriter(encrypted, zstd.WithEncoderConcurrency(1)) // leave CPU for the master's other work
	if err != nil {
		return err
	}
	files := tar.NewWriter(compressed)
	return errors.Join(files.AddFS(os.DirFS(dir)), files.Close(), compressed.Close(), encrypted.Close())
}

// unpack is the inverse of pack. Anyone with a public key can create an archive, so unpack accepts only
// regular files with simple names and never overwrites one.
func unpack(r io.Reader, dir string, identities []age.Identity) error {
	decrypted, err := age.Decrypt(r, identities...)
	if err != nil {
		return err
	}
	decompressed, err := zstd.NewReader(decrypted, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer decompressed.Close()
	for files := tar.NewReader(decompressed); ; {
		h, err := files.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case h.Typeflag != tar.TypeReg || h.Name != filepath.Base(h.Name) || !filepath.IsLocal(h.Name):
			return fmt.Errorf("%q is not a regular file with a simple name", h.Name)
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
