// Package secondcopy writes a replica's unsent and recent edits, files and audit entries to a second directory, and
// imports them at a master. docs/internals/design/0078-second-copy.md describes the design and the format.
package secondcopy

import (
	"bufio"
	"bytes"
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// magic starts every header and every signed message. No other message that a node signs starts with a zero byte.
const magic = "\x00tradepost second copy 1\n"

// Limits in bytes.
const (
	chunkSize = 1 << 20 // of one write, so that a long one does not delay new edits
	maxFrame  = 2*chunkSize + audit.MaxExcerpt
)

// A kind says what a file of a copy holds.
type kind byte

const (
	kindEdits kind = 1 + iota
	kindContent
	kindAudit
)

// A mark is a position in a log. It is not encrypted, because the replica needs it to continue the log.
type mark struct {
	n    uint64        // sequence number of an edit, or number of audit entries
	hash crm.ChainHash // identifies the history up to n
}

const markSize = 8 + len(crm.ChainHash{})

func markOf(frame []byte) mark {
	return mark{binary.BigEndian.Uint64(frame), crm.ChainHash(frame[8:])}
}

var (
	errDamaged = &crm.Error{Code: crm.CodeInvalid,
		Message: "the file is damaged or is not part of a second copy; use the original disk"}
	errForged = &crm.Error{Code: crm.CodeForbidden,
		Message: "the copy was altered or was not written by a branch of this company; use the original disk"}
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func encodeFrame(parts ...[]byte) []byte {
	b := slices.Concat(append([][]byte{make([]byte, 8)}, parts...)...)
	binary.BigEndian.PutUint32(b, uint32(len(b)-8))
	binary.BigEndian.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	return b
}

// A frameReader reads the frames of a file without authenticating them.
type frameReader struct {
	r      *bufio.Reader
	offset int64 // end of the last intact frame
}

// next returns a frame of more than markSize bytes. The error is io.EOF, errDamaged, or that of a failed read.
func (f *frameReader) next() ([]byte, error) {
	head, err := f.r.Peek(8)
	if errors.Is(err, io.EOF) && len(head) > 0 {
		return nil, errDamaged
	} else if err != nil {
		return nil, err
	}
	size, sum := int64(binary.BigEndian.Uint32(head)), binary.BigEndian.Uint32(head[4:])
	if size <= int64(markSize) || size > maxFrame {
		return nil, errDamaged
	}
	b, err := io.ReadAll(io.LimitReader(f.r, 8+size))
	if err != nil {
		return nil, err
	}
	if int64(len(b)) < 8+size || crc32.Checksum(b[8:], castagnoli) != sum {
		return nil, errDamaged
	}
	f.offset += 8 + size
	return b[8:], nil
}

// A sealer encrypts frames for the holders of the CA's key (RFC 9180), and signs them as a node.
type sealer struct {
	cert      *auth.NodeCert
	recipient hpke.PublicKey
}

func newSealer(cert *auth.NodeCert, ca *x509.Certificate) (sealer, error) {
	public, err := ca.PublicKey.(*ecdsa.PublicKey).ECDH()
	if err != nil {
		return sealer{}, err
	}
	recipient, err := hpke.NewDHKEMPublicKey(public)
	return sealer{cert, recipient}, err
}

func (s sealer) header(k kind) []byte {
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.cert.CurrentCert().Raw})
	return encodeFrame([]byte(magic), []byte{byte(k)}, cert)
}

// label binds a frame to its kind and its node, so that another node cannot sign it as its own.
func label(k kind, node auth.Identity) []byte {
	return slices.Concat([]byte(magic), []byte{byte(k)}, []byte(node.String()+"\n"))
}

func (s sealer) seal(k kind, end mark, data []byte) ([]byte, error) {
	info := label(k, s.cert.Identity)
	ciphertext, err := hpke.Seal(s.recipient, hpke.HKDFSHA256(), hpke.AES128GCM(), info, data)
	if err != nil {
		return nil, err
	}
	position := append(binary.BigEndian.AppendUint64(nil, end.n), end.hash[:]...)
	signature, err := s.cert.NoteSigner().Sign(slices.Concat(info, position, ciphertext))
	return encodeFrame(position, []byte{byte(len(signature))}, signature, ciphertext), err
}

// An opener verifies and decrypts the frames of a file.
type opener struct {
	kind     kind
	node     auth.Identity
	frames   frameReader
	verifier note.Verifier
	key      hpke.PrivateKey
	unread   []byte // see Read
}

// newOpener reads a file's header. It accepts a certificate that has expired.
func newOpener(r io.Reader, ca *auth.CA) (*opener, error) {
	o := &opener{frames: frameReader{r: bufio.NewReader(r)}}
	header, err := o.frames.next()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	header, ok := bytes.CutPrefix(header, []byte(magic))
	if !ok || len(header) == 0 {
		return nil, errDamaged
	}
	o.kind = kind(header[0])
	if o.verifier, err = auth.NoteVerifier(header[1:], ca.Cert); err != nil {
		return nil, errForged
	}
	if o.node, err = auth.ParseIdentity(o.verifier.Name()); err != nil || o.node.Role != auth.RoleReplica {
		return nil, errForged
	}
	o.key, err = ca.DecryptionKey()
	return o, err
}

// next returns the data of a frame. The error is errForged, or that of [frameReader.next].
func (o *opener) next() ([]byte, error) {
	frame, err := o.frames.next()
	if err != nil {
		return nil, err
	}
	info, size, rest := label(o.kind, o.node), int(frame[markSize]), frame[markSize+1:]
	if size > len(rest) || !o.verifier.Verify(slices.Concat(info, frame[:markSize], rest[size:]), rest[:size]) {
		return nil, errForged
	}
	data, err := hpke.Open(o.key, hpke.HKDFSHA256(), hpke.AES128GCM(), info, rest[size:])
	if err != nil {
		return nil, errForged
	}
	return data, nil
}

// each calls fn with the data of the remaining frames.
func (o *opener) each(fn func([]byte) error) error {
	for {
		data, err := o.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = fn(data)
		}
		if err != nil {
			return err
		}
	}
}

// Read reads the data of the remaining frames as one stream.
func (o *opener) Read(p []byte) (n int, err error) {
	for len(o.unread) == 0 && err == nil {
		o.unread, err = o.next()
	}
	n = copy(p, o.unread)
	o.unread = o.unread[n:]
	return n, err
}
