package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// wantText checks the value that the API shows for a field.
func wantText(t *testing.T, cl *client.Client, entity, id, field, want string) {
	t.Helper()
	r, _, err := cl.Records().Get(t.Context(), entity, id, client.ReadOptions{})
	if got := r.Text(field); got != want || err != nil {
		t.Errorf("%s.%s: got %q, %v, want %q", entity, field, got, err, want)
	}
}

func TestTerritory_IsAlwaysShown(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		_, err := master.Client.Sites().Update(t.Context(), master.Identity().Site, api.SiteChange{Grant: []string{"iberia"}}, 0) // not a default
		must(t, err)
		for _, entity := range []string{"account", "lead"} {
			name := map[string]string{"account": "name", "lead": "last_name"}[entity]
			local, err := branch.Client.Records().Create(t.Context(), entity, api.Fields{name: "Osprey"}, client.Wait(30*time.Second))
			must(t, err)
			wantText(t, master.Client, entity, local.Item.ID, "territory", "iberia")
			id := master.Create(t, entity, api.Fields{name: "Heron"})
			wantText(t, master.Client, entity, id, "territory", "headoffice")
			for _, move := range [][2]string{{"IBERIA", "iberia"}, {"", "iberia"}, {"headoffice", "headoffice"}} {
				_, err = master.Client.Records().Patch(t.Context(), entity, id, "", api.Fields{"territory": move[0]}, 0)
				must(t, err)
				wantText(t, master.Client, entity, id, "territory", move[1])
			}
			_, err = master.Client.Duplicates().Merge(t.Context(), entity, id, local.Item.ID, nil, 0)
			must(t, err)
			wantText(t, master.Client, entity, local.Item.ID, "territory", "iberia")
		}
	})
}

func TestReferences_RefuseUnknownNamesAndSurviveARename(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		n, _ := servertest.NewPair(t)
		translation := n.Create(t, "message_template", api.Fields{"name": "Old", "language": "fr", "body": "Salut"})
		for _, c := range []struct {
			entity, field string
			fields        api.Fields
			target, key   string // empty if it cannot be renamed
			targetFields  api.Fields
		}{
			{"account", "price_book", api.Fields{"name": "Osprey"}, "price_book", "name", api.Fields{}},
			{"account", "service_level", api.Fields{"name": "Heron"}, "service_level", "code", api.Fields{}},
			{"user", "team", api.Fields{"name": "Ines", "email": "ines@example.com"}, "team", "name", api.Fields{}},
			{"campaign", "template", api.Fields{"name": "News"}, "message_template", "name", api.Fields{"body": "Hi"}},
			{entity: "user", field: "site", fields: api.Fields{"name": "Rui", "email": "rui@example.com"}},
			{entity: "letterhead", field: "site", fields: api.Fields{"name": "Acme"}},
			{entity: "web_form", field: "lead_territory", fields: api.Fields{"name": "ask", "title": "Ask", "form_fields": "last_name"}},
		} {
			c.fields[c.field] = "Nowhere"
			if _, err := n.Client.Records().Create(t.Context(), c.entity, c.fields, 0); !strings.Contains(fmt.Sprint(err), `"Nowhere"`) {
				t.Errorf("%s.%s: got %v, want an error about the unknown name", c.entity, c.field, err)
			}
			if c.target == "" {
				continue
			}
			c.targetFields[c.key], c.fields[c.field] = "Old", "old"
			target := n.Create(t, c.target, c.targetFields)
			id := n.Create(t, c.entity, c.fields)
			wantText(t, n.Client, c.entity, id, c.field, "Old")
			_, err := n.Client.Records().Patch(t.Context(), c.target, target, "", api.Fields{c.key: "New"}, 0)
			must(t, err)
			wantText(t, n.Client, c.entity, id, c.field, "New")

			preview, err := n.Client.MassUpdates().Preview(t.Context(), api.MassUpdate{Verb: api.MassDelete, Entity: c.target})
			if err != nil || len(preview.Dependents) != 1 || preview.Dependents[0].Entity != c.entity {
				t.Errorf("mass delete of %s: got the dependents %+v, %v, want one %s", c.target, preview.Dependents, err, c.entity)
			}
		}
		wantText(t, n.Client, "message_template", translation, "name", "New")

		for field, value := range map[string]string{"territory": "nowhere", "price_book": "nowhere", "parent": translation} {
			yaml := fmt.Sprintf("{name: w, entity: account, trigger: {type: created}, steps: [{type: update, set: {%s: %s}}]}", field, value)
			_, err := n.Client.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: yaml}})
			servertest.WantCode(t, err, crm.CodeInvalid)
		}
	})
}

