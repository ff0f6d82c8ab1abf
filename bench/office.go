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

// An office is a node with the sample company's records that serves browsers. Its directory is
// filled once, and used again by later runs.
type office struct {
	cluster
	records int // at least
}

// serveOffice serves an office until the context ends. It prints the address and the file of the
// admin's token.
func serveOffice(ctx context.Context, dir string, records int) (err error) {
	o := &office{cluster: cluster{dir: dir}, records: records}
	defer func() { err = errors.Join(err, o.close()) }()
	if err := o.open(ctx); err != nil {
		return err
	}
	m := o.members[0]
	fmt.Println("http://"+m.HTTPAddr(), filepath.Join(m.settings.Dir, "admin.token"))
	<-ctx.Done()
	return nil
}

func (o *office) open(ctx context.Context) error {
	env := o.env(nil)
	env.NoHTTP = false
	known := filepath.Join(o.dir, fmt.Sprintf("filled-%d.json", o.records)) // the node's settings, once it has all records
	text, err := os.ReadFile(known)
	if err == nil {
		m := &member{role: auth.RoleMaster}
		if err := json.Unmarshal(text, &m.settings); err != nil {
			return err
		}
		o.members = append(o.members, m)
		return errors.Join(m.start(env), m.ready(ctx))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.RemoveAll(o.dir); err != nil {
		return err
	}
	m, err := o.join(ctx, headOffice, auth.RoleMaster, headOffice, env)
	if err != nil {
		return err
	}
	if err := errors.Join(m.ready(ctx), o.fill(ctx)); err != nil {
		return err
	}
	text, err = json.Marshal(m.settings)
	return errors.Join(err, os.WriteFile(known, text, 0o600))
}

// fill makes the sample company's customers, many at a time, until there are enough records.
func (o *office) fill(ctx context.Context) error {
	leader, err := o.leader(ctx)
	if err != nil {
		return err
	}
	if err := o.territories(ctx); err != nil {
		return err
	}
	var sites []sample.Site
	for i, at := range []sample.Site{{City: "Lisbon", Country: "PT"}, {City: "Lyon", Country: "FR"}, {City: "Leeds", Country: "GB"}} {
		at.Name, at.Territory = at.City, territory(i)
		sites = append(sites, at)
	}
	company := sample.New(42, o.records, sites, time.Now()) // more accounts than are needed
	for req := range company.Shared() {
		if _, err := commit(ctx, leader, req); err != nil {
			return err
		}
	}
	return o.customers(ctx, leader, company)
}

func (o *office) customers(ctx context.Context, leader *master.Master, company *sample.Data) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slots := make(chan struct{}, 64)
	var wg sync.WaitGroup
	for made, n := 0, 0; made < o.records && ctx.Err() == nil; n++ {
		var account []crm.Request // the later ones refer to the first
		for req := range company.Accounts(n, n+1) {
			account = append(account, req)
			made += len(req.Ops)
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			for _, req := range account {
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
