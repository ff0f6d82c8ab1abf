package httpapi

import (
	"net/http"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// KeysOf describes a keyring.
func KeysOf(r *fieldcrypt.Ring, now time.Time) api.KeysText {
	out := api.KeysText{Ready: r.Current(now) != nil, Forgotten: r.Forgotten()}
	for i, x := range r.Roots() {
		current := !x.Dropped() && x.From <= now.UnixMilli() && !slices.ContainsFunc(r.Roots()[i+1:], func(y *fieldcrypt.Root) bool { return y.Only == nil && y.From <= now.UnixMilli() })
		out.Roots = append(out.Roots, api.RootText{ID: uint32(x.ID), From: time.UnixMilli(x.From).UTC(), Current: current, Part: len(x.Only), Dropped: x.Dropped()})
	}
	return out
}

// showKeys answers GET /api/v1/keys.
func (s *Server) showKeys(w http.ResponseWriter, _ *http.Request, _ Caller) error {
	return writeJSON(w, http.StatusOK, KeysOf(s.cfg.Keys.Ring(), s.now()))
}

// rotateKeys answers POST /api/v1/keys?node=: with a node only the keys that it held are made anew.
func (s *Server) rotateKeys(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "node")
	if err != nil {
		return err
	}
	if !s.cfg.Keys.Ring().Whole() {
		return elsewhere("rotate keys", "a master")
	}
	var only []crm.TerritoryID
	if node := q.text("node"); node != "" {
		n, err := nodeNumber(node)
		if err != nil {
			return err
		}
		if _, err := s.read(r, caller.Actor, func(rd *store.Reader) (err error) {
			_, only, _, err = territoriesOf(rd, n)
			return err
		}); err != nil {
			return err
		}
	}
	if err := s.cfg.Keys.Grow(only...); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, KeysOf(s.cfg.Keys.Ring(), s.now()))
}

// exportKeys answers POST /api/v1/keys/export.
func (s *Server) exportKeys(w http.ResponseWriter, r *http.Request, _ Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	var out api.Escrow
	if err := (shape{"recipient": &out.Recipient}).fill(in); err != nil {
		return err
	}
	if out.Keys, err = s.cfg.Keys.Escrow(out.Recipient); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}
