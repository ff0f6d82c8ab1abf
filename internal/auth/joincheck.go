package auth

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"time"
)

// checkALPN differs by port, so that a check fails if two ports are swapped.
func checkALPN(port string) string { return "tradepost-check-" + port + "/1" }

// JoinerServerTLS returns the configuration with which a joining master proves that it listens on the named port.
// Its certificate is self-signed, and only carries the key of its certificate request.
func JoinerServerTLS(key *ecdsa.PrivateKey, port string) (*tls.Config, error) {
	template := new(x509.Certificate)
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		NextProtos:             []string{checkALPN(port)},
		SessionTicketsDisabled: true,
	}, err
}

// JoinerClientTLS returns the configuration that accepts only [JoinerServerTLS] with the key of the certificate request.
func JoinerClientTLS(ca *x509.Certificate, csrDER []byte, port string) *tls.Config {
	return baseClientTLS(Pin(ca), nil, checkALPN(port), func(state tls.ConnectionState) error {
		key, err := VerifiedCSRKey(csrDER)
		if err == nil && !key.Equal(state.PeerCertificates[0].PublicKey) {
			return newError(CodeIdentityInvalid, "the server is not the joining node: check its address")
		}
		return err
	})
}

// MasterPortTLS returns the configuration with which a node without a certificate recognizes the port at which the
// given master serves alpn. It is good only for the handshake: a Raft port then rejects the client.
func MasterPortTLS(pin [sha256.Size]byte, now func() time.Time, node uint32, alpn string) *tls.Config {
	config := PinnedTLS(pin, now, ALPNJoin) // offering it makes the master send the CA certificate
	config.NextProtos = append(config.NextProtos, ALPNRaft)
	verifyMaster := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verifyMaster(state); err != nil {
			return err
		}
		id, err := PeerIdentity(state)
		if err == nil && (id.Node != node || state.NegotiatedProtocol != alpn) {
			return newError(CodeProtocol, "this is not the port of master %d for %s: check its address", node, alpn)
		}
		return err
	}
	return config
}
