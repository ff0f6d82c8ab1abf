package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opPoint         = "point read by id, in process, one view per read"
	opPointView     = "point read by id, in process, within one view"
	opListIndexed   = "list of 50 of 100 k accounts: industry and region, by name; covered by an index"
	opListUnindexed = "list of 50 of 100 k accounts: region and size, by name; size is not indexed"
	opList          = "list of 50 contacts of an account by last, first name"
	opPage          = "record page: account, 20 newest activities with contact, open orders"
)

// measurePointReads measures reads of contacts by ID.
func (k *fixture) measurePointReads(ctx context.Context) error {
	runBaseline := func(ctx context.Context, p baselineDB, client int) error {
		n, err := p.query(ctx, client, pointSQL, nil, 1+rand.IntN(k.size.contacts))
		return checkRowCount(n, 1, err)
	}
	runTradepost := func(ctx context.Context, _ int) error {
		return k.read(ctx, func(r *store.Reader) error { return k.readRandomContact(r) })
	}
	err := k.compareAndReport(ctx, opPoint, 1, p50Budget(5*time.Microsecond), k.engines(runTradepost, runBaseline)...)
	if err != nil || !k.selected(opPointView) {
		return err
	}
	return k.read(ctx, func(r *store.Reader) error {
		runInView := func(context.Context, int) error { return k.readRandomContact(r) }
		return k.compareAndReport(ctx, opPointView, 1, p50Budget(5*time.Microsecond), k.engines(runInView, runBaseline)...)
	})
}

func (k *fixture) readRandomContact(r *store.Reader) error {
	rec, err := r.Record(catalog.Contact, recordID(catalog.Contact, 1+rand.IntN(k.size.contacts)))
	if err == nil && rec == nil {
		err = fmt.Errorf("a contact is missing")
	}
	return err
}

// checkRowCount returns err, or an error if the row count n is not want.
func checkRowCount(n, want int, err error) error {
	if err == nil && n != want {
		err = fmt.Errorf("%d rows, want %d", n, want)
	}
	return err
}

// measureLists measures lists of 50 records. Filters are parsed every time, as in the API.
func (k *fixture) measureLists(ctx context.Context) error {
	want := ratioBudget(sqliteDB, 1.2, 3)
	listQuery := func(entity, sort string, filter func() string) func(context.Context, int) error {
		return func(ctx context.Context, _ int) error {
			return k.read(ctx, func(r *store.Reader) error {
				_, err := list(r, entity, filter(), sort, 50)
				return err
			})
		}
	}
	byIndustryAndRegion := listQuery("account", "name", func() string {
		return fmt.Sprintf("industry == %q && territory == %q", industries[rand.IntN(len(industries))], territoryCode(rand.IntN(len(regions))))
	})
	err := k.compareAndReport(ctx, opListIndexed, 1, want, k.engines(byIndustryAndRegion, func(ctx context.Context, p baselineDB, client int) error {
		_, err := p.query(ctx, client, indexedListSQL, nil, industries[rand.IntN(len(industries))], regions[rand.IntN(len(regions))])
		return err
	})...)
	if err != nil {
		return err
	}
	bySize := listQuery("account", "name", func() string {
		return fmt.Sprintf("territory == %q && number_of_employees > 10000", territoryCode(rand.IntN(len(regions))))
	})
	err = k.compareAndReport(ctx, opListUnindexed, 1, want, k.engines(bySize, func(ctx context.Context, p baselineDB, client int) error {
		_, err := p.query(ctx, client, unindexedListSQL, nil, regions[rand.IntN(len(regions))], 10000)
		return err
	})...)
	if err != nil {
		return err
	}
	contacts := listQuery("contact", "last_name,first_name", func() string {
		return fmt.Sprintf("account == %q", recordID(catalog.Account, k.bigAccount()))
	})
	return k.compareAndReport(ctx, opList, 1, want, k.engines(contacts, func(ctx context.Context, p baselineDB, client int) error {
		_, err := p.query(ctx, client, listSQL, nil, k.bigAccount())
		return err
	})...)
}

func list(r *store.Reader, entity, filter, sort string, limit int) ([]*crm.Record, error) {
	s := r.Schema()
	q := query.List{Entity: s.Entity(entity), Limit: limit}
	var err error
	if q.Where, err = query.Parse(s, q.Entity, filter); err != nil {
		return nil, err
	}
	if q.Sort, err = query.ParseSort(q.Entity, sort); err != nil {
		return nil, err
	}
	page, err := r.List(q)
	return page.Records, err
}

// measureAccountPage measures the account page, which users open most often.
func (k *fixture) measureAccountPage(ctx context.Context) error {
	runTradepost := func(ctx context.Context, _ int) error {
		return k.read(ctx, func(r *store.Reader) error { return readAccountPage(r, recordID(catalog.Account, k.bigAccount())) })
	}
	return k.compareAndReport(ctx, opPage, 1, ratioBudget(sqliteDB, 1.2, 3), k.engines(runTradepost, func(ctx context.Context, p baselineDB, client int) error {
		id := k.bigAccount()
		if n, err := p.query(ctx, client, accountSQL, nil, id); err != nil || n != 1 {
			return checkRowCount(n, 1, err)
		}
		if _, err := p.query(ctx, client, timelineSQL, nil, id); err != nil {
			return err
		}
		_, err := p.query(ctx, client, openOrdersSQL, nil, id)
		return err
	})...)
}

func readAccountPage(r *store.Reader, id crm.RecordID) error {
	account, err := r.Record(catalog.Account, id)
	if err != nil || account == nil {
		return fmt.Errorf("account %s: %w", id, err)
	}
	accountFilter := fmt.Sprintf("account == %q", id)
	timeline, err := list(r, "activity", accountFilter, "-at", 20)
	if err != nil {
		return err
	}
	contact := r.Schema().Entity("activity").Field("contact").ID
	for _, a := range timeline {
		if contactLink := a.Value(contact); !contactLink.IsNull() {
			if _, err := r.Record(catalog.Contact, contactLink.Link()); err != nil {
				return err
			}
		}
	}
	_, err = list(r, "order", accountFilter+` && status in ["open", "confirmed"]`, "-order_date", 50)
	return err
}
