package auth

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
)

// handshake runs a TLS handshake over a pipe. In TLS 1.3 the client finishes before the server has
// verified its certificate, so the server sends one byte on success and clientErr includes reading it.
func handshake(server, client *tls.Config) (state tls.ConnectionState, serverErr, clientErr error) {
	state, _, serverErr, clientErr = handshakeBoth(server, client)
	return state, serverErr, clientErr
}

func handshakeBoth(server, client *tls.Config) (serverState, clientState tls.ConnectionState, serverErr, clientErr error) {
	a, b := net.Pipe()
	// A pipe is unbuffered, so two ends that both send an alert would deadlock.
	deadline := time.Now().Add(10 * time.Second)
	if err := errors.Join(a.SetDeadline(deadline), b.SetDeadline(deadline)); err != nil {
		return serverState, clientState, err, err
	}
	s, c := tls.Server(a, server), tls.Client(b, client)
	var wg sync.WaitGroup
	wg.Go(func() {
		defer a.Close()
		if serverErr = s.Handshake(); serverErr == nil {
			_, serverErr = s.Write([]byte{1})
		}
	})
	if clientErr = c.Handshake(); clientErr == nil {
		_, clientErr = c.Read(make([]byte, 1))
	}
	b.Close()
	wg.Wait()
	return s.ConnectionState(), c.ConnectionState(), serverErr, clientErr
}

func TestTLS_MutualAuthentication(t *testing.T) {
	ca := mustCA(t, cluster)
	master, replica := mustNodeCert(t, ca, RoleMaster, 1), mustNodeCert(t, ca, RoleReplica, 7)
	for _, server := range []*tls.Config{
		ServerTLS(master, ca.Cert, fixedClock(epoch), ALPNRaft, ALPNSync),
		JoinServerTLS(master, ca.Cert, fixedClock(epoch), ALPNJoin, ALPNSync),
	} {
		got, clientState, serverErr, clientErr := handshakeBoth(server, ClientTLS(replica, ca.Cert, fixedClock(epoch), ExpectMaster, ALPNSync))
		if err := errors.Join(serverErr, clientErr); err != nil {
			t.Fatal(err)
		}
		if got.Version != tls.VersionTLS13 || got.NegotiatedProtocol != ALPNSync {
			t.Errorf("version %#x, protocol %q", got.Version, got.NegotiatedProtocol)
		}
		if id, err := PeerIdentity(got); err != nil || id != replica.Identity {
			t.Errorf("the server's peer is %s (%v), want %s", id, err, replica.Identity)
		}
		if id, err := PeerIdentity(clientState); err != nil || id != master.Identity {
			t.Errorf("the client's peer is %s (%v), want %s", id, err, master.Identity)
		}
	}
}

