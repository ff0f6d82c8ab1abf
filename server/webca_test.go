package server_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

func getAnonymously(t *testing.T, n *servertest.Node, path string) []byte {
	t.Helper()
	resp, err := (&client.Client{BaseURL: n.Client.BaseURL, HTTP: n.Client.HTTP}).Stream(t.Context(), path)
	must(t, err)
	body, err := io.ReadAll(resp.Body)
	must(t, errors.Join(err, resp.Body.Close()))
	return body
}

func webRoots(t *testing.T, n *servertest.Node) *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(getAnonymously(t, n, webca.FilePath))
	return roots
}

// browse verifies a node as a browser with the roots would.
func browse(n *servertest.Node, roots *x509.CertPool) (*x509.Certificate, error) {
	return servertest.Handshake(n.HTTPAddr(), &tls.Config{RootCAs: roots, ServerName: webca.Host(n.Settings.URL), Time: n.Env.Now})
}

// awaitWebCert waits until a browser accepts a certificate other than old, which may be nil.
func awaitWebCert(t *testing.T, n *servertest.Node, roots *x509.CertPool, old *x509.Certificate) (cert *x509.Certificate) {
	t.Helper()
	servertest.Eventually(t, func() (err error) {
		if cert, err = browse(n, roots); err == nil && cert.Equal(old) {
			return errors.New("the certificate was not renewed")
		}
		return err
	})
	return cert
}

func webCertProblem(t *testing.T, n *servertest.Node) string {
	t.Helper()
	var status api.Status
	must(t, n.Client.Diagnostics().Status(t.Context(), &status))
	for _, p := range status.Problems {
		if p.Code == webcert.CodeFailed {
			return p.Message + ". " + p.Remedy
		}
	}
	return ""
}

func awaitWebCertProblem(t *testing.T, n *servertest.Node, want string) {
	t.Helper()
	servertest.Eventually(t, func() error {
		if got := webCertProblem(t, n); !strings.Contains(got, want) {
			return fmt.Errorf("got the problem %q, want %q", got, want)
		}
		return nil
	})
}

// joinWithHTTPS joins a branch at a new site, and returns a function that starts it.
func joinWithHTTPS(t *testing.T, hq *servertest.Node, site string, option servertest.Option) (start func() *servertest.Node) {
	t.Helper()
	s, env := servertest.Settings(t), servertest.Env()
	env.Now = hq.Env.Now
	option(&s, &env)
	token, err := hq.Client.Nodes().Add(t.Context(), api.NewNode{Site: site, City: "Lisbon", URL: s.URL})
	must(t, err)
	_, err = server.Join(t.Context(), s, token.Token, env)
	must(t, err)
	return func() *servertest.Node { return servertest.Start(t, s, servertest.WithEnv(env)) }
}

func TestWebCA_BranchServesHTTPSAtItsFirstStartOffline(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"lisbon.crm.internal", "192.168.7.2", "fd00::2", "lisbon", "lisbon.example.com"} {
		t.Run(host, func(t *testing.T) {
			hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com"))
			start := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS(host))
			roots := webRoots(t, hq)
			hq.Stop()
			branch := start()
			_, err := browse(branch, roots)
			must(t, err)
			fingerprint := fmt.Appendf(nil, "% X", sha256.Sum256(webcert.SavedCA(branch.Settings.Dir).Raw))
			if !webRoots(t, branch).Equal(roots) || !bytes.Contains(getAnonymously(t, branch, webca.PagePath), fingerprint) {
				t.Error("the branch does not show the masters' CA")
			}
		})
	}
}

func TestWebCA_IsTheSameAfterARestoreAndAtANewMaster(t *testing.T) {
	t.Parallel()
	hq := servertest.InitMaster(t, servertest.WithHTTPS("hq1.crm.internal"))
	roots, backup := webRoots(t, hq), hq.SaveSnapshot(t)
	hq.Stop()
	must(t, os.RemoveAll(hq.Settings.Path("web")))
	_, err := recovery.Restore(t.Context(), hq.Settings, backup, hq.Env)
	must(t, err)
	hq.Restart(t)
	for _, n := range []*servertest.Node{hq, hq.Join(t, "hq", auth.RoleMaster, servertest.WithHTTPS("hq2.crm.internal"))} {
		servertest.Eventually(t, n.App().Ready)
		if _, err := browse(n, roots); err != nil || !webRoots(t, n).Equal(roots) {
			t.Errorf("%s has another CA: %v", n.Settings.URL, err)
		}
	}
}

func TestWebCA_BranchRenewsAndReplacesDamagedFiles(t *testing.T) {
	t.Parallel()
	clock := servertest.NewClock(time.Now())
	hq := servertest.NewMaster(t, servertest.WithClock(clock))
	branch, roots := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("lisbon.internal"))(), webRoots(t, hq)
	branch.Sync(t, hq)
	cert := awaitWebCert(t, branch, roots, nil)
	branch.Stop()
	for _, name := range []string{"cluster/lisbon.internal.pem", "ca.crt", "local.pem"} {
		must(t, os.Truncate(branch.Settings.Path("web", name), 100))
	}
	branch.Restart(t)
	cert = awaitWebCert(t, branch, roots, cert)
	clock.Advance(31 * 24 * time.Hour)
	awaitWebCert(t, branch, webRoots(t, branch), cert)
}

