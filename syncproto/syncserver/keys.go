package syncserver

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Entitled returns the territories of which a caller may have the keys of sealed fields: those
// that a replica's site holds; nil, which is all, of a master. The error says why it may have none.
func (s *Server) Entitled(id auth.Identity) ([]crm.TerritoryID, error) {
	st, err := s.Standing(crm.NodeID(id.Node))
	if err == nil {
		err = st.Belongs(id)
	}
	if err != nil || id.Role == auth.RoleMaster {
		return nil, err
	}
	out := []crm.TerritoryID{crm.Shared}
	for _, g := range st.Roster.Sites[id.Site].Grants {
		out = append(out, g.Territory)
	}
	return out, nil
}
