package crm

import "cmp"

// HomeOfSite returns the default territory of the site with that name. ok is false if there is no such site, or it has
// no territory.
func HomeOfSite(v View, name string) (t TerritoryID, ok bool, err error) {
	site, err := SiteByName(v, name)
	if site == nil || err != nil {
		return 0, false, err
	}
	return v.TerritoryByCode(cmp.Or(site.Value(SiteHome).Str(), cmp.Or(site.Value(SiteTerritories).Set()...)))
}

// SiteReceives reports whether the node at which a site's users work has the records of a territory. That is false only
// for a branch that does not hold it. The users of a site without nodes work at a master, as do those without a site.
func SiteReceives(v View, name string, t TerritoryID) (bool, error) {
	site, err := SiteByName(v, name)
	if site == nil || err != nil || t == Shared {
		return err == nil, err
	}
	for _, code := range site.Value(SiteTerritories).Set() {
		if held, ok, err := v.TerritoryByCode(code); err != nil || ok && held == t {
			return err == nil, err
		}
	}
	nodes, isBranch := v.Schema().EntityByID(EntityNode), false
	for node, err := range v.Having(nodes, nodes.FieldByID(NodeSite), site.Value(SiteName)) {
		switch {
		case err != nil:
			return false, err
		case node.Value(NodeStatus).Str() == "removed":
		case node.Value(NodeRole).Str() == "master":
			return true, nil
		default:
			isBranch = true
		}
	}
	return !isBranch, nil
}
