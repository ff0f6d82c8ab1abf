package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"slices"
	"time"
)

// Protocols between nodes, negotiated by ALPN so that one port serves them all.
const (
	ALPNSync = "tradepost-sync/1" // a replica's sync session
	ALPNRaft = "tradepost-raft/1" // among masters only
	ALPNJoin = "tradepost-join/1" // a new node requests a certificate
	ALPNLink = "tradepost-link/1" // a relay forwards requests from its downstream nodes
	ALPNKeys = "tradepost-keys/1" // a node requests field encryption keys

	ALPNFleet = "tradepost-fleet/1" // nodes exchange health reports
	ALPNProbe = "tradepost-probe/1" // nodes measure the links between them and forward the results
	ALPNBlob  = "tradepost-blob/1"  // nodes exchange the content of files
	ALPNAudit = "tradepost-audit/1" // a node sends audit entries to the masters
	ALPNOffer = "tradepost-offer/1" // a replica offers the records that a restore of the masters lost

	ALPNCall   = "tradepost-call/1"   // a replica forwards a user's request that only a master can serve
	ALPNRevoke = "tradepost-revoke/1" // a replica returns signed revocations to restored masters
	ALPNAccess = "tradepost-access/1" // a replica in a long catch-up requests the lease and revocations

	ALPNRenew       = "tradepost-renew/1"        // a replica asks a master for a new certificate
	ALPNRenewTunnel = "tradepost-renew-tunnel/1" // carries a connection of this group through relays
	ALPNTime        = "tradepost-time/1"         // a replica asks a master for the time
	ALPNDiskKeys    = "tradepost-disk-keys/1"    // a replica asks a master for the seeds of its disk and unlock keys
	ALPNWebCert     = "tradepost-web-cert/1"     // a replica asks a master for its HTTPS certificate
)

// ServerTLS returns the TLS configuration of a listener for nodes of n's cluster. Both sides must present
// a certificate that is signed by ca and valid according to now. The peer must negotiate one of protos,
// and only masters may use [ALPNRaft]. After the handshake, [PeerIdentity] identifies the caller; any
// further authorization is up to the listener. The exception is a renewal, which uses [RenewalTLS].
func ServerTLS(n *NodeCert, ca *x509.Certificate, now func() time.Time, protos ...string) *tls.Config {
	return serverTLS(n, ca, now, tls.RequireAndVerifyClientCert, protos)
}

// JoinServerTLS is like ServerTLS, but also admits clients without a certificate, for [ALPNJoin] only. A
// certificate that is presented must still be valid.
func JoinServerTLS(n *NodeCert, ca *x509.Certificate, now func() time.Time, protos ...string) *tls.Config {
	return serverTLS(n, ca, now, tls.VerifyClientCertIfGiven, protos)
}

func serverTLS(n *NodeCert, ca *x509.Certificate, now func() time.Time, clientAuth tls.ClientAuthType, protos []string) *tls.Config {
	renewals := slices.DeleteFunc(slices.Clone(protos), func(p string) bool { return !IsRenewal(p) })
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if slices.ContainsFunc(hello.SupportedProtos, IsRenewal) {
				return RenewalTLS(n, ca, renewals...), nil
			}
			return nil, nil
		},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if slices.Contains(hello.SupportedProtos, ALPNJoin) {
				return n.tlsCertificate(ca), nil // a joining node knows only the CA's pin
			}
			return n.tlsCertificate(), nil
		},
		ClientAuth: clientAuth,
		ClientCAs:  trustPool(ca),
		NextProtos: protos,
		Time:       now,
		// Disable session resumption. It would admit a peer based on an old handshake, and most of a handshake is
		// the key exchange, which it repeats.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return admitAnonymous(state)
			}
			_, err := admitNode(state, ca)
			return err
		},
	}
}

// ClientTLS returns the TLS configuration for connecting to a node of n's cluster whose identity satisfies
// expect. A nil expect accepts any node of the cluster. The server must negotiate alpn.
func ClientTLS(n *NodeCert, ca *x509.Certificate, now func() time.Time, expect func(Identity) error, alpn string) *tls.Config {
	config := baseClientTLS(Pin(ca), now, alpn, func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		// A certificate that starts in the future shows that the clock is behind. The node must connect to learn the time.
		at := slices.MaxFunc([]time.Time{now(), leaf.NotBefore}, time.Time.Compare)
		if err := verifyChain("the server's certificate", leaf, ca, at, x509.ExtKeyUsageServerAuth); err != nil {
			return err
		}
		id, err := admitNode(state, ca)
		if err != nil || expect == nil {
			return err
		}
		return expect(id)
	})
	// Config.Certificates is not used: crypto/tls would then send no certificate to a server that expects
	// another CA, and that server would report a missing certificate instead of a wrong CA.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return n.tlsCertificate(), nil }
	return config
}

