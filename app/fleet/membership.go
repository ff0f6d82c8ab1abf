package fleet

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A Site is the input of a use case about one site.
type Site struct {
	Name string `path:"site" doc:"Name of the site"`
}

// ChangeSiteInput is the input of ChangeSite.
type ChangeSiteInput struct {
	Site
	Body api.SiteChange
}

// RenameTerritoryInput is the input of RenameTerritory.
type RenameTerritoryInput struct {
	Code string `path:"code" doc:"Code of the territory"`
	Body api.TerritoryChange
}

// AddSite adds a site. The error has crm.CodeNotFound if one of its territories does not exist.
func AddSite(ctx context.Context, c *app.Call, in api.NewSite) (app.Written, error) {
	return changeMembership(ctx, c, "site.add", func(rd *app.Reader) ([]crm.Op, error) {
		cells, err := siteCells(rd, in.SiteSettings, in.Territories)
		name := crm.Input{Field: crm.SiteName, Value: crm.TextValue(in.Name)}
		territories := crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(in.Territories...)}
		cells = append(cells, name, territories)
		return createOps(rd, crm.EntitySite, cells...), err
	})
}

// ChangeSite changes the settings of a site, and grants or revokes territories, in one edit.
func ChangeSite(ctx context.Context, c *app.Call, in ChangeSiteInput) (app.Written, error) {
	return changeMembership(ctx, c, "site.update", func(rd *app.Reader) ([]crm.Op, error) {
		cells, err := siteCells(rd, in.Body.SiteSettings, in.Body.Grant)
		if err != nil {
			return nil, err
		}
		site, err := findSite(rd, in.Name)
		if err != nil {
			return nil, err
		}
		var ops []crm.Op
		if len(cells) > 0 {
			ops = append(ops, opOn(site, crm.OpPatch, cells...))
		}
		if len(in.Body.Grant) > 0 {
			ops = append(ops, opOn(site, crm.OpSetAdd, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(in.Body.Grant...)}))
		}
		for _, code := range in.Body.Revoke {
			if !slices.Contains(site.Value(crm.SiteTerritories).Set(), code) {
				return nil, &crm.Error{
					Code:    crm.CodeNotFound,
					Item:    app.Truncate(code),
					Message: "the site does not hold this territory; run `tradepost site list` to see its territories",
				}
			}
		}
		if len(in.Body.Revoke) > 0 {
			ops = append(ops, opOn(site, crm.OpSetRemove, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(in.Body.Revoke...)}))
		}
		if len(ops) == 0 {
			return nil, app.Invalid("body", "the edit changes nothing")
		}
		return ops, nil
	})
}

// RemoveSite removes a site. The error has crm.CodeGuard if it is still in use or a rollout is in progress.
func RemoveSite(ctx context.Context, c *app.Call, in Site) (app.Written, error) {
	return changeMembership(ctx, c, "site.remove", func(rd *app.Reader) ([]crm.Op, error) {
		site, err := findSite(rd, in.Name)
		if err != nil {
			return nil, err
		}
		return []crm.Op{opOn(site, crm.OpDelete)}, nil
	})
}

// AddTerritory adds a territory.
func AddTerritory(ctx context.Context, c *app.Call, in api.NewTerritory) (app.Written, error) {
	return changeMembership(ctx, c, "territory.add", func(rd *app.Reader) ([]crm.Op, error) {
		return territoryOps(rd, in)
	})
}

func territoryOps(rd *app.Reader, in api.NewTerritory) ([]crm.Op, error) {
	if isReservedTerritory(in.Code) {
		return nil, app.Invalid("code", "%q is reserved; choose another code", in.Code)
	}
	code := crm.Input{Field: crm.TerritoryCode, Value: crm.TextValue(in.Code)}
	name := crm.Input{Field: crm.TerritoryName, Value: crm.TextValue(in.Name)}
	return createOps(rd, crm.EntityTerritory, code, name), nil
}

func isReservedTerritory(code string) bool {
	code = crm.FoldCase(code)
	return code == crm.FoldCase(string(crm.HomeShared)) || code == crm.FoldCase(string(crm.HomeHeadOffice))
}

// RenameTerritory changes the display name of a territory.
func RenameTerritory(ctx context.Context, c *app.Call, in RenameTerritoryInput) (app.Written, error) {
	return changeMembership(ctx, c, "territory.rename", func(rd *app.Reader) ([]crm.Op, error) {
		territory, err := findTerritory(rd, in.Code)
		if err != nil {
			return nil, err
		}
		return []crm.Op{opOn(territory, crm.OpPatch, crm.Input{Field: crm.TerritoryName, Value: crm.TextValue(in.Body.Name)})}, nil
	})
}

