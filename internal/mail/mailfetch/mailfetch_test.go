package mailfetch

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/emersion/go-imap/v2/imapserver"
	"github.com/emersion/go-imap/v2/imapserver/imapmemserver"

	"github.com/tradepost-crm/tradepost/internal/mail"
)

func TestDial_NeedsTrustedTLSAndAnAllowedAddress(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	serve := func(config *tls.Config) string {
		accounts := imapmemserver.New()
		accounts.AddUser(imapmemserver.NewUser("ana", "s3cret"))
		server := imapserver.New(&imapserver.Options{TLSConfig: config, InsecureAuth: true, Logger: log.New(io.Discard, "", 0),
			NewSession: func(*imapserver.Conn) (imapserver.Session, *imapserver.GreetingData, error) {
				return accounts.NewSession(), nil, nil
			}})
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(ln) })
		t.Cleanup(func() { server.Close(); serving.Wait() })
		return ln.Addr().String()
	}
	secure, loopback := serve(&tls.Config{Certificates: web.TLS.Certificates}), []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	for want, server := range map[string]Server{
		"<nil>":            {Address: secure, AllowedNetworks: loopback, RootCAs: roots},
		"certificate":      {Address: secure, AllowedNetworks: loopback},
		"cannot reach":     {Address: secure, RootCAs: roots},
		"cannot start TLS": {Address: serve(nil), AllowedNetworks: loopback, RootCAs: roots},
	} {
		s, err := Dial(t.Context(), server, mail.Login{User: "ana", Password: "s3cret"})
		if err == nil {
			s.Close()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
