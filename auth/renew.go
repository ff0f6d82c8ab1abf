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

// Renew has n show a new certificate for its key in every handshake from now on. It returns an
// [*Error] for one that is another node's, for another key, or not good now. See WriteNode.
func (n *Node) Renew(certDER []byte, ca *x509.Certificate, now time.Time) error {
	next, err := NewNode(certDER, n.Key)
	if err != nil {
		return err
	}
	if next.Identity != n.Identity {
		return refuse(CodeCertInvalid, "the new certificate is of %s, and this is %s: ask another master", next.Identity, n.Identity)
	}
	if err := next.Verify(ca, now); err != nil {
		return err
	}
	n.renewed.Store(next.Cert)
	return nil
}
