// Package tpm seals small secrets with a TPM 2.0, so that only the same TPM can unseal them.
//
// It stores nothing in the TPM. Secrets are not bound to PCRs, so they survive firmware and kernel updates. They are
// exempt from dictionary attack protection, which counts each power cut as a failed attempt.
package tpm

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/google/go-tpm/tpm2"
	"github.com/google/go-tpm/tpm2/transport"
)

// A Device is the path of a TPM's character device, or of the Unix socket of a software TPM. If nothing is at the
// path, its methods return an error that matches [fs.ErrNotExist].
type Device string

// Sealed is a sealed data object. It is not secret.
type Sealed struct {
	Public  []byte `json:"public"`
	Private []byte `json:"private"`
}

// Seal encrypts a secret of at most 128 bytes.
func (d Device) Seal(secret []byte) (sealed *Sealed, err error) {
	err = d.withStorageKey(func(t transport.TPM, parent tpm2.NamedHandle) error {
		data := tpm2.NewTPMUSensitiveCreate(&tpm2.TPM2BSensitiveData{Buffer: secret})
		created, err := tpm2.Create{
			ParentHandle: parent,
			InSensitive:  tpm2.TPM2BSensitiveCreate{Sensitive: &tpm2.TPMSSensitiveCreate{Data: data}},
			InPublic: tpm2.New2B(tpm2.TPMTPublic{
				Type:             tpm2.TPMAlgKeyedHash,
				NameAlg:          tpm2.TPMAlgSHA256,
				ObjectAttributes: tpm2.TPMAObject{FixedTPM: true, FixedParent: true, UserWithAuth: true, NoDA: true},
			}),
		}.Execute(t)
		if err != nil {
			return fmt.Errorf("seal with the TPM: %w", err)
		}
		sealed = &Sealed{created.OutPublic.Bytes(), created.OutPrivate.Buffer}
		return nil
	})
	return sealed, err
}

// Unseal decrypts the result of Seal. It fails if the TPM was cleared or replaced since.
func (d Device) Unseal(sealed *Sealed) (secret []byte, err error) {
	err = d.withStorageKey(func(t transport.TPM, parent tpm2.NamedHandle) error {
		loaded, err := tpm2.Load{
			ParentHandle: parent,
			InPublic:     tpm2.BytesAs2B[tpm2.TPMTPublic](sealed.Public),
			InPrivate:    tpm2.TPM2BPrivate{Buffer: sealed.Private},
		}.Execute(t)
		if err != nil {
			return fmt.Errorf("the TPM may have been cleared or replaced: %w", err)
		}
		out, err := tpm2.Unseal{ItemHandle: tpm2.NamedHandle{Handle: loaded.ObjectHandle, Name: loaded.Name}}.Execute(t)
		if err == nil {
			secret = out.OutData.Buffer
		}
		return errors.Join(err, flush(t, loaded.ObjectHandle))
	})
	return secret, err
}

// withStorageKey calls fn with the storage root key, which the TPM derives from its seed each time.
func (d Device) withStorageKey(fn func(transport.TPM, tpm2.NamedHandle) error) error {
	conn, err := d.open()
	if err != nil {
		return fmt.Errorf("open the TPM: %w", err)
	}
	defer conn.Close()
	t := transport.FromReadWriter(conn)
	key, err := tpm2.CreatePrimary{PrimaryHandle: tpm2.TPMRHOwner, InPublic: tpm2.New2B(tpm2.ECCSRKTemplate)}.Execute(t)
	if err != nil {
		return fmt.Errorf("derive the TPM's storage key: %w", err)
	}
	return errors.Join(fn(t, tpm2.NamedHandle{Handle: key.ObjectHandle, Name: key.Name}), flush(t, key.ObjectHandle))
}

func flush(t transport.TPM, handle tpm2.TPMHandle) error {
	_, err := tpm2.FlushContext{FlushHandle: handle}.Execute(t)
	return err
}

// socketTimeout limits an operation on a software TPM. For a device, the kernel has its own timeouts.
const socketTimeout = 30 * time.Second

func (d Device) open() (io.ReadWriteCloser, error) {
	info, err := os.Stat(string(d))
	switch {
	case err != nil:
		return nil, err
	case info.Mode()&fs.ModeCharDevice != 0:
		return os.OpenFile(string(d), os.O_RDWR, 0)
	case info.Mode()&fs.ModeSocket == 0:
		return nil, fmt.Errorf("%s is not a character device or a socket", d)
	}
	conn, err := net.DialTimeout("unix", string(d), socketTimeout)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Now().Add(socketTimeout))
}
