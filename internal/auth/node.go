package auth

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"
)

// A NodeCert is a node's certificate with its private key.
type NodeCert struct {
	Identity Identity // from Cert
	Cert     *x509.Certificate
	Key      *ecdsa.PrivateKey

	renewed atomic.Pointer[x509.Certificate] // the certificate from the last Renew, which replaces Cert in handshakes; nil if there was none
}

// NewNodeCert returns a NodeCert for a certificate that [CA.Sign] issued for key. It checks that the two
// match, but not the chain or validity period; see Verify.
func NewNodeCert(certDER []byte, key *ecdsa.PrivateKey) (*NodeCert, error) {
	cert, err := x509.ParseCertificate(certDER)
	if err != nil {
		return nil, wrapError(CodeCertInvalid, err, "cannot parse the node certificate: request a new one from the cluster")
	}
	id, err := certIdentity(cert)
	if err != nil {
		return nil, err
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, newError(CodeCertKeyMismatch, "the certificate of %s is for another key: request a new one from the cluster", id)
	}
	return &NodeCert{Identity: id, Cert: cert, Key: key}, nil
}

// Verify returns an [*Error] unless ca signed n's certificate and it is valid at
// the given time.
func (n *NodeCert) Verify(ca *x509.Certificate, at time.Time) error {
	return n.verify(ca, at, "the certificate of "+n.Identity.String())
}

func (n *NodeCert) verify(ca *x509.Certificate, at time.Time, subject string) error {
	if err := verifyChain(subject, n.Cert, ca, at, x509.ExtKeyUsageClientAuth); err != nil {
		return err
	}
	return checkCluster(n.Identity, ca)
}

// WriteNodeCert writes node.key and node.crt to dir, creating dir if necessary and replacing existing
// files. A crash between the two writes is harmless if the key is unchanged, as in a renewal. With a new
// key it may leave a pair that LoadNodeCert rejects, and the node must join again.
func WriteNodeCert(dir string, n *NodeCert) error {
	data, err := keyPEM(n.Key)
	if err != nil {
		return fmt.Errorf("encode key of %s: %w", n.Identity, err)
	}
	if err := replaceFile(filepath.Join(dir, nodeKeyFile), data, secretMode); err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, nodeCertFile), certPEM(n.CurrentCert()), publicMode)
}

// LoadNodeCert reads the certificate and key that WriteNodeCert wrote to dir, and verifies them against ca
// at the time now. Its errors name the file and the remedy.
func LoadNodeCert(dir string, ca *x509.Certificate, now time.Time) (*NodeCert, error) {
	n, err := readNodeCert(dir)
	if err != nil {
		return nil, err
	}
	if err := n.verify(ca, now, filepath.Join(dir, nodeCertFile)); err != nil {
		return nil, err
	}
	return n, nil
}

// RenewExpiredCert reissues the certificate of the master in dir if it has expired, using the CA in dir. It returns
// an error if the certificate is invalid for any other reason.
func RenewExpiredCert(dir string, now time.Time) error {
	ca, err := LoadCA(dir)
	if err != nil {
		return err
	}
	n, err := readNodeCert(dir)
	if err != nil {
		return err
	}
	certPath := filepath.Join(dir, nodeCertFile)
	if err := n.verify(ca.Cert, now, certPath); CodeOf(err) != CodeCertExpired {
		return err
	}
	if err := n.verify(ca.Cert, n.ExpiresAt(), certPath); err != nil { // it must come from this CA
		return err
	}
	csr, err := NewCSR(n.Key)
	if err != nil {
		return err
	}
	der, err := ca.Sign(csr, n.Identity, now, NodeCertTTL)
	if err != nil {
		return err
	}
	if n, err = NewNodeCert(der, n.Key); err != nil {
		return err
	}
	return WriteNodeCert(dir, n)
}

// readNodeCert is LoadNodeCert without the verification.
func readNodeCert(dir string) (*NodeCert, error) {
	certPath, keyPath := filepath.Join(dir, nodeCertFile), filepath.Join(dir, nodeKeyFile)
	data, err := readPublic(certPath)
	if err != nil {
		return nil, nodeFileError(certPath, err)
	}
	cert, err := parseCertPEM(data)
	if err != nil {
		return nil, nodeFileError(certPath, err)
	}
	if data, err = readSecret(keyPath); err != nil {
		return nil, nodeFileError(keyPath, err)
	}
	key, err := parseKeyPEM(data)
	if err != nil {
		return nil, nodeFileError(keyPath, err)
	}
	n, err := NewNodeCert(cert.Raw, key)
	if CodeOf(err) == CodeCertKeyMismatch {
		return nil, newError(CodeCertKeyMismatch,
			"%s does not match %s: restore both from the same backup, or join the node again with a new join token",
			keyPath, certPath)
	}
	if err != nil {
		return nil, nodeFileError(certPath, err)
	}
	return n, nil
}

func nodeFileError(path string, err error) error {
	switch {
	case CodeOf(err) == CodeFileExposed:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return wrapError(CodeCertMissing, err, "%s is missing: join the cluster with a join token, "+
			"or restore your saved copy of the file; snapshots do not include keys", path)
	}
	return wrapError(CodeCertInvalid, err, "%s is not usable: restore your saved copy, or join the node again with a new join token", path)
}

// verifyChain checks that ca signed leaf and that both are valid at the given time for the given use.
// subject names the certificate in errors: a file or a peer.
func verifyChain(subject string, leaf, ca *x509.Certificate, at time.Time, use x509.ExtKeyUsage) error {
	if err := leaf.CheckSignatureFrom(ca); err != nil {
		return wrapError(CodeCertWrongCA, err, "%s was not signed by the CA of cluster %s: "+
			"join the node to this cluster with a join token from one of its masters",
			subject, caCluster(ca))
	}
	if err := checkCAValidAt(ca, at); err != nil {
		return err
	}
	switch {
	case at.After(leaf.NotAfter):
		return newError(CodeCertExpired, "%s expired on %s: join the node again with a new join token; "+
			"if it should be valid, check the clock, which shows %s",
			subject, formatTime(leaf.NotAfter), formatTime(at))
	case at.Before(leaf.NotBefore):
		return newError(CodeCertNotYetValid, "%s is not valid until %s: "+
			"check this machine's clock, which shows %s, and the clock of the master that signed it",
			subject, formatTime(leaf.NotBefore), formatTime(at))
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{use}})
	if err != nil {
		return wrapError(CodeCertInvalid, err, "%s is not a node certificate: join the node again with a new join token", subject)
	}
	return nil
}

func checkCluster(id Identity, ca *x509.Certificate) error {
	if id.Cluster != caCluster(ca) {
		return newError(CodeWrongCluster, "%s does not belong to cluster %s: check the address, or join the node to this cluster", id, caCluster(ca))
	}
	return nil
}

// tlsCertificate returns n's certificate, followed by issuers.
func (n *NodeCert) tlsCertificate(issuers ...*x509.Certificate) *tls.Certificate {
	cert := n.CurrentCert()
	chain := [][]byte{cert.Raw}
	for _, issuer := range issuers {
		chain = append(chain, issuer.Raw)
	}
	return &tls.Certificate{Certificate: chain, PrivateKey: n.Key, Leaf: cert}
}
