package identity

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// CodeSecondProof means that the user's role demands two proofs, and his session has one.
const CodeSecondProof crm.Code = "second_proof_required"

// A Debt is what a session lacks by its user's role.
type Debt string

// The debts. No other way to sign in owes anything: a provider of OpenID asks for what it likes.
const (
	OwesNothing Debt = ""
	OwesSetUp   Debt = "set_up"  // he has a password only, and has to add a passkey or a telephone
	OwesConfirm Debt = "confirm" // he has more than the password with which he came in, and has to show it
)

// single are the ways that prove one thing.
var single = []string{"password", "invitation"}

// owes returns what the session of a person lacks. One that was there before his role demanded it goes on.
func (g *Gate) owes(ctx context.Context, who Person, s auth.Session) (Debt, error) {
	if who.strict.IsZero() || s.Made.Before(who.strict) || !slices.Contains(single, s.Way) {
		return OwesNothing, nil
	}
	all, err := g.find(ctx, "", who.ID)
	if len(all.of("passkey"))+len(all.of("totp")) > 0 {
		return OwesConfirm, err
	}
	return OwesSetUp, err
}

// Err returns why a session that owes something is not served, nil if it owes nothing.
func (d Debt) Err() error {
	message := map[Debt]string{
		OwesSetUp:   "your role asks for more than a password: add a passkey or a telephone on the page /signin/account, and go on",
		OwesConfirm: "your role asks for more than a password: confirm with your passkey on the page /signin/account, or sign in again with the code of your telephone",
	}[d]
	if message == "" {
		return nil
	}
	return &crm.Error{Code: CodeSecondProof, Item: "session", Message: message}
}

// Settle notes that the user of a session has just added what he owed, and so has shown it.
func (g *Gate) Settle(s auth.Session, way string) (Entered, error) {
	var e Entered
	var err error
	e.Secret, e.Session, err = g.cfg.Sessions.Confirm(s.ID, way, g.cfg.Now())
	return e, err
}
