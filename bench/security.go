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
	opAuthorize = "permission check for one field of one record, in a list of 50"
	opPassword  = "argon2id hash of a password"
	opEncrypt   = "encryption of a searchable field value"
	opDecrypt   = "decryption of a field value"
)

// security measures permission checks, password hashing and field encryption.
var security = section{
	name:       "security",
	title:      "Permissions and cryptography",
	operations: []string{opAuthorize, opPassword, opEncrypt, opDecrypt},
	measure:    (*bench).measureSecurity,
}

func (b *bench) measureSecurity(ctx context.Context) error {
	if err := b.measureAuthorization(ctx); err != nil {
		return err
	}
	passwords := auth.NewPasswords(auth.DefaultConcurrentHashes)
	want := func(out row, r result) row {
		p50 := r.measurements[ours].p50
		out.budget, out.met = "50 to 150 ms", p50 >= 50*time.Millisecond && p50 <= 150*time.Millisecond
		return out
	}
	err := b.compareAndReport(ctx, opPassword, 1, want, engine{ours, func(ctx context.Context, _ int) error {
		_, err := passwords.Hash(ctx, "gravel umbrella sonata")
		return err
	}})
	if err != nil {
		return err
	}
	return b.measureEncryption(ctx)
}

// measureEncryption measures field encryption and decryption. Each encrypted value belongs to a different
// record, so the time includes key derivation.
func (b *bench) measureEncryption(ctx context.Context) error {
	now := time.Now()
	ring, err := (*fieldcrypt.Ring)(nil).AddRoot(rand.Reader, now)
	if err != nil {
		return err
	}
	const iban, field = "ES91 2100 0418 4502 0005 1332", crm.FieldID(42)
	n := 0
	encryptNext := func() (crm.Value, error) {
		n++
		id := recordID(catalog.Account, n)
		location := fieldcrypt.Location{Entity: catalog.Account, Record: id, Field: field, Territory: crm.FirstTerritory}
		return ring.Encrypt(rand.Reader, now, location, true, iban)
	}
	err = b.compareAndReport(ctx, opEncrypt, 1, p50Budget(5*time.Microsecond), engine{ours, func(context.Context, int) error {
		_, err := encryptNext()
		return err
	}})
	if err != nil {
		return err
	}
	v, err := encryptNext()
	if err != nil {
		return err
	}
	return b.compareAndReport(ctx, opDecrypt, 1, p50Budget(5*time.Microsecond), engine{ours, func(context.Context, int) error {
		text, err := ring.Decrypt(catalog.Account, field, v)
		if err == nil && text != iban {
			err = errors.New("decryption returned the wrong plaintext")
		}
		return err
	}})
}

// measureAuthorization measures computing a user's access scope and applying it to 50 contacts.
func (b *bench) measureAuthorization(ctx context.Context) (err error) {
	if !b.selected(opAuthorize) {
		return nil
	}
	dir, err := b.subdir("permissions")
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.startMasters(ctx, 1, localHost); err != nil {
		return err
	}
	if err := errors.Join(c.createTerritories(ctx), c.createSite(ctx, "lisbon")); err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if _, err := fill(ctx, leader, smallData().linkTargets(false)); err != nil {
		return err
	}
	user := builtinEntities()[slices.IndexFunc(builtinEntities(), func(e *crm.Entity) bool { return e.ID == catalog.User })]
	assignRole := crm.Op{
		Kind:        crm.OpPatch,
		Entity:      catalog.User,
		Record:      recordID(catalog.User, 1),
		BaseVersion: crm.Version{Rev: crm.Pending - 1},
		Cells: []crm.Input{
			{Field: user.Field("roles").ID, Value: crm.ChoicesValue("shipping")},
			{Field: user.Field("site").ID, Value: crm.TextValue("lisbon")},
		},
	}
	o, err := c.commitOnLeader(ctx, crm.Request{Actor: "bench", Intent: "user.edit", Ops: []crm.Op{assignRole}})
	if err != nil {
		return err
	}
	_, err = leader.Read(ctx, crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: o.Rev}}, func(rd *store.Reader) error {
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
		r, err := b.compare(ctx, opAuthorize, 1, engine{ours, func(context.Context, int) error {
			s, err := access.Of(rd, "seller1@example.com")
			if err != nil {
				return err
			}
			for _, r := range list {
				clone := *r
				clone.Cells = slices.Clone(r.Cells) // hidden fields are removed in place
				if got, err := s.Filter(&clone); err != nil || got == nil {
					return fmt.Errorf("a contact is not visible to the user: %w", err)
				}
			}
			return nil
		}})
		if err != nil {
			return err
		}
		perField := r.measurements[ours].p50 / time.Duration(fields)
		summary := fmt.Sprintf("%s, %d fields", formatDuration(perField), fields)
		b.add(row{operation: opAuthorize, clients: 1, ours: summary, budget: "≤ 1 µs", met: perField <= time.Microsecond})
		return nil
	})
	return err
}
