package syncserver

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// KeyTerritories returns the territories whose field encryption keys the caller may have. For a replica,
// these are the territories of its site. For a master it returns nil, meaning all. It returns an error if
// the caller may have none.
func (s *Server) KeyTerritories(id auth.Identity) ([]crm.TerritoryID, error) {
	st, err := s.NodeStatus(crm.NodeID(id.Node))
	if err == nil {
		err = st.CheckMember(id)
	}
	if err != nil || id.Role == auth.RoleMaster {
		return nil, err
	}
	out := []crm.TerritoryID{crm.Shared}
	for _, g := range st.Membership.Sites[id.Site].Grants {
		out = append(out, g.Territory)
	}
	return out, nil
}

// keyVersion returns Heartbeat.KeyVersion for a replica: a hash of this node's keys and of the replica's
// territories. It returns 0 if the replica cannot get keys from this node.
func (s *Server) keyVersion(id auth.Identity) uint32 {
	if s.cfg.KeyFingerprint == nil {
		return 0
	}
	territories, err := s.KeyTerritories(id)
	if err != nil {
		return 0
	}
	b := binary.BigEndian.AppendUint64(nil, s.cfg.KeyFingerprint())
	for _, t := range territories {
		b = binary.BigEndian.AppendUint32(b, uint32(t))
	}
	sum := sha256.Sum256(b)
	return max(1, binary.BigEndian.Uint32(sum[:]))
}
