package channel_test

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
	"github.com/tradepost-crm/tradepost/server/servertest"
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
			e.connect(e.Client, api.MailboxSettings{Address: d.To, Kind: "shared"})
			e.awaitSync(d.To, 1, 0, 0)
			id := e.one("activity", "").ID
			e.WantColumn(t, "file", "", "name")
			wantPassword(t, e.Client, id, true)

			for _, path := range []string{"activity?truncate=100", "account/" + e.account + "/overview"} {
				var out json.RawMessage
				if err := e.Client.Do(t.Context(), "GET", "/api/v1/"+path, nil, &out); err != nil || len(out) > 20_000 {
					t.Errorf("%s: got %d bytes, %v", path, len(out), err)
				}
			}

			e.Create(t, "permission", api.Fields{"role": "sorter", "entity": "activity", "read": "all", "hidden": []string{"body"}})
			_, sorter := e.user("sam@example.com", "sorter")
			wantPassword(t, sorter, id, false)

			edited := strings.Replace(d.Text, "hunter2", "(removed)", 1)
			e.Patch(t, "activity", id, api.Fields{"body": edited})
			e.wantCode("")(e.Client.Mailboxes().Resync(t.Context(), d.To))
			e.awaitSync(d.To, 1, 0, 0)
			wantPassword(t, e.Client, id, false)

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
			servertest.InVirtualTime(t, func(t *testing.T) {
				hq, branch := servertest.NewPair(t)
				account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
				id := branch.Create(t, "activity", api.Fields{"kind": "email", "account": account,
					"at": time.Now().Format(time.RFC3339), "body": d.Text, "html": d.HTML})
				servertest.PassTime(time.Minute)
				wantPassword(t, hq.Client, id, true)

				branch.Stop()
				hq.Patch(t, "activity", id, api.Fields{"body": "Note: " + d.Text, "html": "<p>Note: hunter2</p>"})
				hq.Stop()
				servertest.PassTime(time.Minute)
				branch = servertest.Start(t, branch.Settings)
				branch.Patch(t, "activity", id, api.Fields{"body": strings.Replace(d.Text, "hunter2", "(removed)", 1)})
				wantPassword(t, branch.Client, id, false)

				hq = servertest.Start(t, hq.Settings)
				servertest.PassTime(3 * time.Minute)
				wantPassword(t, hq.Client, id, false)
				wantPassword(t, branch.Client, id, false)
				branch.WantColumn(t, "review", `kind == "conflict"`, "field", "body")
			})
		})
	}
}

func TestEmailBody_HTMLOfLosingEditIsDropped(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		id := branch.Create(t, "activity", api.Fields{"account": account, "at": time.Now().Format(time.RFC3339), "body": "hunter2"})
		servertest.PassTime(time.Minute)
		hq.Stop()
		branch.Patch(t, "activity", id, api.Fields{"body": "Use hunter2", "html": "<p>Use hunter2</p>"})
		branch.Stop()
		hq = servertest.Start(t, hq.Settings)
		servertest.PassTime(time.Minute)
		hq.Patch(t, "activity", id, api.Fields{"body": "(removed)"})
		servertest.Start(t, branch.Settings)
		servertest.PassTime(time.Minute)
		hq.WantColumn(t, "review", `kind == "conflict"`, "field", "body")
		wantPassword(t, hq.Client, id, false)
	})
}

func TestEmailBody_TooLongIsRefused(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, branch := servertest.NewPair(t)
		account := branch.Create(t, "account", api.Fields{"name": "Harbor"})
		random := make([]byte, 70_000)
		rand.NewChaCha8([32]byte{}).Read(random)
		noise, half := base64.StdEncoding.EncodeToString(random), strings.Repeat("x", crm.MaxLongText/2+1)
		for _, fields := range []api.Fields{{"body": noise}, {"body": half, "html": half}} {
			fields["account"], fields["at"] = account, time.Now().Format(time.RFC3339)
			_, err := branch.Client.Records().Create(t.Context(), "activity", fields, 0)
			servertest.WantCode(t, err, crm.CodeTooLarge)
		}
		_, err := branch.Client.Emails().Create(t.Context(), api.NewEmail{Entity: "account", Record: account,
			To: []string{"rui@acme.test"}, Subject: "Log", Text: strings.Repeat("x", crm.MaxLongText)})
		servertest.WantCode(t, err, crm.CodeTooLarge)
	})
}