// PinnedTLS returns the TLS configuration that a node without a certificate uses to connect to a master.
// It trusts only a chain whose CA key has the SHA-256 pin (see [Pin]). [PinnedCA] returns that CA after
// the handshake.
func PinnedTLS(pin [sha256.Size]byte, now func() time.Time, alpn string) *tls.Config {
	return baseClientTLS(pin, now, alpn, func(state tls.ConnectionState) error {
		ca, err := PinnedCA(state, pin)
		if err != nil {
			return err
		}
		leaf := state.PeerCertificates[0]
		if err := verifyChain("the server's certificate", leaf, ca, now(), x509.ExtKeyUsageServerAuth); err != nil {
			return err
		}
		id, err := admitNode(state, ca)
		if err != nil {
			return err
		}
		return ExpectMaster(id) // only a master may receive the join secret
	})
}

// PinnedCA returns the cluster CA's certificate from the server's chain, if its key matches the SHA-256
// pin.
func PinnedCA(state tls.ConnectionState, pin [sha256.Size]byte) (*x509.Certificate, error) {
	if len(state.PeerCertificates) < 2 {
		return nil, newError(CodePinMismatch, "the server presented no cluster CA, so it is not a tradepost master: check the address in the join token")
	}
	ca := state.PeerCertificates[len(state.PeerCertificates)-1]
	got := Pin(ca)
	if subtle.ConstantTimeCompare(got[:], pin[:]) != 1 {
		return nil, newError(CodePinMismatch, "the server's CA does not match the join token: "+
			"check the address and that the connection is not intercepted, then get a new join token")
	}
	if err := checkCA(ca); err != nil {
		return nil, wrapError(CodeCAInvalid, err, "the server's CA certificate is not usable: get a new join token from a master")
	}
	return ca, nil
}

// ClusterServerName returns the TLS server name (SNI) that nodes send to the cluster whose CA has the pin. A host routes
// connections by it. It is never resolved, and proves nothing.
func ClusterServerName(pin [sha256.Size]byte) string {
	return hex.EncodeToString(pin[:16]) + ".tradepost.invalid"
}

// baseClientTLS returns the base client configuration. It disables the standard verification, which needs the
// server's name in advance: a client knows at most an address, any master is acceptable, and a node keeps its
// name when it moves. The verify callback replaces the standard verification and must check the whole chain.
// crypto/tls calls verify in every handshake, with at least one server certificate.
func baseClientTLS(pin [sha256.Size]byte, now func() time.Time, alpn string, verify func(tls.ConnectionState) error) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		ServerName:         ClusterServerName(pin),
		NextProtos:         []string{alpn},
		Time:               now,
		InsecureSkipVerify: true,
		VerifyConnection:   verify,
	}
}

// admitNode performs the checks that remain after chain verification: the peer's identity, its cluster,
// and whether it may use the protocol.
func admitNode(state tls.ConnectionState, ca *x509.Certificate) (Identity, error) {
	id, err := PeerIdentity(state)
	if err != nil {
		return Identity{}, err
	}
	if err := checkCluster(id, ca); err != nil {
		return Identity{}, err
	}
	// crypto/tls accepts a peer that offers no ALPN, which would bypass the per-protocol rules.
	if state.NegotiatedProtocol == "" {
		return Identity{}, newError(CodeProtocol, "%s negotiated no protocol: run the same tradepost release on both nodes", id)
	}
	if state.NegotiatedProtocol == ALPNRaft && id.Role != RoleMaster {
		return Identity{}, newError(CodeWrongRole, "%s may not use %s, which is for masters only: check its configuration", id, ALPNRaft)
	}
	return id, nil
}

func admitAnonymous(state tls.ConnectionState) error {
	if state.NegotiatedProtocol != ALPNJoin {
		return newError(CodeProtocol,
			"a client without a certificate requested protocol %q but may only use %s: join that node with a join token",
			state.NegotiatedProtocol, ALPNJoin)
	}
	return nil
}
