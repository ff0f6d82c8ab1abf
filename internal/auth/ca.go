package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// NodeCertTTL is the lifetime of a node certificate.
const NodeCertTTL = 365 * 24 * time.Hour

// noExpiry marks a certificate that does not expire (RFC 5280, section 4.1.2.5).
var noExpiry = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

const (
	caNamePrefix = "tradepost cluster "
	clockSkew    = 5 * time.Minute // certificates are backdated by this much, for peers with slow clocks
)

// A CA is a cluster's certificate authority: an ECDSA P-256 key and a self-signed certificate that can
// sign node certificates but not intermediate CAs. Anyone with ca.key can impersonate any node of the
// cluster.
type CA struct {
	Cluster string            // the cluster id, part of every identity the CA signs
	Cert    *x509.Certificate // self-signed

	key  *ecdsa.PrivateKey
	rand io.Reader // for serial numbers
}

// NewCA creates the CA of a new cluster. It does not expire. Serial numbers come from rand. Keys
// and signatures use the system's generator, the only one that crypto/ecdsa accepts since Go 1.26. NewCA
// writes no files; see WriteFiles.
func NewCA(cluster string, now time.Time, rand io.Reader) (*CA, error) {
	if err := ValidateCluster(cluster); err != nil {
		return nil, err
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	ca := &CA{Cluster: cluster, key: key, rand: rand}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: caNamePrefix + cluster},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              noExpiry,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := ca.issue(template, template, &key.PublicKey)
	if err != nil {
		return nil, fmt.Errorf("new CA of cluster %s: %w", cluster, err)
	}
	if ca.Cert, err = x509.ParseCertificate(der); err != nil {
		return nil, fmt.Errorf("new CA of cluster %s: %w", cluster, err)
	}
	return ca, nil
}

// Sign issues a DER certificate for id from a certificate request. It is valid from five minutes before
// now until now+ttl. The request only proves possession of the
// key. Names in it are ignored, so the caller must authenticate the sender before calling Sign.
//
// The certificate is valid for both client and server authentication. Its URI is id.String() and its DNS
// name is id.ServerName(). Sign returns an [*Error] if the request is malformed, not self-signed or not
// for an ECDSA P-256 key, if the identity is invalid or belongs to another cluster, or if ttl <= 0.
func (ca *CA) Sign(csrDER []byte, id Identity, now time.Time, ttl time.Duration) (certDER []byte, err error) {
	if err := ca.validateSigning(id, ttl); err != nil {
		return nil, err
	}
	public, err := VerifiedCSRKey(csrDER)
	if err != nil {
		return nil, err
	}
	return ca.signKey(public, id, now.Add(-clockSkew), now.Add(ttl))
}

func (ca *CA) signKey(public any, id Identity, from, until time.Time) (certDER []byte, err error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: fmt.Sprintf("tradepost node %d", id.Node)},
		NotBefore:             from,
		NotAfter:              until,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		DNSNames:              []string{id.ServerName()},
		URIs:                  []*url.URL{id.url()},
	}
	certDER, err = ca.issue(template, ca.Cert, public)
	if err != nil {
		return nil, fmt.Errorf("sign certificate of %s: %w", id, err)
	}
	return certDER, nil
}

func (ca *CA) validateSigning(id Identity, ttl time.Duration) error {
	if err := id.Validate(); err != nil {
		return err
	}
	if id.Cluster != ca.Cluster {
		return newError(CodeWrongCluster, "the CA of cluster %s does not sign for %s: ask a master of cluster %s", ca.Cluster, id, id.Cluster)
	}
	if ttl <= 0 {
		return newError(CodeNotPermitted, "a certificate for %s cannot have a lifetime of %s: request a positive lifetime", id, ttl)
	}
	return nil
}

func (ca *CA) issue(template, parent *x509.Certificate, public any) ([]byte, error) {
	serial := make([]byte, 16)
	if _, err := io.ReadFull(ca.rand, serial); err != nil {
		return nil, fmt.Errorf("serial number: %w", err)
	}
	template.SerialNumber = new(big.Int).SetBytes(serial)
	return x509.CreateCertificate(rand.Reader, template, parent, public, ca.key)
}

// NewKey returns a new ECDSA P-256 key from the system's random generator.
func NewKey() (*ecdsa.PrivateKey, error) {
	return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
}

// NewCSR returns a DER certificate signing request for key. It has no subject, because the cluster assigns
// the node's identity.
func NewCSR(key *ecdsa.PrivateKey) (csrDER []byte, err error) {
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
}

// VerifiedCSRKey returns the P-256 key that signed a DER certificate request, or an [*Error].
func VerifiedCSRKey(csrDER []byte) (*ecdsa.PublicKey, error) {
	request, err := x509.ParseCertificateRequest(csrDER)
	if err != nil {
		return nil, wrapError(CodeNotPermitted, err, "cannot parse the certificate request: generate a new one on the node")
	}
	// Check the key type before the signature, because verifying a malicious RSA key is expensive.
	public, ok := request.PublicKey.(*ecdsa.PublicKey)
	if !ok || public.Curve != elliptic.P256() {
		return nil, newError(CodeNotPermitted, "the certificate request is not for an ECDSA P-256 key: generate a new one on the node")
	}
	if err := request.CheckSignature(); err != nil {
		return nil, wrapError(CodeNotPermitted, err,
			"the certificate request was modified in transit or its sender does not have the key: "+
				"generate a new one on the node")
	}
	return public, nil
}

