package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// serveAs starts a server under the given host name, to simulate another node with the same records.
func (d *door) at(t *testing.T, name string) string {
	t.Helper()
	d.dir = t.TempDir()
	d.open(t)
	server := httptest.NewTLSServer(d.server)
	t.Cleanup(server.Close)
	return strings.Replace(server.URL, "127.0.0.1", name+".tradepost.example", 1)
}

// A passkey registered at one node signs in at another. The browser is real; only its authenticator is
// simulated.
func TestPasskey_OpensEveryNode(t *testing.T) {
	b := newBrowser(t)
	d := newDoor(t)
	d.domain = "tradepost.example"
	hq, lisbon := d.at(t, "hq"), d.at(t, "lisbon")
	b.call("WebAuthn.enable", nil, nil)
	b.call("WebAuthn.addVirtualAuthenticator", map[string]any{"options": map[string]any{"protocol": "ctap2", "transport": "internal", "hasResidentKey": true, "hasUserVerification": true,
		"isUserVerified": true, "automaticPresenceSimulation": true}}, nil)

	b.open(hq + "/signin")
	b.until(`document.readyState === "complete" && document.getElementById("signin")`)
	b.do(`{ const f = document.getElementById("signin"); f.email.value = "ana@example.com"; f.password.value = "` + words + `"; f.requestSubmit(); }`)
	b.until(`location.pathname === "/signin/account" && document.getElementById("who").textContent === "ana@example.com" && !document.querySelector("main").hidden`)
	b.do(`document.getElementById("add-passkey").click()`)
	b.until(`document.getElementById("credentials").innerText.includes("Passkey")`)

	b.open(lisbon + "/signin/account")
	b.until(`location.pathname === "/signin" && document.readyState === "complete"`) // no session exists at this node
	b.do(`document.getElementById("passkey").click()`)
	b.until(`location.pathname === "/signin/account" && document.getElementById("who").textContent === "ana@example.com"`)
	b.until(`document.getElementById("sessions").innerText.includes("This browser")`)

	// If the role requires MFA, a password alone gives no access and cannot add another factor.
	d.pass(time.Second)
	d.do(t, "system", "PATCH", "/api/v1/right/"+catalog.RightID("sales", "*").String(), `{"two_proofs":true}`, 200)
	d.pass(time.Second)
	thief := d.guest()
	thief.enter(t, "ana")
	thief.want(t, "GET", "/api/v1/account", "", 403, "confirm with your passkey")
	thief.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 403, "second_proof_required")
	b.open(lisbon + "/signin")
	b.until(`location.pathname === "/signin" && document.readyState === "complete"`)
	b.do(`{ const f = document.getElementById("signin"); f.email.value = "ana@example.com"; f.password.value = "` + words + `"; f.requestSubmit(); }`)
	b.until(`location.pathname === "/signin/account" && !document.querySelector("main").hidden && !document.getElementById("owes-confirm").hidden`)
	b.do(`document.querySelector("#owes-confirm button").click()`)
	b.until(`document.getElementById("owes").hidden && document.getElementById("sessions").innerText.includes("This browser")`)
}
