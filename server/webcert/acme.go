package webcert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"

	"github.com/tradepost-crm/tradepost/server/config"
)

// productionEvery is how many attempts in a row include one that skips the staging server, which a proxy may block.
const productionEvery = 12

// An acmeIssuer orders certificates. It does not use certmagic's background renewal, which cannot be waited for, follows
// the system clock, and retries too slowly for an admin who has just corrected a DNS record.
type acmeIssuer struct {
	*certmagic.ACMEIssuer
	challenge *tls.Config    // for TLS-ALPN-01
	failures  map[string]int // in a row, by name
}

func newACMEIssuer(c Config, web net.Addr) *acmeIssuer {
	log, dir := zap.NewNop(), c.Settings.Path("web", "account")
	if err := repairAccount(dir); err != nil {
		c.Env.Logger.Warn("failed to repair the ACME account", "error", err)
	}
	var magic *certmagic.Config
	cache := certmagic.NewCache(certmagic.CacheOptions{Logger: log,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return magic, nil }})
	cache.Stop() // it stays empty
	magic = certmagic.New(cache, certmagic.Config{Storage: &certmagic.FileStorage{Path: dir}, Logger: log})
	// certmagic opens no port of its own if the one that it is given is in use.
	host, _, _ := net.SplitHostPort(web.String())
	issuer := certmagic.NewACMEIssuer(magic, certmagic.ACMEIssuer{
		CA: c.Settings.ACME.Directory, Agreed: true, Logger: log, TrustedRoots: c.Env.ACMERoots,
		ListenHost: host, AltTLSALPNPort: portOf(web), DisableHTTPChallenge: true, DisableDistributedSolvers: true,
	})
	magic.Issuers = []certmagic.Issuer{issuer}
	c.Env.Logger.Info("using ACME, which accepts the certificate authority's terms of service", "directory", issuer.CA)
	challenge := &tls.Config{NextProtos: []string{acmez.ACMETLS1Protocol}, GetCertificate: magic.GetCertificate}
	return &acmeIssuer{issuer, challenge, map[string]int{}}
}

func portOf(addr net.Addr) int {
	parsed, _ := netip.ParseAddrPort(addr.String()) // 0 selects the standard port
	return int(parsed.Port())
}

// repairAccount removes the locks of an earlier process, and the whole account if one of its files is damaged.
func repairAccount(dir string) error {
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		switch filepath.Ext(path) {
		case ".lock":
			err = os.Remove(path)
		case ".json":
			err = json.Unmarshal(text, new(acme.Account))
		case ".key":
			_, err = certmagic.PEMDecodePrivateKey(text)
		}
		return err
	})
	if err != nil {
		return os.RemoveAll(dir)
	}
	return nil
}

func (a *acmeIssuer) renewer(c Config) *renewer {
	thirdsLeft, maxDelay := time.Duration(1), 10*time.Minute
	if c.Replica { // it must outlast an outage, and its name may never be public
		thirdsLeft, maxDelay = 2, 6*time.Hour
	}
	r := &renewer{source: config.TLSACME, env: c.Env, sign: a.sign, remedy: a.remedy, maxDelay: maxDelay}
	r.due = func(cert *x509.Certificate, now time.Time) bool {
		return cert.NotAfter.Sub(now) < cert.NotAfter.Sub(cert.NotBefore)/3*thirdsLeft
	}
	r.load(c.Settings.Path("web", "acme", certmagic.StorageKeys.Safe(a.IssuerKey())))
	return r
}

// enableHTTPChallenge must be called before the first order.
func (a *acmeIssuer) enableHTTPChallenge(plain net.Addr) {
	a.DisableHTTPChallenge, a.AltHTTPPort = false, portOf(plain)
}

// challengeConfig returns nil unless the client is an ACME server that validates a name.
func (a *acmeIssuer) challengeConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if slices.Equal(hello.SupportedProtos, a.challenge.NextProtos) {
		return a.challenge, nil
	}
	return nil, nil
}

func (a *acmeIssuer) sign(ctx context.Context, name string, csr []byte) ([]byte, error) {
	request, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, err
	}
	// After a failure, certmagic first tries the staging server of Let's Encrypt, which has higher rate limits.
	ctx = context.WithValue(ctx, certmagic.AttemptsCtxKey, new(a.failures[name]%productionEvery))
	issued, err := a.Issue(ctx, request)
	if err != nil {
		a.failures[name]++
		if problem, ok := errors.AsType[acme.Problem](err); ok {
			err = refusal{problem.Type, problem.Detail}
		}
		return nil, err
	}
	delete(a.failures, name)
	return issued.Certificate, nil
}

// A refusal is an error response of the ACME server (RFC 8555, section 6.7).
type refusal struct{ kind, detail string }

func (r refusal) Error() string { return "the ACME server reports: " + r.detail }

func (a *acmeIssuer) remedy(name string, err error) string {
	switch r, _ := errors.AsType[refusal](err); r.kind {
	case "":
		return "Check that this machine can reach and trusts the ACME server " + a.CA + ": allow outbound HTTPS, " +
			"set HTTPS_PROXY, or correct acme.directory. Also check its clock and disk."
	case acme.ProblemTypeRateLimited:
		return "Wait until the rate limit ends, or set web_cert and web_key."
	case acme.ProblemTypeCAA:
		return "Allow this certificate authority in the CAA records of " + name + ", or set web_cert and web_key."
	case acme.ProblemTypeRejectedIdentifier, acme.ProblemTypeExternalAccountRequired:
		return "Set url to a public name that you own or to one that ends in .internal, or change acme.directory."
	}
	return "Point the public DNS records (A and AAAA) of " + name + " at this machine, and open port 443 or 80 to the " +
		"internet. On a private network, set url to a name that ends in .internal."
}
