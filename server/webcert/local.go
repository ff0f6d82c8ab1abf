package webcert

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// LocalName is the TLS server name for which a node presents the certificate in [LocalFile]. Commands on its machine use
// it to verify the node whatever the state of DNS, the clock and its other certificates.
const LocalName = "localhost.tradepost.invalid"

// LocalFile returns the path of the PEM certificate for [LocalName] in a data directory.
func LocalFile(dir string) string { return filepath.Join(dir, "web", "local.crt") }

// LocalTLS returns a client configuration that accepts only the node whose [LocalFile] has this content.
func LocalTLS(pem []byte) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: roots, ServerName: LocalName}
}

// CAFile returns the path of the web CA's PEM certificate in a data directory.
func CAFile(dir string) string { return filepath.Join(dir, "web", "ca.crt") }

// SaveCA writes a DER certificate to [CAFile].
func SaveCA(dir string, der []byte) error { return save(CAFile(dir), webca.PEM(der), 0o644) }

// SavedCA returns the certificate in [CAFile], or nil if that is missing or damaged.
func SavedCA(dir string) *x509.Certificate {
	text, _ := os.ReadFile(CAFile(dir))
	if block, _ := pem.Decode(text); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && cert.CheckSignatureFrom(cert) == nil {
			return cert
		}
	}
	return nil
}

func openLocal(dir string, log *slog.Logger) (*tls.Certificate, error) {
	path := filepath.Join(dir, "web", "local.pem")
	text, _ := os.ReadFile(path) // replaced if it cannot be read
	saved, err := tls.X509KeyPair(text, text)
	cert := &saved
	if err != nil {
		if cert, text, err = newLocal(); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(save(path, text, 0o600), save(LocalFile(dir), webca.PEM(cert.Leaf.Raw), 0o644)); err != nil {
		log.Warn("failed to save the certificate for commands on this machine", "error", err)
	}
	return cert, nil
}

func newLocal() (*tls.Certificate, []byte, error) {
	key, err := auth.NewKey()
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: LocalName},
		DNSNames:  []string{LocalName},
		NotBefore: time.Unix(0, 0),
		NotAfter:  time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, nil, err
	}
	return combine(key, webca.PEM(der))
}
