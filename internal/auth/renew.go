package auth

import (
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

// RenewalDue reports whether two thirds of the certificate's lifetime have passed.
func (n *NodeCert) RenewalDue(now time.Time) bool {
	c := n.CurrentCert()
	return now.Sub(c.NotBefore) > c.NotAfter.Sub(c.NotBefore)*2/3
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
