package auth

import (
	"testing"
	"time"
)

func TestNode_Renew(t *testing.T) {
	ca := mustCA(t, cluster)
	server, client := mustNodeCert(t, ca, RoleMaster, 1), mustNodeCert(t, ca, RoleReplica, 7)
	later := epoch.Add(NodeCertTTL * 3 / 4)
	if server.RenewalDue(epoch.Add(NodeCertTTL/2)) || !server.RenewalDue(later) {
		t.Error("renewal should become due after two thirds of the lifetime")
	}
	serverConfig := ServerTLS(server, ca.Cert, fixedClock(later), ALPNSync) // before the renewal
	clientConfig := ClientTLS(client, ca.Cert, fixedClock(later), nil, ALPNSync)
	for _, n := range []*NodeCert{server, client} {
		csr, err := NewCSR(n.Key)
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
		if n.RenewalDue(later.Add(time.Hour)) || !n.ExpiresAt().After(later.Add(NodeCertTTL-time.Hour)) {
			t.Errorf("the new certificate ends at %s", n.ExpiresAt())
		}
	}
	serverState, clientState, serr, cerr := handshakeBoth(serverConfig, clientConfig)
	if serr != nil || cerr != nil {
		t.Fatal(serr, cerr)
	}
	if !clientState.PeerCertificates[0].NotAfter.Equal(server.ExpiresAt()) || !serverState.PeerCertificates[0].NotAfter.Equal(client.ExpiresAt()) {
		t.Error("the handshake used an old certificate")
	}
	dir := t.TempDir()
	if err := WriteNodeCert(dir, client); err != nil {
		t.Fatal(err)
	}
	if loaded, err := LoadNodeCert(dir, ca.Cert); err != nil || !loaded.ExpiresAt().Equal(client.ExpiresAt()) {
		t.Errorf("the file holds another certificate: %v", err)
	}
}

func TestNode_RenewRefuses(t *testing.T) {
	ca := mustCA(t, cluster)
	n := mustNodeCert(t, ca, RoleReplica, 7)
	sign := func(ca *CA, key *NodeCert, id Identity) []byte {
		csr, err := NewCSR(key.Key)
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
	other := mustNodeCert(t, ca, RoleReplica, 8)
	for name, c := range map[string]struct {
		der  []byte
		code string
	}{
		"another role":    {sign(ca, n, master), CodeCertInvalid},
		"another node":    {sign(ca, n, other.Identity), CodeCertInvalid},
		"another key":     {sign(ca, other, n.Identity), CodeCertKeyMismatch},
		"another cluster": {sign(mustCA(t, cluster), n, n.Identity), CodeCertWrongCA},
		"empty":           {nil, CodeCertInvalid},
	} {
		before := n.ExpiresAt()
		wantCode(t, n.Renew(c.der, ca.Cert, epoch), c.code)
		if !n.ExpiresAt().Equal(before) {
			t.Errorf("%s: the certificate was accepted", name)
		}
	}
	wantCode(t, n.Renew(sign(ca, n, n.Identity), ca.Cert, epoch.Add(2*time.Hour)), CodeCertExpired)
}