func TestWebCA_StolenBranchGetsOnlyItsApprovedName(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq.internal"))
	_, err := hq.Client.Sites().Add(t.Context(), api.NewSite{Name: "porto"}, 0)
	must(t, err)
	asRelay := func(s *config.Settings, _ *config.Env) { s.Relay = true }
	relay := hq.Join(t, "porto", auth.RoleReplica, servertest.WithHTTPS("porto.internal"), asRelay)
	relay.Sync(t, hq)
	branch := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("lisbon.internal"))()
	branch.Sync(t, hq)
	branch.Restart(t, servertest.WithHTTPS("payroll.internal"))
	awaitWebCertProblem(t, branch, "node approve")
	_, err = servertest.Handshake(branch.HTTPAddr(), &tls.Config{RootCAs: webRoots(t, hq), ServerName: "lisbon.internal"})
	must(t, err) // links still use the approved name
	branch.Stop()

	thief := nodecert.Renewer{CA: hq.Master().CA().Cert, Env: branch.Env}
	thief.Cert, err = auth.LoadNodeCert(branch.Settings.Dir, thief.CA)
	must(t, err)
	csr, err := x509.CreateCertificateRequest(branch.Env.Rand, &x509.CertificateRequest{DNSNames: []string{"hq.internal"}}, thief.Cert.Key)
	must(t, err)
	for _, upstream := range []*servertest.Node{hq, relay} {
		thief.Upstreams = func() (string, []string) { return upstream.Settings.Listen.Sync, nil }
		for _, host := range []string{"hq.internal", "porto.internal", "payroll.internal", "*.internal", "a.lisbon.internal", "10.0.0.1"} {
			_, err := thief.FetchWebCerts(t.Context(), nodecert.WebRequest{Host: host, CSR: csr})
			servertest.WantCode(t, err, crm.CodeForbidden)
		}
		own, err := thief.FetchWebCerts(t.Context(), nodecert.WebRequest{Host: "lisbon.internal", CSR: csr})
		must(t, err)
		block, _ := pem.Decode(own.Cert)
		if cert, err := x509.ParseCertificate(block.Bytes); err != nil || cert.IsCA || fmt.Sprint(cert.DNSNames) != "[lisbon.internal]" {
			t.Errorf("got %+v, %v; want a certificate only for the approved name", cert, err)
		}
	}
	_, err = hq.Client.Nodes().Remove(t.Context(), branch.Identity().Node, api.NodeRemoval{Force: true})
	must(t, err)
	_, err = thief.FetchWebCerts(t.Context(), nodecert.WebRequest{Host: "lisbon.internal", CSR: csr})
	servertest.WantCode(t, err, crm.CodeForbidden)
}

func TestWebCA_ApprovedAddressWorksUntilTheNewURLIsApproved(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	branch, roots := joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("127.0.0.1"))(), webRoots(t, hq)
	branch.Restart(t, servertest.WithHTTPS("lisbon.internal"))
	_, err := servertest.Handshake(branch.HTTPAddr(), &tls.Config{RootCAs: roots})
	must(t, err)
	servertest.Eventually(t, func() error {
		return hq.Client.Nodes().Approve(t.Context(), branch.Identity().Node, api.NodeApproval{URL: branch.Settings.URL})
	})
	awaitWebCert(t, branch, roots, nil)
}

func TestWebCA_InvitationLinksToTheTrustPage(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com"))
	joinWithHTTPS(t, hq, "lisbon", servertest.WithHTTPS("lisbon.internal"))
	for site, want := range map[string]string{"hq": "", "lisbon": hq.Settings.URL + "/web-ca"} {
		user := hq.Create(t, "user", api.Fields{"name": site, "email": site + "@example.com", "roles": []string{"sales"}, "site": site})
		if got, err := hq.Client.Users().Invite(t.Context(), user, false, false); err != nil || got.TrustURL != want {
			t.Errorf("%s: got %+v, %v; want %q", site, got, err, want)
		}
	}
}

func TestWebCA_NameThatIsNotInTheTokenNeedsApproval(t *testing.T) {
	t.Parallel()
	for host, needsApproval := range map[string]bool{
		"sso.example.com": true, "wiki.corp": true, "payroll": true, "192.168.7.2": false, "100.64.0.2": false, "localhost": false,
	} {
		t.Run(host, func(t *testing.T) {
			hq := servertest.NewMaster(t, servertest.WithHTTPS("hq1.example.com"))
			s, env, before := servertest.Settings(t), servertest.Env(), webRoots(t, hq)
			servertest.WithHTTPS(host)(&s, &env)
			id, err := server.Join(t.Context(), s, addNode(t, hq, api.NewNode{Site: "lisbon", City: "Lisbon"}).Token, env)
			must(t, err)
			branch := servertest.Start(t, s, servertest.WithEnv(env))
			branch.Sync(t, hq)
			if needsApproval {
				if _, err := browse(branch, before); err == nil || !webRoots(t, hq).Equal(before) {
					t.Fatal("the CA accepted the name without an approval")
				}
				must(t, hq.Client.Nodes().Approve(t.Context(), id.Node, api.NodeApproval{URL: s.URL}))
			}
			awaitWebCert(t, branch, webRoots(t, hq), nil)
		})
	}
}
