package auth

import (
	"crypto/tls"
	"crypto/x509"
	"time"
)

// CurrentCert returns the certificate that n presents: the one from the last Renew, or Cert.
func (n *NodeCert) CurrentCert() *x509.Certificate {
	if c := n.renewed.Load(); c != nil {
		return c
	}
	return n.Cert
}

// ExpiresAt returns when n's certificate expires.
func (n *NodeCert) ExpiresAt() time.Time { return n.CurrentCert().NotAfter }

// ValidAt reports whether the time is within the validity period of n's certificate.
func (n *NodeCert) ValidAt(at time.Time) bool {
	c := n.CurrentCert()
	return !at.Before(c.NotBefore) && !at.After(c.NotAfter)
}

// RenewalDue reports whether less than a third of [NodeCertTTL] remains, or the certificate appears to have been issued
// under a clock that was ahead.
func (n *NodeCert) RenewalDue(now time.Time) bool {
	remaining := n.ExpiresAt().Sub(now)
	return !n.ValidAt(now) || remaining < NodeCertTTL/3 || remaining > NodeCertTTL+renewalBackdating
}

// renewalBackdating keeps a renewal from disconnecting peers whose clocks are behind.
const renewalBackdating = 30 * 24 * time.Hour

// Reissue returns a DER certificate with the identity and key of old, valid from 30 days before earliest until
// [NodeCertTTL] after latest. The two differ if the current time is uncertain. old may have expired, so the caller must
// authorize the renewal. Reissue returns an [*Error] unless ca issued old.
func (ca *CA) Reissue(old *x509.Certificate, earliest, latest time.Time) ([]byte, error) {
	id, err := verifyIssued("the old certificate", old, ca.Cert)
	if err != nil {
		return nil, err
	}
	return ca.signKey(old.PublicKey, id, earliest.Add(-renewalBackdating), latest.Add(NodeCertTTL))
}

// IsRenewal reports whether an ALPN protocol is one for which expired certificates are accepted.
func IsRenewal(protocol string) bool {
	return protocol == ALPNRenew || protocol == ALPNRenewTunnel || protocol == ALPNTime
}

// RenewalTLS returns the configuration for either side of a renewal. The peer must have the key of a certificate that
// ca issued, but the dates are ignored. It negotiates the first of the server's protos that the client offers, and
// fails unless that satisfies [IsRenewal].
func RenewalTLS(n *NodeCert, ca *x509.Certificate, protos ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: ClusterServerName(Pin(ca)),
		NextProtos: protos,
		// A renewal carries no lasting secret, and a post-quantum key exchange would double its size.
		CurvePreferences:       []tls.CurveID{tls.X25519},
		Certificates:           []tls.Certificate{*n.tlsCertificate()},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // VerifyConnection checks the chain
		VerifyConnection: func(state tls.ConnectionState) error {
			if !IsRenewal(state.NegotiatedProtocol) {
				return newError(CodeProtocol, "the peer did not negotiate a renewal: run the same tradepost release on both nodes")
			}
			_, err := verifyIssued("the peer's certificate", state.PeerCertificates[0], ca)
			return err
		},
	}
}

// Renew makes n present a new certificate for the same key in all later handshakes. It returns the same
// errors as WithRenewedCert.
func (n *NodeCert) Renew(certDER []byte, ca *x509.Certificate, now time.Time) error {
	next, err := n.WithRenewedCert(certDER, ca, now)
	if err == nil {
		n.renewed.Store(next.Cert)
	}
	return err
}

// WithRenewedCert returns a copy of n with a new certificate, to pass to WriteNodeCert. It returns an
// [*Error] if the certificate is for another node or key, or is not currently valid.
func (n *NodeCert) WithRenewedCert(certDER []byte, ca *x509.Certificate, now time.Time) (*NodeCert, error) {
	next, err := NewNodeCert(certDER, n.Key)
	if err != nil {
		return nil, err
	}
	if next.Identity != n.Identity {
		return nil, newError(CodeCertInvalid, "the new certificate is for %s, but this node is %s: try another master", next.Identity, n.Identity)
	}
	return next, next.Verify(ca, now)
}
