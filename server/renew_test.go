package server

import (
	"errors"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Nodes get new certificates without a person, and one that was removed gets none.
func TestRenew(t *testing.T) { inVirtualTime(t, testRenew) }

func testRenew(t *testing.T) {
	master, replica := newPair(t)
	for _, n := range []*running{master, replica} {
		before := n.cert.Ends()
		serial := n.cert.Cert.SerialNumber
		must(t, n.certRenewer().renew(t.Context()))
		kept, err := auth.LoadNode(n.set.Dir, n.ca, n.env.Now())
		must(t, err)
		if kept.Cert.SerialNumber.Cmp(serial) == 0 || n.cert.Ends().Before(before) {
			t.Errorf("node %d has its old certificate", n.id.Node)
		}
	}
	// One that is shown and not on the disk would never be due again, and the next start would find the old one ended.
	shown, file := replica.cert.Shown(), replica.set.Path("node.crt")
	must(t, errors.Join(os.Remove(file), os.Mkdir(file, 0o700)))
	if err := replica.certRenewer().renew(t.Context()); err == nil || replica.cert.Shown() != shown {
		t.Errorf("a certificate that cannot be written is shown: %v", err)
	}
	must(t, master.master.RemoveNode(t.Context(), "admin", replica.id.Node))
	if err := replica.certRenewer().renew(t.Context()); err == nil || crm.CodeOf(err) != crm.CodeRemoved {
		t.Errorf("a node that was removed: %v", err)
	}
}
