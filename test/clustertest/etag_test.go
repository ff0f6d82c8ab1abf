package clustertest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// runLines runs script lines whose output does not matter.
func (env *scriptEnv) runLines(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		words, err := splitWords(line)
		if err == nil {
			err = Commands[words[0]].run(env, ctx, words[1:])
		}
		if err != nil {
			return errors.Join(errors.New(line), err)
		}
	}
	return nil
}

// An ETag from a branch refers to that branch's pending edits. Another branch uses the same sequence
// numbers, but must not treat its own pending edits as seen. The value that the client never saw is kept
// as a conflict.
func TestETag_FromAnotherBranchDoesNotCoverPendingEdits(t *testing.T) {
	for name, c := range map[string]struct {
		from      string
		outcome   string
		conflicts int
	}{
		"from another branch": {"lisbon", "merged", 1},
		"from this branch":    {"porto", "accepted", 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			inBubble(t, func(t *testing.T, ctx context.Context) {
				env := newScriptEnv(dir, 1)
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(errors.Join(err, env.close()))
					}
				}
				must(env.runLines(ctx, "cluster masters=1 branches=lisbon,porto rtt=80ms",
					`create hq account/acme name="Acme" territory=key-accounts phone="+351 21 000 0000"`,
					"converge",
					"cut lisbon", "cut porto",
					"edit porto account/acme phone=\"+351 22 111 1111\"",    // porto's edit 1
					"create porto account/two name=Two territory=porto",     // 2
					"create porto account/three name=Three territory=porto", // 3
					"edit lisbon account/acme description=one",              // lisbon's edit 1
					"edit lisbon account/acme description=two"))             // 2
				etagClient, err := env.client(ctx, c.from)
				must(err)
				portoClient, err := env.client(ctx, "porto")
				must(err)
				id := env.id("account/acme").String()
				page, _, err := etagClient.Records().Get(ctx, "account", id, client.ReadOptions{})
				must(err)
				if !strings.Contains(page.ETag, ".") {
					t.Errorf("ETag %s does not refer to a pending edit", page.ETag)
				}
				saved, err := portoClient.Records().Patch(ctx, "account", id, page.ETag, api.Fields{"phone": "+351 22 222 2222"}, 0)
				must(err)
				must(env.runLines(ctx, "wait 1s", "heal", "converge"))
				portoAPI, err := env.api(ctx, "porto")
				must(err)
				o, err := portoAPI.Await(ctx, saved.Seq)
				must(err)
				if o.Kind.String() != c.outcome {
					t.Errorf("outcome with ETag %s: got %v, want %s", page.ETag, o.Kind, c.outcome)
				}
				for _, node := range []string{"porto", "lisbon", "hq"} {
					conn, err := env.client(ctx, node)
					must(err)
					list, err := conn.Reviews().Page(ctx, client.ReviewQuery{Kind: "conflict", Record: id})
					must(err)
					if len(list.Items) != c.conflicts {
						t.Errorf("%s shows %d conflicts, want %d", node, len(list.Items), c.conflicts)
					}
					for _, a := range list.Items {
						if string(a.Lost.Value) != `"+351 22 111 1111"` || string(a.Kept.Value) != `"+351 22 222 2222"` || a.Code != crm.CodeConflict {
							t.Errorf("%s has the unexpected review item %+v", node, a)
						}
					}
				}
				must(env.nodeFailure())
				if err := env.close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
