package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

const opCreateHTTP = "create over HTTP at a single master, one client, back to back"

// creating compares a create at a single master with the same request at a branch. Both are complete nodes
// with authentication and an audit log. They belong to different clusters and the branch is offline, so
// that neither replicates the other's writes while it is timed.
var creating = section{name: "create", title: "Create over HTTP", operations: []string{opCreateHTTP}, measure: (*bench).measureCreates}

func (b *bench) measureCreates(ctx context.Context) (err error) {
	dir, err := b.subdir("create")
	if err != nil {
		return err
	}
	single, other := &cluster{dir: filepath.Join(dir, "single"), serveHTTP: true}, &cluster{dir: filepath.Join(dir, "other"), serveHTTP: true}
	defer func() { err = errors.Join(err, single.close(), other.close()) }()
	d := smallData()
	offline, err := other.startOfflineBranch(ctx, d)
	if err := errors.Join(err, single.startLoadedMaster(ctx, nil, d)); err != nil {
		return err
	}
	atMaster, err1 := single.members[0].client()
	atBranch, err2 := offline.client()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	b.lengthenRounds(4)
	want := func(out row, r result) row {
		times := 1 / r.ratios[siteName]
		return atMost(out, times, 1.5, 1, func(v float64) string { return fmt.Sprintf("%g × the branch's time", v) })
	}
	return b.compareAndReport(ctx, opCreateHTTP, 1, want,
		engine{ours, func(ctx context.Context, _ int) error {
			return create(ctx, atMaster, "activity", activityFields(), "committed")
		}},
		engine{siteName, func(ctx context.Context, _ int) error {
			return create(ctx, atBranch, "activity", activityFields(), "local")
		}})
}

// startLoadedMaster starts a single master on host h, or on this machine if h is nil. It commits the data set
// and a site for a branch.
func (c *cluster) startLoadedMaster(ctx context.Context, h *simnet.Host, d *data) error {
	m, err := c.join(ctx, "m1", auth.RoleMaster, headOffice, c.env(h))
	if err != nil {
		return err
	}
	if err := c.createTerritories(ctx); err != nil {
		return err
	}
	if err := c.createSite(ctx, siteName); err != nil {
		return err
	}
	_, err = fill(ctx, m.Master(), d.items(builtinEntities()))
	return err
}

// startOfflineBranch starts a branch with the data set, and stops its master.
func (c *cluster) startOfflineBranch(ctx context.Context, d *data) (*member, error) {
	if err := c.startLoadedMaster(ctx, nil, d); err != nil {
		return nil, err
	}
	if _, err := c.startBranch(ctx, siteName, nil); err != nil {
		return nil, err
	}
	return c.members[1], c.members[0].stop()
}

// client returns an administrator's client for the node's HTTP API.
func (m *member) client() (*client.Client, error) {
	token, err := m.AdminToken()
	return &client.Client{BaseURL: "http://" + m.HTTPAddr(), Token: token}, err
}

// activityFields returns the request body for the same activity as newActivity.
func activityFields() map[string]any {
	return map[string]any{
		"owner":   recordID(catalog.User, 1).String(),
		"kind":    "call",
		"subject": "quarterly renewal pricing question",
		"body":    activityBody,
		"at":      "2026-01-31T10:00:00Z",
		"account": recordID(catalog.Account, 1+rand.IntN(bigAccounts)).String(),
		"contact": recordID(catalog.Contact, 1).String(),
		"done":    false,
	}
}

// create creates a record over HTTP. It fails unless the response reports the edit as saved at the given
// stage, "local" or "committed".
func create(ctx context.Context, c *client.Client, entity string, fields map[string]any, saved string) error {
	var got api.WriteResult
	if err := c.Do(ctx, http.MethodPost, "/api/v1/"+entity, fields, &got); err != nil {
		return err
	}
	if got.Saved != saved || got.Outcome != nil && got.Outcome.Kind != "accepted" {
		return fmt.Errorf("the %s was saved as %q with outcome %+v, want %q", entity, got.Saved, got.Outcome, saved)
	}
	return nil
}
