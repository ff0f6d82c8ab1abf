package server

import (
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Nodes renew their certificates automatically. A removed node cannot.
func TestRenew(t *testing.T) { inVirtualTime(t, testRenew) }

func testRenew(t *testing.T) {
	master, replica := newPair(t)
	for _, n := range []*testNode{master, replica} {
		oldExpiry := n.cert.ExpiresAt()
		serial := n.cert.Cert.SerialNumber
		must(t, n.certRenewer().renew(t.Context()))
		saved, err := auth.LoadNodeCert(n.settings.Dir, n.ca, n.env.Now())
		must(t, err)
		if saved.Cert.SerialNumber.Cmp(serial) == 0 || n.cert.ExpiresAt().Before(oldExpiry) {
			t.Errorf("node %d still has its old certificate", n.id.Node)
		}
	}
	// A new certificate that cannot be saved must not be used. Otherwise renewal would no longer be due, and
	// the next start would find the old certificate expired.
	activeCert, file := replica.cert.CurrentCert(), replica.settings.Path("node.crt")
	must(t, errors.Join(os.Remove(file), os.Mkdir(file, 0o700)))
	if err := replica.certRenewer().renew(t.Context()); err == nil || replica.cert.CurrentCert() != activeCert {
		t.Errorf("a certificate that could not be saved is in use: %v", err)
	}
	must(t, master.master.RemoveNode(t.Context(), "admin", replica.id.Node))
	if err := replica.certRenewer().renew(t.Context()); err == nil || crm.CodeOf(err) != crm.CodeRemoved {
		t.Errorf("renewal by a removed node: got %v, want removed", err)
	}
}
