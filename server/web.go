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

// webEvery is the least time between two looks at the files of the web's certificate.
const webEvery = 10 * time.Second

// A webCert is the certificate of the HTTP port. Whoever renews it writes the files; the node
// sees that they have changed.
type webCert struct {
	cert, key string
	log       *slog.Logger

	mu     sync.Mutex // protects the rest
	held   *tls.Certificate
	stamp  string // of the files that it is from
	looked time.Time
}

// secured returns lis with TLS 1.3 if the settings name a certificate.
func (n *Node) secured(lis net.Listener) (net.Listener, error) {
	if n.set.WebCert == "" {
		return lis, nil
	}
	c := &webCert{cert: n.set.WebCert, key: n.set.WebKey, log: n.log()}
	if err := c.load(); err != nil {
		return lis, config.Invalid("web_cert", "%v", err)
	}
	return securedListener{tls.NewListener(lis, &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: c.get}), c}, nil
}

// A securedListener knows the certificate that it shows.
type securedListener struct {
	net.Listener
	cert *webCert
}

func (c *webCert) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.looked) >= webEvery {
		if err := c.load(); err != nil {
			c.log.Warn("the new certificate of the HTTP port is not usable; the old one goes on", "error", err)
		}
	}
	return c.held, nil
}

// load reads the files if they have changed. The caller holds mu, or is alone.
func (c *webCert) load() error {
	c.looked = time.Now()
	stamp := ""
	for _, path := range []string{c.cert, c.key} {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		stamp += fmt.Sprintln(info.ModTime().UnixNano(), info.Size())
	}
	if stamp == c.stamp {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(c.cert, c.key)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", c.cert, c.key, err)
	}
	c.held, c.stamp = &pair, stamp
	return nil
}
