package server

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
)

// emailBodies returns emails whose last word is "hunter2".
func emailBodies() map[string]mailserver.Draft {
	var words strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&words, "word%05d ", i%2000)
	}
	text := words.String() + "hunter2"
	return map[string]mailserver.Draft{
		"short":     {Text: "Use hunter2", HTML: "<p>Use hunter2</p>"},
		"long HTML": {Text: text[110_000:], HTML: "<p>" + text[110_000:] + "</p>"},
		"long text": {Text: text},
	}
}

// wantPassword checks whether each way to read an email reveals its last word.
func wantPassword(t *testing.T, cl *client.Client, id string, want bool) {
	t.Helper()
	for path, needle := range map[string]string{
		"emails/" + id: "hunter2", "activity/" + id: "hunter2", "activity": "hunter2", "search?q=hunter2": id,
	} {
		var out json.RawMessage
		must(t, cl.Do(t.Context(), "GET", "/api/v1/"+path, nil, &out))
		if got := strings.Contains(string(out), needle); got != want {
			t.Errorf("%s reveals the password: got %t, want %t", path, got, want)
		}
	}
}

func TestEmailBody_Received(t *testing.T) {
	for name, d := range emailBodies() {
		t.Run(name, func(t *testing.T) {
			e := newEmailTest(t, "")
			d.From, d.To, d.Subject = "rui@acme.test", "info@example.com", "Access"
			e.receive(d)
			e.connect(e.api, api.MailboxSettings{Address: d.To, Kind: "shared"})
			e.awaitSync(d.To, 1, 0, 0)
			id := e.one("activity", "").ID
			e.wantColumn(t, "file", "", "name")
			wantPassword(t, e.api, id, true)

			for _, path := range []string{"activity?truncate=100", "account/" + e.account + "/overview"} {
				var out json.RawMessage
				if err := e.api.Do(t.Context(), "GET", "/api/v1/"+path, nil, &out); err != nil || len(out) > 20_000 {
					t.Errorf("%s: got %d bytes, %v", path, len(out), err)
				}
			}

			e.mustCreate(t, "permission", api.Fields{"role": "sorter", "entity": "activity", "read": "all", "hidden": []string{"body"}})
			_, sorter := e.user("sam@example.com", "sorter")
			wantPassword(t, sorter, id, false)

			edited := strings.Replace(d.Text, "hunter2", "(removed)", 1)
			e.mustPatch(t, "activity", id, api.Fields{"body": edited})
			e.wantCode("")(e.api.Mailboxes().Resync(t.Context(), d.To))
			e.awaitSync(d.To, 1, 0, 0)
			wantPassword(t, e.api, id, false)

			e.awaitDelivery(e.send(api.NewEmail{Entity: "activity", Record: id, Text: edited}, d.From), "sent", "")
			if caught := e.mail.Caught(); caught[len(caught)-1].Parse().Text != edited {
				t.Error("the reply differs from what was written")
			}
		})
	}
}

func TestEmailBody_EditedOffline(t *testing.T) {
	for name, d := range emailBodies() {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				hq, branch := newPair(t)
				account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
				id := branch.mustCreate(t, "activity", api.Fields{"kind": "email", "account": account,
					"at": time.Now().Format(time.RFC3339), "body": d.Text, "html": d.HTML})
				passTime(time.Minute)
				wantPassword(t, hq.api, id, true)

				branch.stop()
				hq.mustPatch(t, "activity", id, api.Fields{"body": "Note: " + d.Text, "html": "<p>Note: hunter2</p>"})
				hq.stop()
				passTime(time.Minute)
				branch = startNode(t, branch.settings)
				branch.mustPatch(t, "activity", id, api.Fields{"body": strings.Replace(d.Text, "hunter2", "(removed)", 1)})
				wantPassword(t, branch.api, id, false)

				hq = startNode(t, hq.settings)
				passTime(3 * time.Minute)
				wantPassword(t, hq.api, id, false)
				wantPassword(t, branch.api, id, false)
				branch.wantColumn(t, "review", `kind == "conflict"`, "field", "body")
			})
		})
	}
}

func TestEmailBody_HTMLOfLosingEditIsDropped(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		id := branch.mustCreate(t, "activity", api.Fields{"account": account, "at": time.Now().Format(time.RFC3339), "body": "hunter2"})
		passTime(time.Minute)
		hq.stop()
		branch.mustPatch(t, "activity", id, api.Fields{"body": "Use hunter2", "html": "<p>Use hunter2</p>"})
		branch.stop()
		hq = startNode(t, hq.settings)
		passTime(time.Minute)
		hq.mustPatch(t, "activity", id, api.Fields{"body": "(removed)"})
		startNode(t, branch.settings)
		passTime(time.Minute)
		hq.wantColumn(t, "review", `kind == "conflict"`, "field", "body")
		wantPassword(t, hq.api, id, false)
	})
}

func TestEmailBody_TooLongIsRefused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		_, branch := newPair(t)
		account := branch.mustCreate(t, "account", api.Fields{"name": "Harbor"})
		random := make([]byte, 70_000)
		rand.NewChaCha8([32]byte{}).Read(random)
		noise, half := base64.StdEncoding.EncodeToString(random), strings.Repeat("x", crm.MaxLongText/2+1)
		for _, fields := range []api.Fields{{"body": noise}, {"body": half, "html": half}} {
			fields["account"], fields["at"] = account, time.Now().Format(time.RFC3339)
			_, err := branch.api.Records().Create(t.Context(), "activity", fields, 0)
			wantCode(t, err, crm.CodeTooLarge)
		}
		_, err := branch.api.Emails().Create(t.Context(), api.NewEmail{Entity: "account", Record: account,
			To: []string{"rui@acme.test"}, Subject: "Log", Text: strings.Repeat("x", crm.MaxLongText)})
		wantCode(t, err, crm.CodeTooLarge)
	})
}
