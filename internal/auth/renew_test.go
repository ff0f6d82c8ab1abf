package auth

import (
	"testing"
	"time"
)

func TestNode_Renew(t *testing.T) {
	ca := mustCA(t, cluster)
	server, client := mustNode(t, ca, RoleMaster, 1), mustNode(t, ca, RoleReplica, 7)
	later := epoch.Add(NodeCertTTL * 3 / 4)
	if server.Due(epoch.Add(NodeCertTTL/2)) || !server.Due(later) {
		t.Error("it is not due after two thirds of its time")
	}
	serving := ServerTLS(server, ca.Cert, at(later), ALPNSync) // before the renewal
	calling := ClientTLS(client, ca.Cert, at(later), nil, ALPNSync)
	for _, n := range []*Node{server, client} {
		csr, err := NewRequest(n.Key)
		if err != nil {
			t.Fatal(err)
		}
		der, err := ca.Sign(csr, n.Identity, later, NodeCertTTL)
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Renew(der, ca.Cert, later); err != nil {
			t.Fatal(err)
		}
		if n.Due(later.Add(time.Hour)) || !n.Ends().After(later.Add(NodeCertTTL-time.Hour)) {
			t.Errorf("the new certificate ends at %s", n.Ends())
		}
	}
	served, called, serr, cerr := meetBoth(serving, calling)
	if serr != nil || cerr != nil {
		t.Fatal(serr, cerr)
	}
	if !called.PeerCertificates[0].NotAfter.Equal(server.Ends()) || !served.PeerCertificates[0].NotAfter.Equal(client.Ends()) {
		t.Error("an old certificate is shown")
	}
	dir := t.TempDir()
	if err := WriteNode(dir, client); err != nil {
		t.Fatal(err)
	}
	if kept, err := LoadNode(dir, ca.Cert, epoch.Add(NodeCertTTL*3/2)); err != nil || !kept.Ends().Equal(client.Ends()) {
		t.Errorf("the file holds another certificate: %v", err)
	}
}

func TestNode_RenewRefuses(t *testing.T) {
	ca := mustCA(t, cluster)
	n := mustNode(t, ca, RoleReplica, 7)
	sign := func(ca *CA, key *Node, id Identity) []byte {
		csr, err := NewRequest(key.Key)
		if err != nil {
			t.Fatal(err)
		}
		der, err := ca.Sign(csr, id, epoch, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	master := n.Identity
	master.Role = RoleMaster
	other := mustNode(t, ca, RoleReplica, 8)
	for name, c := range map[string]struct {
		der  []byte
		code string
	}{
		"another role":    {sign(ca, n, master), CodeCertInvalid},
		"another node":    {sign(ca, n, other.Identity), CodeCertInvalid},
		"another key":     {sign(ca, other, n.Identity), CodeCertKeyMismatch},
		"another cluster": {sign(mustCA(t, cluster), n, n.Identity), CodeCertWrongCA},
		"nothing":         {nil, CodeCertInvalid},
	} {
		before := n.Ends()
		wantCode(t, n.Renew(c.der, ca.Cert, epoch), c.code)
		if !n.Ends().Equal(before) {
			t.Errorf("%s: the certificate was taken", name)
		}
	}
	wantCode(t, n.Renew(sign(ca, n, n.Identity), ca.Cert, epoch.Add(2*time.Hour)), CodeCertExpired)
}
