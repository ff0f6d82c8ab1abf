// Package webcert serves the HTTP port over TLS. It reloads the certificate when its files change, for example after
// a renewal.
package webcert

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// checkInterval is the minimum interval between checks for changes to the web certificate files.
const checkInterval = 10 * time.Second

// A reloader holds the certificate that it last loaded from its files.
type reloader struct {
	certFile, keyFile string
	log               *slog.Logger

	mu               sync.Mutex // protects the fields below
	current          *tls.Certificate
	filesFingerprint string // modification times and sizes of the loaded files
	checkedAt        time.Time
}

// Wrap wraps lis in TLS 1.3 if the settings specify a certificate.
func Wrap(lis net.Listener, s config.Settings, log *slog.Logger) (net.Listener, error) {
	if s.WebCert == "" {
		return lis, nil
	}
	c := &reloader{certFile: s.WebCert, keyFile: s.WebKey, log: log}
	if err := c.load(); err != nil {
		return lis, config.Invalid("web_cert", "%v", err)
	}
	return tlsListener{tls.NewListener(lis, &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: c.getCertificate}), c}, nil
}

// A tlsListener is a listener that exposes the certificate it presents.
type tlsListener struct {
	net.Listener
	cert *reloader
}

// Current returns the certificate of a listener from [Wrap], or nil if lis does not use TLS.
func Current(lis net.Listener) *x509.Certificate {
	if web, ok := lis.(tlsListener); ok {
		if cert, err := web.cert.getCertificate(nil); err == nil {
			return cert.Leaf
		}
	}
	return nil
}

// CodeDates is the problem of a web certificate that is not valid, or expires soon.
const CodeDates crm.Code = "web_cert_dates"

// Problem returns the problem with cert, which may be nil. Browsers refuse to load a page with an expired certificate,
// so it warns 14 days ahead, or in the last sixth of a short lifetime.
func Problem(cert *x509.Certificate, now time.Time) *api.NodeProblem {
	if cert == nil {
		return nil
	}
	notice := min(14*24*time.Hour, cert.NotAfter.Sub(cert.NotBefore)/6)
	if !now.Before(cert.NotBefore) && cert.NotAfter.Sub(now) > notice {
		return nil
	}
	from, until := cert.NotBefore.UTC().Format(time.RFC3339), cert.NotAfter.UTC().Format(time.RFC3339)
	return &api.NodeProblem{
		Code:    CodeDates,
		Message: fmt.Sprintf("The web certificate is valid only from %s until %s", from, until),
		Remedy:  "If the clock is correct, replace the files at web_cert and web_key. No restart is needed.",
		Params:  map[string]string{"from": from, "until": until},
	}
}

func (c *reloader) getCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.checkedAt) >= checkInterval {
		if err := c.load(); err != nil {
			c.log.Warn("failed to load the new web certificate; keeping the previous one", "error", err)
		}
	}
	return c.current, nil
}

// load reads the files if they have changed. The caller must hold mu unless c is not shared yet.
func (c *reloader) load() error {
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