// Each case is a client that the server must reject. For a bad chain, the server's error comes from
// crypto/tls.
func TestServerTLS_Refuses(t *testing.T) {
	ca, sameNameCA, globex := mustCA(t, cluster), mustCA(t, cluster), mustCA(t, "globex")
	master, replica := mustNodeCert(t, ca, RoleMaster, 1), mustNodeCert(t, ca, RoleReplica, 7)
	strict := ServerTLS(master, ca.Cert, fixedClock(epoch), ALPNSync, ALPNRaft)
	join := JoinServerTLS(master, ca.Cert, fixedClock(epoch), ALPNSync, ALPNRaft, ALPNJoin)
	afterExpiry := fixedClock(epoch.Add(NodeCertTTL + time.Minute))
	wrongClusterCA := &CA{Cluster: "globex", Cert: ca.Cert, key: ca.key, rand: ca.rand}

	// clientAs configures a malicious client, which sends any certificate and verifies nothing.
	clientAs := func(n *NodeCert, ca *CA, alpn ...string) *tls.Config {
		cert := n.tlsCertificate(ca.Cert)
		return &tls.Config{
			InsecureSkipVerify: true, NextProtos: alpn, Time: fixedClock(epoch),
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
		}
	}
	anonymous := func(alpn ...string) *tls.Config {
		return &tls.Config{InsecureSkipVerify: true, NextProtos: alpn, Time: fixedClock(epoch)}
	}
	tls12 := clientAs(replica, ca, ALPNSync)
	tls12.MinVersion, tls12.MaxVersion = tls.VersionTLS12, tls.VersionTLS12

	for _, c := range []struct {
		name, want string // want is a code or a part of crypto/tls's text
		server     *tls.Config
		client     *tls.Config
	}{
		{"NoCertificate", "client didn't provide a certificate", strict, anonymous(ALPNSync)},
		{"NoCertificateForSync", CodeProtocol, join, anonymous(ALPNSync)},
		{"NoCertificateForRaft", CodeProtocol, join, anonymous(ALPNRaft)},
		{"NoCertificateNoProtocol", CodeProtocol, join, anonymous()},
		{"ForeignCA", "unknown authority", strict, clientAs(mustNodeCert(t, globex, RoleMaster, 1), globex, ALPNSync)},
		{"ForeignCAForJoin", "unknown authority", join, clientAs(mustNodeCert(t, globex, RoleMaster, 1), globex, ALPNJoin)},
		{"ForeignCASameName", "unknown authority", strict, clientAs(mustNodeCert(t, sameNameCA, RoleMaster, 1), sameNameCA, ALPNSync)},
		{"OtherClusterSameCA", CodeWrongCluster, strict, clientAs(mustNodeCert(t, wrongClusterCA, RoleMaster, 1), ca, ALPNSync)},
		{"TheCAItself", CodeCertInvalid, strict, clientAs(&NodeCert{Cert: ca.Cert, Key: ca.key}, ca, ALPNSync)},
		{"Expired", "expired", ServerTLS(master, ca.Cert, afterExpiry, ALPNSync), clientAs(replica, ca, ALPNSync)},
		{"NotYetValid", "not yet valid", ServerTLS(master, ca.Cert, fixedClock(epoch.Add(-time.Hour)), ALPNSync), clientAs(replica, ca, ALPNSync)},
		{"ReplicaForRaft", CodeWrongRole, strict, clientAs(replica, ca, ALPNRaft)},
		{"ReplicaForRaftOnJoin", CodeWrongRole, join, clientAs(replica, ca, ALPNRaft)},
		{"NoProtocol", CodeProtocol, strict, clientAs(replica, ca)},
		{"UnknownProtocol", "unsupported application protocols", strict, clientAs(replica, ca, "h2")},
		{"JoinOnStrict", "unsupported application protocols", strict, clientAs(replica, ca, ALPNJoin)},
		{"TLS12", "unsupported versions", strict, tls12},
		{"WrongUse", "incompatible key usage", strict, clientAs(serverOnlyCert(t, ca), ca, ALPNSync)},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, serverErr, clientErr := handshake(c.server, c.client)
			if clientErr == nil {
				t.Error("the client was accepted")
			}
			if serverErr == nil || (CodeOf(serverErr) != c.want && !strings.Contains(serverErr.Error(), c.want)) {
				t.Errorf("server: got %v, want %s", serverErr, c.want)
			}
		})
	}
}

// serverOnlyCert returns a node certificate that is valid only for server authentication.
func serverOnlyCert(tb testing.TB, ca *CA) *NodeCert {
	tb.Helper()
	key, err := NewKey()
	if err != nil {
		tb.Fatal(err)
	}
	id := Identity{Cluster: ca.Cluster, Role: RoleMaster, Site: "porto", Node: 3}
	der, err := ca.issue(&x509.Certificate{
		Subject:      pkix.Name{CommonName: "tradepost node 3"},
		SerialNumber: big.NewInt(3),
		NotBefore:    epoch,
		NotAfter:     epoch.Add(time.Hour),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		URIs:         []*url.URL{id.url()},
	}, ca.Cert, &key.PublicKey)
	if err != nil {
		tb.Fatal(err)
	}
	n, err := NewNodeCert(der, key)
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

// permissiveServer returns a server that accepts any client and presents n's certificate, valid or not.
func permissiveServer(n *NodeCert, ca *CA, alpn ...string) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{*n.tlsCertificate(ca.Cert)},
		ClientAuth:   tls.RequestClientCert,
		NextProtos:   alpn,
	}
}

