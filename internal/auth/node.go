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

	"github.com/tradepost-crm/tradepost/crm"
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
	if err := verifyChain("the certificate of "+n.Identity.String(), n.CurrentCert(), ca, at, x509.ExtKeyUsageClientAuth); err != nil {
		return err
	}
	return checkCluster(n.Identity, ca)
}

// WriteNodeCert writes node.key and node.crt to dir, creating dir if necessary and replacing existing
// files.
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

// LoadNodeCert reads the certificate and key that WriteNodeCert wrote to dir, and checks that ca issued the certificate.
// It ignores the dates, because a node must start whatever its clock shows. Its errors name the file and the remedy.
func LoadNodeCert(dir string, ca *x509.Certificate) (*NodeCert, error) {
	n, err := readNodeCert(dir)
	if err != nil {
		return nil, err
	}
	if _, err := verifyIssued(filepath.Join(dir, nodeCertFile), n.Cert, ca); err != nil {
		return nil, err
	}
	return n, nil
}

// verifyIssued returns the identity in a node certificate that ca issued, whatever its dates.
func verifyIssued(subject string, leaf, ca *x509.Certificate) (Identity, error) {
	if err := verifyChain(subject, leaf, ca, leaf.NotBefore, x509.ExtKeyUsageClientAuth); err != nil {
		return Identity{}, err
	}
	id, err := certIdentity(leaf)
	if err != nil {
		return Identity{}, err
	}
	return id, checkCluster(id, ca)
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
			"%s does not match %s: restore both from the same backup; otherwise "+crm.ReplaceNodeAdvice,
			keyPath, certPath)
	}
	if err != nil {
		return nil, nodeFileError(certPath, err)
	}
	return n, nil
}

// RecreateNodeCert writes a new node.crt for the node.key in dir.
func (ca *CA) RecreateNodeCert(dir string, id Identity, now time.Time) error {
	data, err := readSecret(filepath.Join(dir, nodeKeyFile))
	if err != nil {
		return err
	}
	key, err := parseKeyPEM(data)
	if err != nil {
		return err
	}
	csr, err := NewCSR(key)
	if err != nil {
		return err
	}
	der, err := ca.Sign(csr, id, now, NodeCertTTL)
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, nodeCertFile), certPEM(&x509.Certificate{Raw: der}), publicMode)
}

func nodeFileError(path string, err error) error {
	switch {
	case CodeOf(err) == CodeFileExposed:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return wrapError(CodeCertMissing, err, "%s is missing: restore your saved copy; otherwise "+crm.ReplaceNodeAdvice, path)
	}
	return wrapError(CodeCertInvalid, err, "%s is not usable: restore your saved copy; otherwise "+crm.ReplaceNodeAdvice, path)
}

// verifyChain checks that ca signed leaf and that leaf is valid at the given time for the given use.
// subject names the certificate in errors: a file or a peer.
func verifyChain(subject string, leaf, ca *x509.Certificate, at time.Time, use x509.ExtKeyUsage) error {
	if err := leaf.CheckSignatureFrom(ca); err != nil {
		return wrapError(CodeCertWrongCA, err, "%s was not signed by the CA of cluster %s: "+
			"check the address and the data directory",
			subject, caCluster(ca))
	}
	switch {
	case at.After(leaf.NotAfter):
		return newError(CodeCertExpired, "%s expired on %s: check the clock, which shows %s; "+
			"if it is correct, a master renews its own certificate, and a branch asks head office for approval",
			subject, formatTime(leaf.NotAfter), formatTime(at))
	case at.Before(leaf.NotBefore):
		return newError(CodeCertNotYetValid, "%s is not valid until %s: "+
			"check this machine's clock, which shows %s, and the clock of the master that signed it",
			subject, formatTime(leaf.NotBefore), formatTime(at))
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: trustPool(ca), CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{use}})
	if err != nil {
		return wrapError(CodeCertInvalid, err, "%s is not a node certificate: use the one that the cluster issued", subject)
	}
	return nil
}

func checkCluster(id Identity, ca *x509.Certificate) error {
	if id.Cluster != caCluster(ca) {
		return newError(CodeWrongCluster, "%s does not belong to cluster %s: check the address", id, caCluster(ca))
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
