package auth

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"
)

func TestStatement(t *testing.T) {
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	newClusterNode := func(cluster string) (*CA, *NodeCert) {
		t.Helper()
		ca, err := NewCA(cluster, now, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		key, err := NewKey()
		if err != nil {
			t.Fatal(err)
		}
		request, err := NewCSR(key)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := ca.Sign(request, Identity{Cluster: cluster, Role: RoleMaster, Site: "hq", Node: 1}, now, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		n, err := NewNodeCert(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		return ca, n
	}
	ca, n := newClusterNode("shop")
	other, otherNode := newClusterNode("other")
	statement, err := n.SignStatement("all is forgotten\n")
	if err != nil {
		t.Fatal(err)
	}
	if text, signer, err := OpenStatement(statement, ca.Cert); text != "all is forgotten\n" || signer != n.Identity.String() || err != nil {
		t.Errorf("OpenStatement = %q, %s, %v", text, signer, err)
	}
	forged, err := otherNode.SignStatement("all is forgotten\n")
	if err != nil {
		t.Fatal(err)
	}
	changed := bytes.Replace(statement, []byte("all"), []byte("nil"), 1)
	for name, b := range map[string][]byte{"changed": changed, "truncated": statement[:40], "forged": forged} {
		if _, _, err := OpenStatement(b, ca.Cert); err == nil {
			t.Errorf("%s: the statement was accepted", name)
		}
	}
	if _, _, err := OpenStatement(statement, other.Cert); err == nil {
		t.Error("the statement verified against another cluster's CA")
	}
}
