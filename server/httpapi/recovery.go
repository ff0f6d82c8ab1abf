package httpapi

import (
	"net/http"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// recovery answers POST /api/v1/node/{id}/recovery: the body has the lock that the branch shows, the
// header Tradepost-Reason says why. Both are on the witness's disk before.
func (s *Server) recovery(w http.ResponseWriter, r *http.Request, caller Caller) error {
	in, err := readObject(w, r)
	if err != nil {
		return err
	}
	var text string
	if err := (shape{"lock": &text}).fill(in); err != nil {
		return err
	}
	lock, err := fscrypt.ParseLock(text)
	if err != nil {
		return err
	}
	if strings.TrimSpace(r.Header.Get(api.HeaderReason)) == "" {
		return app.Invalid(api.HeaderReason, "say who has asked for the key, and why; it is kept with your name")
	}
	ring := s.cfg.Keys.Ring()
	if !ring.Whole() {
		return elsewhere("make recovery key", "a master")
	}
	id, err := pathID(r)
	if err != nil {
		return err
	}
	var node *crm.Record
	if _, err := s.read(r, caller.Actor, func(rd *store.Reader) (err error) {
		_, node, err = app.LiveRecord(rd, "node", id)
		return err
	}); err != nil {
		return err
	}
	out := api.Recovery{Node: crm.NodeID(node.Value(crm.NodeNumber).Int()), Lock: lock.String()}
	if node.Value(crm.NodeStatus).Str() == "removed" {
		return &crm.Error{Code: crm.CodeRemoved, Op: "make recovery key", Item: node.Value(crm.NodeSite).Str(), Message: "the node was removed, so its vault stays shut"}
	}
	key, ok := ring.VaultKey(out.Node, fieldcrypt.RootID(lock.Root), lock.Turn)
	if !ok {
		return &crm.Error{Code: crm.CodeNotFound, Op: "make recovery key", Item: out.Lock, Message: "there is no such lock: have the branch read its two numbers to you again"}
	}
	out.Key = fscrypt.Key(key).String()
	return writeJSON(w, http.StatusOK, out)
}
