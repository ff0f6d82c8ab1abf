package app

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

var reservedTerritories = map[crm.TerritoryID]api.CoveredTerritory{
	crm.Shared:     {Code: string(crm.HomeShared), Name: "Shared"},
	crm.HeadOffice: {Code: string(crm.HomeHeadOffice), Name: "Head office"},
}

// Basis returns the basis of a result that summarizes records of the entities. It describes the first entity of which
// the caller can read only a part at this node. Entities that are hidden from the caller are skipped.
func (rd *Reader) Basis(entities ...crm.EntityID) (api.Basis, error) {
	branch := rd.App.cfg.Site
	if rd.App.cfg.Master {
		branch = ""
	}
	for _, id := range entities {
		e := rd.Schema().EntityByID(id)
		if e == nil {
			continue
		}
		c, territories, err := rd.Coverage(e, branch)
		if err != nil {
			return api.Basis{}, err
		}
		if c.Territories != nil || c.Owners != access.None {
			return api.Basis{Coverage: toAPICoverage(c, territories)}, nil
		}
	}
	return api.Basis{}, nil
}

func toAPICoverage(c access.Coverage, territories map[crm.TerritoryID]*crm.Record) *api.Coverage {
	out := new(api.Coverage)
	if c.Owners != access.None {
		out.Owners = c.Owners.String()
	}
	if c.ByRole {
		out.LimitedBy = "role"
	} else if c.Territories != nil {
		out.LimitedBy = "branch"
	}
	for _, id := range c.Territories {
		t, reserved := reservedTerritories[id]
		if !reserved {
			t.Code = territories[id].Value(crm.TerritoryCode).Str()
			t.Name = cmp.Or(territories[id].Value(crm.TerritoryName).Str(), t.Code)
		}
		out.Territories = append(out.Territories, t)
	}
	slices.SortFunc(out.Territories, func(a, b api.CoveredTerritory) int { return cmp.Compare(a.Code, b.Code) })
	return out
}

// SitesBehind returns the sorted names of the branches that hold one of the territories, and are offline or still
// uploading edits. Only a master knows them; a branch returns none. Do not call it within a read.
func (a *App) SitesBehind(territories []crm.TerritoryID) ([]string, error) {
	if a.cfg.SitesBehind == nil {
		return nil, nil
	}
	return a.cfg.SitesBehind(territories)
}