// Each case is a server that a node with a certificate must accept or reject.
func TestClientTLS_Refuses(t *testing.T) {
	ca, sameNameCA, globex := mustCA(t, cluster), mustCA(t, cluster), mustCA(t, "globex")
	master, replica := mustNodeCert(t, ca, RoleMaster, 1), mustNodeCert(t, ca, RoleReplica, 7)
	wrongClusterCA := &CA{Cluster: "globex", Cert: ca.Cert, key: ca.key, rand: ca.rand}
	client := ClientTLS(replica, ca.Cert, fixedClock(epoch), nil, ALPNSync)
	wantMaster := ClientTLS(replica, ca.Cert, fixedClock(epoch), ExpectMaster, ALPNSync)
	afterExpiry := ClientTLS(replica, ca.Cert, fixedClock(epoch.Add(NodeCertTTL+time.Minute)), nil, ALPNSync)
	raft := ClientTLS(master, ca.Cert, fixedClock(epoch), nil, ALPNRaft)
	tls12 := permissiveServer(master, ca, ALPNSync)
	tls12.MaxVersion = tls.VersionTLS12
	leafOnly := permissiveServer(master, ca, ALPNSync)
	leafOnly.Certificates[0].Certificate = leafOnly.Certificates[0].Certificate[:1]
	clientOnly := mustNodeCert(t, ca, RoleMaster, 4)
	clientOnly.Cert = reissue(t, ca, clientOnly, x509.ExtKeyUsageClientAuth)

	for _, c := range []struct {
		name, want     string
		server, client *tls.Config
	}{
		{"OK", "", permissiveServer(master, ca, ALPNSync), wantMaster},
		{"OKWithoutCAInChain", "", leafOnly, wantMaster},
		{"OKAnyNode", "", permissiveServer(replica, ca, ALPNSync), client},
		{"ReplicaAsMaster", CodeWrongRole, permissiveServer(replica, ca, ALPNSync), wantMaster},
		{"ReplicaForRaft", CodeWrongRole, permissiveServer(replica, ca, ALPNRaft), raft},
		{"ForeignCA", CodeCertWrongCA, permissiveServer(mustNodeCert(t, globex, RoleMaster, 1), globex, ALPNSync), client},
		{"ForeignCASameName", CodeCertWrongCA, permissiveServer(mustNodeCert(t, sameNameCA, RoleMaster, 1), sameNameCA, ALPNSync), client},
		{"OtherClusterSameCA", CodeWrongCluster, permissiveServer(mustNodeCert(t, wrongClusterCA, RoleMaster, 1), ca, ALPNSync), client},
		{"TheCAItself", CodeCertInvalid, permissiveServer(&NodeCert{Cert: ca.Cert, Key: ca.key}, ca, ALPNSync), client},
		{"WrongUse", CodeCertInvalid, permissiveServer(clientOnly, ca, ALPNSync), client},
		{"Expired", CodeCertExpired, permissiveServer(master, ca, ALPNSync), afterExpiry},
		{"NoProtocol", CodeProtocol, permissiveServer(master, ca), client},
		{"TLS12", "protocol version not supported", tls12, client},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, serverErr, clientErr := handshake(c.server, c.client)
			if c.want == "" {
				if err := errors.Join(serverErr, clientErr); err != nil {
					t.Fatal(err)
				}
				return
			}
			if serverErr == nil {
				t.Error("the client accepted the server")
			}
			if clientErr == nil || (CodeOf(clientErr) != c.want && !strings.Contains(clientErr.Error()+serverErr.Error(), c.want)) {
				t.Errorf("client: got %v (server: %v), want %s", clientErr, serverErr, c.want)
			}
		})
	}
}

// reissue signs n's certificate again, restricted to the given extended key usage.
func reissue(tb testing.TB, ca *CA, n *NodeCert, use x509.ExtKeyUsage) *x509.Certificate {
	tb.Helper()
	template := *n.Cert
	template.ExtKeyUsage = []x509.ExtKeyUsage{use}
	der, err := ca.issue(&template, ca.Cert, &n.Key.PublicKey)
	if err != nil {
		tb.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		tb.Fatal(err)
	}
	return cert
}

func TestPinnedTLS_Joins(t *testing.T) {
	ca := mustCA(t, cluster)
	master := mustNodeCert(t, ca, RoleMaster, 1)
	pin := Pin(ca.Cert)
	got, clientState, serverErr, clientErr := handshakeBoth(
		JoinServerTLS(master, ca.Cert, fixedClock(epoch), ALPNSync, ALPNJoin), PinnedTLS(pin, fixedClock(epoch), ALPNJoin))
	if err := errors.Join(serverErr, clientErr); err != nil {
		t.Fatal(err)
	}
	_, err := PeerIdentity(got)
	wantCode(t, err, CodeCertMissing)
	cert, err := PinnedCA(clientState, pin)
	if err != nil || !cert.Equal(ca.Cert) {
		t.Errorf("PinnedCA = %v, %v; want the cluster's", cert, err)
	}
}

