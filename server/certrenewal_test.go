package server_test

import (
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Nodes renew their certificates automatically. A removed node cannot.
func TestRenew(t *testing.T) { servertest.InVirtualTime(t, testRenew) }

func testRenew(t *testing.T) {
	master, replica := newPair(t)
	for _, n := range []*servertest.Node{master, replica} {
		oldExpiry := n.Cert().ExpiresAt()
		serial := n.Cert().Cert.SerialNumber
		must(t, n.RenewCert(t.Context()))
		saved, err := auth.LoadNodeCert(n.Settings.Dir, n.CA())
		must(t, err)
		if saved.Cert.SerialNumber.Cmp(serial) == 0 || n.Cert().ExpiresAt().Before(oldExpiry) {
			t.Errorf("node %d still has its old certificate", n.Identity().Node)
		}
	}
	// A new certificate that cannot be saved must not be used. Otherwise renewal would no longer be due, and
	// the next start would find the old certificate expired.
	activeCert, file := replica.Cert().CurrentCert(), replica.Settings.Path("node.crt")
	must(t, errors.Join(os.Remove(file), os.Mkdir(file, 0o700)))
	if err := replica.RenewCert(t.Context()); err == nil || replica.Cert().CurrentCert() != activeCert {
		t.Errorf("a certificate that could not be saved is in use: %v", err)
	}
	must(t, master.Master().RemoveNode(t.Context(), "admin", replica.Identity().Node))
	if err := replica.RenewCert(t.Context()); err == nil || crm.CodeOf(err) != crm.CodeRemoved {
		t.Errorf("renewal by a removed node: got %v, want removed", err)
	}
}
