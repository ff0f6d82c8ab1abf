package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// WriteWebCert writes a self-signed certificate for crm.example to web.crt and web.key.
func WriteWebCert(t *testing.T, dir string, serial int64) *x509.CertPool {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(serial),
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		DNSNames:              []string{"crm.example"},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "web.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "web.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), 0o600))
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return pool
}

func TestWeb_NewCertificate(t *testing.T) {
	dir := t.TempDir()
	WriteWebCert(t, dir, 1)
	c := &webCert{certFile: filepath.Join(dir, "web.crt"), keyFile: filepath.Join(dir, "web.key"), log: slog.New(slog.DiscardHandler)}
	must(t, c.load())
	serial := func() int64 {
		c.checkedAt = time.Time{}
		loaded, err := c.getCertificate(nil)
		must(t, err)
		return loaded.Leaf.SerialNumber.Int64()
	}
	WriteWebCert(t, dir, 2222)
	if got := serial(); got != 2222 {
		t.Errorf("got serial number %d, want 2222", got)
	}
	must(t, os.WriteFile(c.certFile, []byte("half a certif"), 0o600))
	if got := serial(); got != 2222 {
		t.Errorf("with a corrupt certificate file: got serial number %d, want 2222", got)
	}
	must(t, os.Remove(c.keyFile))
	if got := serial(); got != 2222 {
		t.Errorf("with a missing key file: got serial number %d, want 2222", got)
	}
}
