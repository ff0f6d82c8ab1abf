package webcert

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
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

func (c *reloader) certificate() *tls.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.checkedAt) >= checkInterval {
		if err := c.load(); err != nil {
			c.log.Warn("failed to load the new web certificate; keeping the previous one", "error", err)
		}
	}
	return c.current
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
