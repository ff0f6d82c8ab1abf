package auth

import (
	"crypto/x509"
	"time"
)

// Shown returns the certificate that n shows: that of the last Renew, or Cert.
func (n *Node) Shown() *x509.Certificate {
	if c := n.renewed.Load(); c != nil {
		return c
	}
	return n.Cert
}

// Ends returns when n's certificate does.
func (n *Node) Ends() time.Time { return n.Shown().NotAfter }

// Due reports whether n's certificate is to be renewed: two thirds of its time have passed.
func (n *Node) Due(now time.Time) bool {
	c := n.Shown()
	return now.Sub(c.NotBefore) > c.NotAfter.Sub(c.NotBefore)*2/3
}

// Renew has n show a new certificate for its key in every handshake from now on. Its errors are those of Renewed.
func (n *Node) Renew(certDER []byte, ca *x509.Certificate, now time.Time) error {
	next, err := n.Renewed(certDER, ca, now)
	if err == nil {
		n.renewed.Store(next.Cert)
	}
	return err
}

// Renewed returns n as it would be with a new certificate, for WriteNode. It returns an [*Error] for one that is
// another node's, for another key, or not good now.
func (n *Node) Renewed(certDER []byte, ca *x509.Certificate, now time.Time) (*Node, error) {
	next, err := NewNode(certDER, n.Key)
	if err != nil {
		return nil, err
	}
	if next.Identity != n.Identity {
		return nil, refuse(CodeCertInvalid, "the new certificate is of %s, and this is %s: ask another master", next.Identity, n.Identity)
	}
	return next, next.Verify(ca, now)
}
