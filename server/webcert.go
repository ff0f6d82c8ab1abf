package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/server/config"
)

// webCertCheckInterval is the minimum interval between checks for changes to the web certificate files.
const webCertCheckInterval = 10 * time.Second

// A webCert is the certificate of the HTTP port. It is reloaded when its files change, for example after a
// renewal.
type webCert struct {
	certFile, keyFile string
	log               *slog.Logger

	mu               sync.Mutex // protects the fields below
	current          *tls.Certificate
	filesFingerprint string // modification times and sizes of the loaded files
	checkedAt        time.Time
}

// WithWebTLS wraps lis in TLS 1.3 if the settings specify a certificate.
func WithWebTLS(lis net.Listener, s config.Settings, log *slog.Logger) (net.Listener, error) {
	if s.WebCert == "" {
		return lis, nil
	}
	c := &webCert{certFile: s.WebCert, keyFile: s.WebKey, log: log}
	if err := c.load(); err != nil {
		return lis, config.Invalid("web_cert", "%v", err)
	}
	return tlsListener{tls.NewListener(lis, &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: c.getCertificate}), c}, nil
}

// A tlsListener is a listener that exposes the certificate it presents.
type tlsListener struct {
	net.Listener
	cert *webCert
}

func (c *webCert) getCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.checkedAt) >= webCertCheckInterval {
		if err := c.load(); err != nil {
			c.log.Warn("failed to load the new web certificate; keeping the previous one", "error", err)
		}
	}
	return c.current, nil
}

// load reads the files if they have changed. The caller must hold mu unless c is not shared yet.
func (c *webCert) load() error {
	c.checkedAt = time.Now()
	filesVersion := ""
	for _, path := range []string{c.certFile, c.keyFile} {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		filesVersion += fmt.Sprintln(info.ModTime().UnixNano(), info.Size())
	}
	if filesVersion == c.filesFingerprint {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(c.certFile, c.keyFile)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", c.certFile, c.keyFile, err)
	}
	c.current, c.filesFingerprint = &pair, filesVersion
	return nil
}
