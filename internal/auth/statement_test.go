package auth

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"
)

func TestStatement(t *testing.T) {
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	member := func(cluster string) (*CA, *Node) {
		t.Helper()
		ca, err := NewCA(cluster, now, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		key, err := NewKey()
		if err != nil {
			t.Fatal(err)
		}
		request, err := NewRequest(key)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := ca.Sign(request, Identity{Cluster: cluster, Role: RoleMaster, Site: "hq", Node: 1}, now, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		n, err := NewNode(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		return ca, n
	}
	ca, n := member("shop")
	other, stranger := member("other")
	said, err := n.State("all is forgotten\n")
	if err != nil {
		t.Fatal(err)
	}
	if text, signer, err := OpenStatement(said, ca.Cert); text != "all is forgotten\n" || signer != n.Identity.String() || err != nil {
		t.Errorf("%q by %s, %v", text, signer, err)
	}
	forged, err := stranger.State("all is forgotten\n")
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{"changed": bytes.Replace(said, []byte("all"), []byte("nil"), 1), "cut": said[:40], "forged": forged} {
		if _, _, err := OpenStatement(b, ca.Cert); err == nil {
			t.Errorf("%s: it is taken", name)
		}
	}
	if _, _, err := OpenStatement(said, other.Cert); err == nil {
		t.Error("another cluster's authority vouches for it")
	}
}
