package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"

	"golang.org/x/mod/sumdb/note"
)

// A noteKey signs or verifies a node's notes (https://c2sp.org/signed-note). It uses ECDSA over SHA-256
// with the key of the node's certificate, and the node's identity as the key name.
type noteKey struct {
	name    string
	hash    uint32
	public  *ecdsa.PublicKey
	private *ecdsa.PrivateKey // set only for signing
}

func newNoteKey(id Identity, cert *x509.Certificate) noteKey {
	pin := Pin(cert)
	return noteKey{name: id.String(), hash: binary.BigEndian.Uint32(pin[:]), public: cert.PublicKey.(*ecdsa.PublicKey)}
}

func (k noteKey) Name() string    { return k.name }
func (k noteKey) KeyHash() uint32 { return k.hash }

func (k noteKey) Sign(msg []byte) ([]byte, error) {
	sum := sha256.Sum256(msg)
	return ecdsa.SignASN1(rand.Reader, k.private, sum[:])
}

func (k noteKey) Verify(msg, sig []byte) bool {
	sum := sha256.Sum256(msg)
	return ecdsa.VerifyASN1(k.public, sum[:], sig)
}

// NoteSigner returns a signer that signs notes as n.
func (n *NodeCert) NoteSigner() note.Signer {
	k := newNoteKey(n.Identity, n.Cert)
	k.private = n.Key
	return k
}

// NoteVerifiers calls NoteVerifier for each of the concatenated PEM certificates.
func NoteVerifiers(certificates []byte, ca *x509.Certificate) ([]note.Verifier, error) {
	var verifiers []note.Verifier
	for _, cert := range bytes.SplitAfter(bytes.TrimSpace(certificates), []byte("-----END CERTIFICATE-----\n")) {
		v, err := NoteVerifier(cert, ca)
		if err != nil {
			return nil, err
		}
		verifiers = append(verifiers, v)
	}
	return verifiers, nil
}

// NoteVerifier returns a verifier for the notes of the node with the given PEM certificate, which ca must
// have signed. An expired certificate is accepted, because old signatures remain valid.
func NoteVerifier(certificate []byte, ca *x509.Certificate) (note.Verifier, error) {
	cert, err := parseCertPEM(certificate)
	if err != nil {
		return nil, wrapError(CodeCertInvalid, err, "the node's certificate cannot be read: copy node.crt from its directory again")
	}
	id, err := verifyIssued("the node's certificate", cert, ca)
	if err != nil {
		return nil, err
	}
	return newNoteKey(id, cert), nil
}