// Pin returns the SHA-256 of cert's SubjectPublicKeyInfo. A CA keeps its pin when
// its certificate is renewed with the same key.
func Pin(cert *x509.Certificate) [sha256.Size]byte {
	return sha256.Sum256(cert.RawSubjectPublicKeyInfo)
}

// WriteFiles writes ca.key and ca.crt to dir, creating dir if necessary. If either file exists, it returns
// an [*Error] with [CodeCAExists], because replacing a CA locks every node out of its cluster.
func (ca *CA) WriteFiles(dir string) error {
	for _, name := range []string{caKeyFile, caCertFile} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return caExistsError(dir, name)
		}
	}
	data, err := keyPEM(ca.key)
	if err != nil {
		return fmt.Errorf("encode key of cluster %s: %w", ca.Cluster, err)
	}
	// Write the key first. If two processes race, the loser fails here and writes no certificate.
	if err := createCAFile(dir, caKeyFile, data, secretMode); err != nil {
		return err
	}
	return createCAFile(dir, caCertFile, certPEM(ca.Cert), publicMode)
}

// WriteCACert writes cert to ca.crt in dir, for a node that has joined. It succeeds if the same
// certificate is already there, and returns [CodeCAExists] if a different one is.
func WriteCACert(dir string, cert *x509.Certificate) error {
	old, err := LoadCACert(dir)
	switch {
	case err == nil && old.Equal(cert):
		return nil
	case err == nil:
		return caExistsError(dir, caCertFile)
	case CodeOf(err) != CodeCAMissing:
		return err
	}
	return createCAFile(dir, caCertFile, certPEM(cert), publicMode)
}

func createCAFile(dir, name string, data []byte, mode fs.FileMode) error {
	err := createFile(filepath.Join(dir, name), data, mode)
	if errors.Is(err, fs.ErrExist) {
		return caExistsError(dir, name)
	}
	return err
}

func caExistsError(dir, name string) error {
	return newError(CodeCAExists,
		"%s exists: this node already belongs to a cluster; use another directory, or move this one if that cluster no longer exists", filepath.Join(dir, name))
}

// LoadCA reads the CA that WriteFiles wrote to dir.
func LoadCA(dir string) (*CA, error) {
	cert, err := LoadCACert(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, caKeyFile)
	data, err := readSecret(path)
	if err != nil {
		return nil, caFileError(path, err)
	}
	key, err := parseKeyPEM(data)
	if err != nil {
		return nil, caFileError(path, err)
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, newError(CodeCAInvalid, "%s does not match %s in the same directory: restore both from the same backup", path, caCertFile)
	}
	return &CA{Cluster: caCluster(cert), Cert: cert, key: key, rand: rand.Reader}, nil
}

// LoadCACert reads ca.crt in dir and checks that it is a cluster CA's certificate.
func LoadCACert(dir string) (*x509.Certificate, error) {
	return ReadCACert(filepath.Join(dir, caCertFile))
}

// ReadCACert is like LoadCACert but takes the path of the file.
func ReadCACert(path string) (*x509.Certificate, error) {
	data, err := readPublic(path)
	if err != nil {
		return nil, caFileError(path, err)
	}
	cert, err := parseCertPEM(data)
	if err == nil {
		err = checkCA(cert)
	}
	if err != nil {
		return nil, caFileError(path, err)
	}
	return cert, nil
}

func caFileError(path string, err error) error {
	switch {
	case CodeOf(err) == CodeFileExposed:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return wrapError(CodeCAMissing, err, "%s is missing: copy it from a master of the cluster, or restore your saved copy", path)
	}
	return wrapError(CodeCAInvalid, err, "%s is not usable as the cluster's CA: copy it from a master, or restore your saved copy", path)
}

// checkCA checks that cert has the form that NewCA produces. It verifies the self-signature because cert may
// come from a peer. The pin covers only the public key, so the other fields can be trusted only if that key
// signed them.
func checkCA(cert *x509.Certificate) error {
	if public, ok := cert.PublicKey.(*ecdsa.PublicKey); !ok || public.Curve != elliptic.P256() {
		return errors.New("not an ECDSA P-256 certificate")
	}
	if !cert.BasicConstraintsValid || !cert.IsCA || !cert.MaxPathLenZero {
		return errors.New("not a certificate authority of path length 0")
	}
	if err := ValidateCluster(caCluster(cert)); err != nil {
		return err
	}
	return cert.CheckSignatureFrom(cert)
}

// caCluster returns the cluster id in cert's common name, or "" if it has none.
func caCluster(cert *x509.Certificate) string {
	cluster, ok := strings.CutPrefix(cert.Subject.CommonName, caNamePrefix)
	if !ok {
		return ""
	}
	return cluster
}

// trustPool returns a pool that trusts ca at any time. Nodes trust the CA's key, which is never replaced, so its dates
// could only stop a cluster: for example, one that was created under a wrong clock.
func trustPool(ca *x509.Certificate) *x509.CertPool {
	anchor, pool := *ca, x509.NewCertPool()
	anchor.NotBefore, anchor.NotAfter = time.Time{}, noExpiry
	pool.AddCert(&anchor)
	return pool
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
