package demo

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
)

func TestMail_SamplesReachTheBranchAndMailWorksAfterRestart(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster in real time")
	}
	ctx := t.Context()
	c, err := New(ctx, Options{Masters: 1, Sites: 1, Accounts: 5, Mail: true}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	defer func() { noError(t, c.Close()) }()
	w := c.NewWorkstation(c.Branches()[0])
	defer w.Close()
	cl, err := w.Client(c.Branches()[0])
	noError(t, err)
	var got []string
	var deal string
	threads := map[string]bool{}
	for r, err := range cl.Records().List(ctx, "activity", client.Query{Filter: "mailbox != null", Sort: "at"}) {
		noError(t, err)
		summary := r.Text("direction") + " " + r.Text("delivery") + r.Text("automatic")
		for _, link := range []string{"opportunity", "case"} {
			if r.Text(link) != "" {
				summary = link + " " + summary
			}
		}
		got, deal, threads[r.Text("thread")] = append(got, strings.TrimSpace(summary)), r.Text("opportunity"), true
	}
	want := []string{"opportunity out bounced", "opportunity in bounce", "opportunity out sent", "case in", "case out", "case in",
		"opportunity in", "opportunity out sent", "opportunity in auto_reply"}
	if diff := cmp.Diff(want, got); diff != "" || len(threads) != 3 {
		t.Fatalf("%d threads, want 3\n%s", len(threads), diff)
	}

	noError(t, c.Masters()[0].Crash())
	email, err := cl.Emails().Create(ctx, api.NewEmail{
		Entity:  "opportunity",
		Record:  deal,
		To:      []string{"bounce@example.com"},
		Subject: "Hello",
		Text:    "Hello",
	})
	noError(t, err)
	noError(t, c.Masters()[0].Start())
	noError(t, c.await(ctx, "the bounce", func() error {
		if e, err := cl.Emails().Get(ctx, email.ID); e.Delivery != "bounced" {
			return fmt.Errorf("delivery is %q (%s), %v", e.Delivery, e.DeliveryNote, err)
		}
		return nil
	}))
}
