package syncserver

import (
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