// changeMembership commits the ops that build returns, which must all be on one record, and returns that record.
// The edit is rejected unless this node is a master.
func changeMembership(ctx context.Context, c *app.Call, intent string, build func(*app.Reader) ([]crm.Op, error)) (app.Written, error) {
	c.MembershipOperation = true
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		ops, err := build(rd)
		if err != nil {
			return err
		}
		ed.Result.Created = ops[0].Kind == crm.OpCreate
		ed.AddToResult(rd.Schema().EntityByID(ops[0].Entity), ops[0].Record)
		return ed.SetOps(rd, intent, ops)
	})
}

func createOps(rd *app.Reader, e crm.EntityID, cells ...crm.Input) []crm.Op {
	cells = slices.DeleteFunc(cells, func(c crm.Input) bool { return c.Value.IsNull() })
	return []crm.Op{opOn(&crm.Record{Entity: e, ID: rd.App.NewID()}, crm.OpCreate, cells...)}
}

func opOn(r *crm.Record, kind crm.OpKind, cells ...crm.Input) crm.Op {
	app.SortInputs(cells)
	return crm.Op{Kind: kind, Entity: r.Entity, Record: r.ID, Cells: cells}
}

// siteCells returns the cells for the settings that are present. It checks that the default territory and the
// granted ones exist.
func siteCells(rd *app.Reader, s api.SiteSettings, granted []string) (cells []crm.Input, err error) {
	if s.HomeTerritory != nil && *s.HomeTerritory != "" {
		granted = append(slices.Clone(granted), *s.HomeTerritory)
	}
	for _, code := range granted {
		if crm.FoldCase(code) == crm.FoldCase(string(crm.HomeHeadOffice)) {
			return nil, app.Invalid("territories", "only the masters hold %q; choose another territory", code)
		}
		if _, err := findTerritory(rd, code); err != nil && code != string(crm.HomeShared) {
			return nil, err
		}
	}
	texts := map[crm.FieldID]*string{
		crm.SiteCity:     s.City,
		crm.SiteCountry:  s.Country,
		crm.SiteLanguage: s.Language,
		crm.SiteTimeZone: s.TimeZone,
		crm.SiteHome:     s.HomeTerritory,
	}
	for f, text := range texts {
		if text != nil {
			cells = append(cells, crm.Input{Field: f, Value: crm.TextValue(*text)})
		}
	}
	if s.DelegatedRoles != nil {
		cells = append(cells, crm.Input{Field: crm.SiteDelegatedRoles, Value: crm.ChoicesValue(*s.DelegatedRoles...)})
	}
	if s.SignInFor != nil {
		cells = append(cells, crm.Input{Field: crm.SiteSignInFor, Value: crm.ChoicesValue(*s.SignInFor...)})
	}
	for f, n := range map[crm.FieldID]*int{crm.SiteLeaseHours: s.LeaseHours, crm.SiteFileCacheMB: s.FileCacheMB, crm.SiteFileRateKbps: s.FileRateKbps} {
		if n != nil {
			cells = append(cells, crm.Input{Field: f, Value: crm.IntegerValue(int64(*n))})
		}
	}
	return cells, nil
}

func findNode(rd *app.Reader, n crm.NodeID) (*crm.Record, error) {
	return find(rd, crm.EntityNode, crm.NodeNumber, crm.IntegerValue(int64(n)), "no such node; run `tradepost node list` to see all nodes")
}

func findSite(rd *app.Reader, name string) (*crm.Record, error) {
	return find(rd, crm.EntitySite, crm.SiteName, crm.TextValue(name), "no such site; run `tradepost site list` to see all sites")
}

func findTerritory(rd *app.Reader, code string) (*crm.Record, error) {
	return find(rd, crm.EntityTerritory, crm.TerritoryCode, crm.TextValue(code), "no such territory; run `tradepost territory list` to see all territories")
}

// find returns the live record whose indexed field has the value. If there is none, the error has
// crm.CodeNotFound and the given message.
func find(rd *app.Reader, entity crm.EntityID, f crm.FieldID, v crm.Value, notFound string) (*crm.Record, error) {
	e := rd.Schema().EntityByID(entity)
	id, ok, err := rd.Lookup(e, e.FieldByID(f), v)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(v.String()), Message: notFound}
	}
	return rd.Record(entity, id)
}
