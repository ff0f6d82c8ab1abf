package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A listNode is a complete branch node whose master is stopped, so that its edits stay pending.
type listNode struct {
	cluster
	data   listData
	branch *member
	seller client.Client // has the built-in sales role
}

// start starts the master, and sets up the schema and the exchange rates.
func (n *listNode) start(ctx context.Context) error {
	if err := n.startMasters(ctx, 1, localHost); err != nil {
		return err
	}
	head := n.members[0]
	admin, err := head.client()
	if err := errors.Join(err, n.createTerritories(ctx), n.createSite(ctx, siteName)); err != nil {
		return err
	}
	var changed api.SchemaChangeResult
	if err := admin.Do(ctx, http.MethodPost, "/api/v1/schema", json.RawMessage(listSchemaSpec), &changed); err != nil {
		return err
	}
	afterChange := crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: changed.Version}}
	_, err = head.Master().Read(ctx, afterChange, func(r *store.Reader) error { n.data.entities = r.Schema().Entities; return nil })
	if err != nil {
		return err
	}
	for currency, rate := range listRates {
		fields := map[string]any{"currency": currency, "rate": rate, "valid_from": formatDate(0)}
		if err := create(ctx, admin, "exchange_rate", fields, "committed"); err != nil {
			return err
		}
	}
	return nil
}

// load loads the data set through the master, syncs the branch and stops the master.
func (n *listNode) load(ctx context.Context) error {
	head := n.members[0]
	records, err := fill(ctx, head.Master(), n.data.items)
	if err != nil {
		return err
	}
	if n.branch, err = n.bootstrapBranch(ctx, records); err != nil {
		return err
	}
	admin, err := n.branch.client()
	if err != nil {
		return err
	}
	var token api.UserToken
	err = admin.Do(ctx, http.MethodPost, fmt.Sprintf("/api/v1/user/%s/token", recordID(catalog.User, 1)), nil, &token)
	n.seller.Token = token.Token
	return errors.Join(err, head.stop())
}

// restart returns when the branch is ready again and the user has a connection.
func (n *listNode) restart(ctx context.Context) error {
	if err := n.branch.stop(); err != nil {
		return err
	}
	if err := n.branch.start(n.env(nil)); err != nil {
		return err
	}
	if err := n.branch.awaitReady(ctx); err != nil {
		return err
	}
	n.seller.BaseURL = "http://" + n.branch.HTTPAddr()
	return n.fetch(ctx, "/readyz")
}

// warmUp waits for the columns that a request has asked for, and repeats the request to fill their caches.
func (n *listNode) warmUp(ctx context.Context, path string) error {
	err := poll(ctx, func() error {
		if len(n.branch.App().Columns().Deferred()) > 0 {
			return errors.New("the columns are still loading")
		}
		return nil
	})
	return errors.Join(err, n.fetch(ctx, path))
}

// setEmployees edits an account at the branch.
func (n *listNode) setEmployees(ctx context.Context, account, employees int) error {
	op := crm.Op{Kind: crm.OpPatch, Entity: catalog.Account, Record: recordID(catalog.Account, account)}
	_, err := n.branch.Replica().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		rec, err := r.Record(op.Entity, op.Record)
		if err != nil || rec == nil {
			return errors.Join(fmt.Errorf("the branch did not return account %d", account), err)
		}
		f := r.Schema().EntityByID(op.Entity).Field("number_of_employees")
		op.BaseVersion, op.Cells = r.Version(rec), []crm.Input{{Field: f.ID, Value: crm.IntegerValue(int64(employees))}}
		return nil
	})
	if err == nil {
		_, err = n.branch.Replica().Commit(ctx, crm.Request{Actor: "bench", Intent: "account.edit", Ops: []crm.Op{op}})
	}
	return err
}

// fetch reads a response without decoding it.
func (n *listNode) fetch(ctx context.Context, path string) error {
	resp, err := n.seller.Stream(ctx, path)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return errors.Join(err, resp.Body.Close())
}

// answer returns the IDs of a list in order, or the sorted rows of a report as folded text.
func (n *listNode) answer(ctx context.Context, path string) (lines []string, err error) {
	var got struct {
		Items []struct{ ID string }
		Rows  [][]any
	}
	if err := n.seller.Do(ctx, http.MethodGet, path, nil, &got); err != nil {
		return nil, err
	}
	for _, cells := range got.Rows {
		lines = append(lines, crm.FoldText(strings.Join(mapSlice(cells, formatReportCell), " ")))
	}
	slices.Sort(lines)
	for _, it := range got.Items {
		lines = append(lines, it.ID)
	}
	return lines, nil
}

func formatReportCell(cell any) string {
	switch v := cell.(type) {
	case map[string]any:
		return fmt.Sprint(v["amount"])
	case float64:
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprint(cell)
}
