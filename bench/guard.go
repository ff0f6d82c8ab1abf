package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	opAuthorise = "rights to one field of one record, in a list of 50"
	opPassword  = "argon2id hash of a password"
	opSeal      = "sealing a value that can be looked for"
	opOpen      = "opening a sealed value"
)

// guarding measures what keeps people from what they may not see.
var guarding = section{operations: []string{opAuthorise, opPassword, opSeal, opOpen}, measure: (*bench).measureGuards}

func (b *bench) measureGuards(ctx context.Context) error {
	if err := b.authorise(ctx); err != nil {
		return err
	}
	passwords := auth.NewPasswords()
	want := budget{"50 to 150 ms", func(r result) bool {
		p50 := r.figures[ours].p50
		return p50 >= 50*time.Millisecond && p50 <= 150*time.Millisecond
	}}
	err := b.contest(ctx, opPassword, 1, want, side{ours, func(ctx context.Context, _ int) error {
		_, err := passwords.Hash(ctx, "gravel umbrella sonata")
		return err
	}})
	if err != nil {
		return err
	}
	return b.seals(ctx)
}

// seals has a record of its own for each value, whose key is derived.
func (b *bench) seals(ctx context.Context) error {
	now := time.Now()
	ring, err := (*fieldcrypt.Ring)(nil).Grow(rand.Reader, now)
	if err != nil {
		return err
	}
	const account, field = "ES91 2100 0418 4502 0005 1332", crm.FieldID(42)
	n := 0
	next := func() (crm.Value, error) {
		n++
		return ring.Seal(rand.Reader, now, fieldcrypt.Place{Entity: catalog.Account, Record: recordID(catalog.Account, n), Field: field, Territory: crm.FirstTerritory}, true, account)
	}
	err = b.contest(ctx, opSeal, 1, within(5*time.Microsecond), side{ours, func(context.Context, int) error {
		_, err := next()
		return err
	}})
	if err != nil {
		return err
	}
	v, err := next()
	if err != nil {
		return err
	}
	return b.contest(ctx, opOpen, 1, within(5*time.Microsecond), side{ours, func(context.Context, int) error {
		text, err := ring.Open(catalog.Account, field, v)
		if err == nil && text != account {
			err = errors.New("another text was opened")
		}
		return err
	}})
}

// authorise finds out what somebody may see, and shows him 50 contacts.
func (b *bench) authorise(ctx context.Context) (err error) {
	if !b.wants(opAuthorise) {
		return nil
	}
	dir, err := b.subdir("rights")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.masters(ctx, 1, local); err != nil {
		return err
	}
	if err := errors.Join(c.territories(ctx), c.site(ctx, "lisbon")); err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if _, err := fill(ctx, leader, fewData().few(false)); err != nil {
		return err
	}
	user := stock()[slices.IndexFunc(stock(), func(e *crm.Entity) bool { return e.ID == catalog.User })]
	packer := crm.Op{Kind: crm.OpPatch, Entity: catalog.User, Record: recordID(catalog.User, 1), Seen: crm.Token{Rev: crm.Pending - 1},
		Cells: []crm.Input{{Field: user.Field("roles").ID, Value: crm.ChoicesValue("shipping")}, {Field: user.Field("site").ID, Value: crm.TextValue("lisbon")}}}
	o, err := c.decide(ctx, crm.Request{Actor: "bench", Intent: "user.edit", Ops: []crm.Op{packer}})
	if err != nil {
		return err
	}
	_, err = leader.Read(ctx, crm.Demand{Level: crm.Session, Session: crm.Mark{Rev: o.Rev}}, func(rd *store.Reader) error {
		var list []*crm.Record
		fields := 0
		for r, err := range rd.Scan(rd.Schema().EntityByID(catalog.Contact)) {
			if err != nil {
				return err
			}
			if list, fields = append(list, r), fields+len(r.Cells); len(list) == 50 {
				break
			}
		}
		r, err := b.race(ctx, opAuthorise, 1, side{ours, func(context.Context, int) error {
			s, err := access.Of(rd, "seller1@example.com")
			if err != nil {
				return err
			}
			for _, r := range list {
				shown := *r
				shown.Cells = slices.Clone(r.Cells) // what is hidden is taken out
				if got, err := s.Show(&shown); err != nil || got == nil {
					return fmt.Errorf("a contact is not shown: %w", err)
				}
			}
			return nil
		}})
		if err != nil {
			return err
		}
		each := r.figures[ours].p50 / time.Duration(fields)
		b.add(row{operation: opAuthorise, clients: 1, ours: fmt.Sprintf("%s, %d fields", span(each), fields), budget: "≤ 1 µs", met: each <= time.Microsecond})
		return nil
	})
	return err
}
