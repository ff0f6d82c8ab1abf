package channel_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// An interruptedNode fails after a number of edits by the actor "operator".
type interruptedNode struct {
	app.Node
	edits int
}

func (n *interruptedNode) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	if req.Actor != "operator" {
		return n.Node.Commit(ctx, req)
	}
	if n.edits--; n.edits < 0 {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Message: "interrupted"}
	}
	return n.Node.Commit(ctx, req)
}

// Wherever a mail merge or a fax is interrupted, retries leave one activity with one file per recipient.
func TestDocuments_Retry(t *testing.T) {
	if testing.Short() {
		t.Skip("renders many PDFs")
	}
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		_, err := master.Client.Records().Create(t.Context(), "message_template", api.Fields{"name": "Bad", "body": "{{ nope }}"}, 0)
		if crm.CodeOf(err) != crm.CodeUnknownField {
			t.Errorf("a template with an unknown merge field: got %v", err)
		}
		for i, n := range []*servertest.Node{master, branch} {
			var ids []string
			for range 2 {
				address := map[string]string{"street": "Rua 1", "city": "Porto"}
				account := api.Fields{"name": "Acme", "fax": "+33123456789", "billing_address": address}
				created, err := n.Client.Records().Create(t.Context(), "account", account, 0)
				must(t, err)
				ids = append(ids, created.Item.ID)
			}
			for edits := range 4 {
				text := api.MergeText{Subject: fmt.Sprint(i, edits), HTML: "Hello"}
				for _, allowed := range []int{edits, 100, 0} { // the last attempt must have nothing to do
					call := func(kind string) *app.Call {
						n.Wrap(&interruptedNode{n.Backend(), allowed})
						key, err := app.NewIdempotencyKey(kind + text.Subject)
						must(t, err)
						c := &app.Call{App: n.App(), Caller: app.Caller{Actor: "operator", Channel: app.API, IdempotencyKey: key}, Consistency: app.Local}
						c.BeginAudit(app.Operation{Policy: app.AuditAction, Action: kind}, c.App.Now())
						return c
					}
					var r document.Renderer
					letters := document.Input[api.MailMergeRequest]{
						Body: api.MailMergeRequest{Entity: "account", Records: ids, MergeText: text},
					}
					_, letterErr := r.CreateLetters(t.Context(), call("letter"), letters)
					fax := api.FaxRequest{Entity: "account", Record: ids[0], MergeText: text}
					_, faxErr := r.SendFax(t.Context(), call("fax"), document.Input[api.FaxRequest]{Body: fax})
					n.Wrap(n.Backend())
					if allowed != edits {
						must(t, letterErr)
						must(t, faxErr)
					} else if edits > 0 && !strings.Contains(fmt.Sprint(letterErr), "interrupted") {
						t.Fatalf("after %d edits: got %v, want an interruption", edits, letterErr)
					}
				}
				filter := fmt.Sprintf(`subject == %q && (kind == "letter" || delivery != "draft")`, text.Subject)
				page, _, err := n.Client.Records().Page(t.Context(), "activity", client.Query{Filter: filter})
				if err != nil || len(page.Items) != 3 {
					t.Fatalf("after %d edits: got %d activities and error %v, want two letters and a fax", edits, len(page.Items), err)
				}
				for _, activity := range page.Items {
					if files, err := n.Client.Files().List(t.Context(), "activity", activity.ID); len(files) != 1 {
						t.Errorf("after %d edits: got %d files and error %v", edits, len(files), err)
					}
				}
			}
			request := api.MailMergeRequest{Entity: "account", Records: ids, MergeText: api.MergeText{HTML: "Hello"}}
			n.CallTwice(t, ids[0], func(c *client.Client) (any, error) {
				out, err := c.Documents().CreateLetters(t.Context(), request)
				return out.Letters, err
			})
			request.HTML = "Goodbye"
			if _, err := n.Client.WithIdempotencyKey(ids[0]).Documents().CreateLetters(t.Context(), request); crm.CodeOf(err) != crm.CodeKeyReused {
				t.Errorf("another request with the same key: got %v", err)
			}
		}
	})
}
