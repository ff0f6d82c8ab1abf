package channel_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestContactLists_KeepTheChangesOfBothSites(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		lists := func(names string) api.Fields {
			var emails []string
			for _, name := range strings.Fields(names) {
				emails = append(emails, name+"@home.test")
			}
			return api.Fields{"last_name": "Costa", "tags": strings.Fields(names), "other_emails": emails}
		}
		for _, c := range []struct {
			atHQ     string
			atBranch []string
			want     string
		}{
			{"a", []string{"a b c"}, "a;c"},
			{"a b c", []string{"a"}, "a;c"},
			{"a c", []string{"b d"}, "c;d"},
			{"a", []string{"a b"}, "a"},
			{"a", []string{"a", "a b"}, "a;b"},
		} {
			id := branch.Create(t, "contact", lists("a b"))
			branch.Sync(t, hq)
			branch.Disconnect(t)
			hq.Patch(t, "contact", id, lists(c.atHQ))
			for _, names := range c.atBranch {
				branch.Patch(t, "contact", id, lists(names))
			}
			branch.Reconnect(t)
			branch.Sync(t, hq)
			r, _, err := hq.Client.Records().Get(t.Context(), "contact", id, client.ReadOptions{})
			must(t, err)
			tags, emails := r.Text("tags"), strings.ReplaceAll(r.Text("other_emails"), "@home.test", "")
			if tags != c.want || emails != c.want {
				t.Errorf("%q at hq and %q at the branch: got tags %q and emails %q, want %q", c.atHQ, c.atBranch, tags, emails, c.want)
			}
		}
	})
}