func TestPinnedTLS_Refuses(t *testing.T) {
	ca, sameNameCA := mustCA(t, cluster), mustCA(t, cluster)
	master, replica := mustNodeCert(t, ca, RoleMaster, 1), mustNodeCert(t, ca, RoleReplica, 7)
	pin := Pin(ca.Cert)

	leafOnly := permissiveServer(master, ca, ALPNJoin)
	leafOnly.Certificates[0].Certificate = leafOnly.Certificates[0].Certificate[:1]
	// A genuine CA certificate proves nothing if that CA did not sign the leaf.
	genuineCAWrongLeaf := permissiveServer(mustNodeCert(t, sameNameCA, RoleMaster, 1), ca, ALPNJoin)
	// The pinned public key, in a certificate signed by another key.
	forged := *ca.Cert
	forged.NotAfter = epoch.Add(NodeCertTTL)
	forger := mustCA(t, cluster)
	forgedDER, err := x509.CreateCertificate(rand.Reader, &forged, forger.Cert, &ca.key.PublicKey, forger.key)
	if err != nil {
		t.Fatal(err)
	}
	withForged := permissiveServer(master, ca, ALPNJoin)
	withForged.Certificates[0].Certificate = [][]byte{master.Cert.Raw, forgedDER}

	for _, c := range []struct {
		name, want string
		server     *tls.Config
		now        time.Time
	}{
		{"OtherCA", CodePinMismatch, permissiveServer(mustNodeCert(t, sameNameCA, RoleMaster, 1), sameNameCA, ALPNJoin), epoch},
		{"NoCA", CodePinMismatch, leafOnly, epoch},
		{"BorrowedCA", CodeCertWrongCA, genuineCAWrongLeaf, epoch},
		{"ForgedCA", CodeCAInvalid, withForged, epoch},
		{"Replica", CodeWrongRole, permissiveServer(replica, ca, ALPNJoin), epoch},
		{"Expired", CodeCertExpired, permissiveServer(master, ca, ALPNJoin), epoch.Add(NodeCertTTL + time.Minute)},
		{"ClockBehind", CodeCertNotYetValid, permissiveServer(master, ca, ALPNJoin), epoch.Add(-time.Hour)},
		{"NoProtocol", CodeProtocol, permissiveServer(master, ca), epoch},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, serverErr, clientErr := handshake(c.server, PinnedTLS(pin, fixedClock(c.now), ALPNJoin))
			wantCode(t, clientErr, c.want)
			if serverErr == nil {
				t.Error("the client accepted the server")
			}
		})
	}
}

// One configuration serves many connections, and each needs a full handshake because session tickets are
// disabled.
func TestTLS_NoResumption(t *testing.T) {
	ca := mustCA(t, cluster)
	clock := epoch
	now := func() time.Time { return clock }
	server := ServerTLS(mustNodeCert(t, ca, RoleMaster, 1), ca.Cert, now, ALPNSync)
	client := ClientTLS(mustNodeCert(t, ca, RoleReplica, 7), ca.Cert, fixedClock(epoch), ExpectMaster, ALPNSync)
	client.ClientSessionCache = tls.NewLRUClientSessionCache(4)
	for range 2 {
		state, serverErr, clientErr := handshake(server, client)
		if err := errors.Join(serverErr, clientErr); err != nil || state.DidResume {
			t.Fatalf("resumed %v, %v", state.DidResume, err)
		}
	}
	clock = epoch.Add(NodeCertTTL + time.Minute)
	if _, serverErr, _ := handshake(server, client); serverErr == nil {
		t.Error("a certificate that expired meanwhile was accepted")
	}
}

type countingConn struct {
	net.Conn
	written int
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.written += len(b)
	return c.Conn.Write(b)
}

// A link that resets pays for a handshake each time.
func TestTLS_HandshakeSize(t *testing.T) {
	ca, now := mustCA(t, "acme"), fixedClock(epoch)
	a, b := net.Pipe()
	defer a.Close()
	down, up := &countingConn{Conn: a}, &countingConn{Conn: b}
	server := tls.Server(down, JoinServerTLS(mustNodeCert(t, ca, RoleMaster, 1), ca.Cert, now, ALPNSync, ALPNJoin))
	client := tls.Client(up, ClientTLS(mustNodeCert(t, ca, RoleReplica, 7), ca.Cert, now, nil, ALPNSync))
	served := make(chan error, 1)
	go func() { served <- server.Handshake() }()
	if err := errors.Join(client.Handshake(), <-served); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d bytes from the client, %d from the server", up.written, down.written)
	if total := up.written + down.written; total > 4500 {
		t.Errorf("the handshake has %d bytes, want at most 4500", total)
	}
	if got := client.ConnectionState().CurveID; got != tls.X25519MLKEM768 {
		t.Errorf("the key exchange is %v, which is not post-quantum", got)
	}
}
