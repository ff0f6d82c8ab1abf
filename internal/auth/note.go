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

// A noteKey signs notes (https://c2sp.org/signed-note) as a node, or checks what it has
// signed: ECDSA over SHA-256 with the key of its certificate, under the name of its
// identity.
type noteKey struct {
	name   string
	hash   uint32
	public *ecdsa.PublicKey
	key    *ecdsa.PrivateKey // of a signer
}

func newNoteKey(id Identity, cert *x509.Certificate) noteKey {
	pin := Pin(cert)
	return noteKey{name: id.String(), hash: binary.BigEndian.Uint32(pin[:]), public: cert.PublicKey.(*ecdsa.PublicKey)}
}

func (k noteKey) Name() string    { return k.name }
func (k noteKey) KeyHash() uint32 { return k.hash }

func (k noteKey) Sign(msg []byte) ([]byte, error) {
	sum := sha256.Sum256(msg)
	return ecdsa.SignASN1(rand.Reader, k.key, sum[:])
}

func (k noteKey) Verify(msg, sig []byte) bool {
	sum := sha256.Sum256(msg)
	return ecdsa.VerifyASN1(k.public, sum[:], sig)
}

// NoteSigner signs notes as n.
func (n *Node) NoteSigner() note.Signer {
	k := newNoteKey(n.Identity, n.Cert)
	k.key = n.Key
	return k
}

// NoteVerifiers returns a NoteVerifier for each of the certificates, which stand one after
// the other.
func NoteVerifiers(certificates []byte, ca *x509.Certificate) ([]note.Verifier, error) {
	var all []note.Verifier
	for _, cert := range bytes.SplitAfter(bytes.TrimSpace(certificates), []byte("-----END CERTIFICATE-----\n")) {
		v, err := NoteVerifier(cert, ca)
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	return all, nil
}

// NoteVerifier checks the notes of the node whose certificate, in PEM, is given, if
// ca has signed that. What was signed stays signed, so the certificate may have expired.
func NoteVerifier(certificate []byte, ca *x509.Certificate) (note.Verifier, error) {
	cert, err := parseCertPEM(certificate)
	if err != nil {
		return nil, refuseFor(CodeCertInvalid, err, "the node's certificate cannot be read: copy node.crt from its directory again")
	}
	if err := verifyChain("the node's certificate", cert, ca, cert.NotBefore, x509.ExtKeyUsageClientAuth); err != nil {
		return nil, err
	}
	id, err := certIdentity(cert)
	if err != nil {
		return nil, err
	}
	return newNoteKey(id, cert), checkCluster(id, ca)
}
