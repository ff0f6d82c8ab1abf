package replica

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// siteGrants lists the territories that the site may write, as far as this node knows. The master checks
// them again.
type siteGrants struct {
	site        string
	home        crm.TerritoryID // territory for records created at the site that do not belong to an account
	territories []crm.TerritoryID
	siteExists  bool // the site has a record
}

// cachedGrants are the grants in one state of the base.
type cachedGrants struct {
	base   store.State
	grants siteGrants
}

// currentGrants returns the grants that rd sees. Reading them would take a sixth of an edit's time, so they are
// cached unless a pending edit may have changed them.
func (f *files) currentGrants(j *store.JournalTx, tx *store.Tx, rd *store.Reader) (siteGrants, error) {
	if tx.Writable() || j.HasOverlayOf(crm.EntitySite) || j.HasOverlayOf(crm.EntityTerritory) {
		return grantsOf(rd, f.cfg.ID.Site)
	}
	base := tx.State()
	if c := f.grants.Load(); c != nil && c.base == base {
		return c.grants, nil
	}
	g, err := grantsOf(tx, f.cfg.ID.Site)
	if err == nil {
		f.grants.Store(&cachedGrants{base, g})
	}
	return g, err
}

// grantsOf reads the grants from the site's record. If the site has no territory, its home is
// crm.HeadOffice, which it cannot write.
func grantsOf(v crm.View, site string) (siteGrants, error) {
	g := siteGrants{site: site, home: crm.HeadOffice, territories: []crm.TerritoryID{crm.Shared}}
	e := v.Schema().EntityByID(crm.EntitySite)
	id, ok, err := v.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(site))
	if err != nil || !ok {
		return g, err
	}
	rec, err := v.Record(crm.EntitySite, id)
	if err != nil || rec == nil {
		return g, err
	}
	g.siteExists = true
	home := rec.Value(crm.SiteHome).Str()
	for _, code := range append([]string{home}, rec.Value(crm.SiteTerritories).Set()...) {
		t, known, err := v.TerritoryByCode(code)
		if err != nil {
			return g, err
		}
		if known && code != "" {
			g.add(t, code != home || slices.Contains(rec.Value(crm.SiteTerritories).Set(), code))
		}
	}
	credentials, err := crm.CredentialGrants(v, rec)
	for _, c := range credentials {
		g.territories = append(g.territories, c.Territory)
	}
	return g, err
}

// add makes t the home territory if there is none yet and, if granted is set, makes it writable.
func (g *siteGrants) add(t crm.TerritoryID, granted bool) {
	if g.home == crm.HeadOffice {
		g.home = t
	}
	if granted && !slices.Contains(g.territories, t) {
		g.territories = append(g.territories, t)
	}
}

func (g siteGrants) writable(t crm.TerritoryID) bool { return slices.Contains(g.territories, t) }