func TestReferences_WorkflowFollowsAUsersNewEmail(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		n, _ := servertest.NewPair(t)
		user := n.Create(t, "user", api.Fields{"name": "Ines", "email": "Ines@example.com", "roles": []string{"admin"}})
		steps := map[string]string{"account": "{type: assign, to: [ines@example.com]}", "campaign": "{type: update, set: {owner: ines@example.com}}"}
		for entity, step := range steps {
			n.ApplyWorkflow(t, fmt.Sprintf("{name: %s, entity: %[1]s, trigger: {type: created}, steps: [%s]}", entity, step))
		}
		n.Patch(t, "user", user, api.Fields{"email": "reis@example.com"})
		n.Patch(t, "user", user, api.Fields{"email": "costa@example.com"})
		for entity := range steps {
			id := n.Create(t, entity, api.Fields{"name": "Osprey"})
			servertest.PassTime(10 * time.Second)
			wantText(t, n.Client, entity, id, "owner", user)
		}
		target := api.DependencyTarget{Entity: "user", Record: user}
		if got, err := n.Client.Schema().Dependents(t.Context(), target); strings.Count(fmt.Sprint(got), "workflow") != 2 {
			t.Errorf("got the dependents %v, %v, want both workflows", got, err)
		}
	})
}

func TestReferences_TemplateRenameMeetsOfflineEdits(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		template := func(name, language string) string {
			return master.Create(t, "message_template", api.Fields{"name": name, "language": language, "body": "Hi"})
		}
		welcome, promo := template("Welcome", "en"), template("Promo", "fr")
		_, err := master.Client.Records().Patch(t.Context(), "message_template", promo, "", api.Fields{"name": "welcome"}, 0)
		servertest.WantCode(t, err, crm.CodeInvalid)
		servertest.PassTime(10 * time.Second)
		master.Stop()
		campaign, err := branch.Client.Records().Create(t.Context(), "campaign", api.Fields{"name": "News", "template": "Welcome"}, 0)
		must(t, err)
		_, err = branch.Client.Records().Patch(t.Context(), "message_template", promo, "", api.Fields{"name": "Sale"}, 0)
		must(t, err)
		branch.Stop()
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		master.Patch(t, "message_template", welcome, api.Fields{"name": "Hello"})
		unseen := template("Promo", "es")
		servertest.Start(t, branch.Settings)
		servertest.PassTime(time.Minute)
		wantText(t, master.Client, "campaign", campaign.Item.ID, "template", "Hello")
		wantText(t, master.Client, "message_template", unseen, "name", "Sale")
		late := master.Create(t, "campaign", api.Fields{"name": "Late", "template": "Promo"})
		wantText(t, master.Client, "campaign", late, "template", "Sale")
	})
}

func TestReferences_PriorityLevelIsRenamedWithItsLevel(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		n, _ := servertest.NewPair(t)
		urgent := n.Create(t, "service_level", api.Fields{"code": "gold/urgent"})
		n.Patch(t, "service_level", n.Create(t, "service_level", api.Fields{"code": "gold"}), api.Fields{"code": "premium"})
		wantText(t, n.Client, "service_level", urgent, "code", "premium/urgent")
	})
}

func TestReferences_DuplicateKeyNamesTheRecord(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		master.Create(t, "product", api.Fields{"code": "N1", "name": "Net"})
		servertest.PassTime(10 * time.Second)
		for _, n := range []*servertest.Node{master, branch} {
			_, err := n.Client.Records().Create(t.Context(), "product", api.Fields{"code": "N1", "name": "Rope"}, 0)
			if !strings.Contains(fmt.Sprint(err), `product "Net"`) {
				t.Errorf("%s: got %v, want the name of the other product", n.Identity().Role, err)
			}
		}
	})
}
