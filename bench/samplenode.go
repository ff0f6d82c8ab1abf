package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// A sampleNode is a node that serves the sample company's records to browsers. Its directory is populated
// once and reused by later runs.
type sampleNode struct {
	cluster
	records int // minimum number of records
}

// serveSampleNode runs a sampleNode until ctx is done. It prints the node's URL and the path of the admin
// token file.
func serveSampleNode(ctx context.Context, dir string, records int) (err error) {
	node := &sampleNode{cluster: cluster{dir: dir}, records: records}
	defer func() { err = errors.Join(err, node.close()) }()
	if err := node.open(ctx); err != nil {
		return err
	}
	m := node.members[0]
	fmt.Println("http://"+m.HTTPAddr(), filepath.Join(m.settings.Dir, "admin.token"))
	<-ctx.Done()
	return nil
}

func (node *sampleNode) open(ctx context.Context) error {
	env := node.env(nil)
	env.NoHTTP = false
	settingsPath := filepath.Join(node.dir, fmt.Sprintf("filled-%d.json", node.records)) // the node's settings, written once all records are loaded
	text, err := os.ReadFile(settingsPath)
	if err == nil {
		m := &member{role: auth.RoleMaster}
		if err := json.Unmarshal(text, &m.settings); err != nil {
			return err
		}
		node.members = append(node.members, m)
		return errors.Join(m.start(env), m.awaitReady(ctx))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.RemoveAll(node.dir); err != nil {
		return err
	}
	m, err := node.join(ctx, headOffice, auth.RoleMaster, headOffice, env)
	if err != nil {
		return err
	}
	if err := errors.Join(m.awaitReady(ctx), node.fill(ctx)); err != nil {
		return err
	}
	text, err = json.Marshal(m.settings)
	return errors.Join(err, os.WriteFile(settingsPath, text, 0o600))
}

// fill creates the sample company's customers concurrently until there are enough records.
func (node *sampleNode) fill(ctx context.Context) error {
	leader, err := node.leader(ctx)
	if err != nil {
		return err
	}
	if err := node.createTerritories(ctx); err != nil {
		return err
	}
	var sites []sample.Site
	for i, site := range []sample.Site{{City: "Lisbon", Country: "PT"}, {City: "Lyon", Country: "FR"}, {City: "Leeds", Country: "GB"}} {
		site.Name, site.Territory = site.City, territoryCode(i)
		sites = append(sites, site)
	}
	company := sample.New(42, node.records, sites, time.Now()) // node.records is an upper bound on the number of accounts needed
	for req := range company.Shared() {
		if _, err := commit(ctx, leader, req); err != nil {
			return err
		}
	}
	return node.createCustomers(ctx, leader, company)
}

func (node *sampleNode) createCustomers(ctx context.Context, leader *master.Master, company *sample.Data) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slots := make(chan struct{}, 64)
	var wg sync.WaitGroup
	for created, n := 0, 0; created < node.records && ctx.Err() == nil; n++ {
		var requests []crm.Request // committed in order, because later requests refer to records that the first creates
		for req := range company.Accounts(n, n+1) {
			requests = append(requests, req)
			created += len(req.Ops)
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			for _, req := range requests {
				if _, err := commit(ctx, leader, req); err != nil {
					cancel(fmt.Errorf("account %d: %w", n, err))
					return
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}
