package fleet

import (
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// territoriesOf returns the site of a replica and the territories that it holds, also by the codes
// of those that not all branches have. Those that were taken from the site are among them until the
// node has proved that it dropped them.
func territoriesOf(rd *app.Reader, n crm.NodeID) (name string, held []crm.TerritoryID, codes []string, err error) {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return "", nil, nil, err
		}
		if crm.NodeID(rec.Value(crm.NodeNumber).Int()) == n && rec.Value(crm.NodeRole).Str() == "replica" {
			name = rec.Value(crm.NodeSite).Str()
		}
	}
	if name == "" {
		return "", nil, nil, &crm.Error{Code: crm.CodeNotFound, Item: strconv.Itoa(int(n)), Message: "there is no such replica; `tradepost node list` shows them. A master has everything"}
	}
	held, codes = []crm.TerritoryID{crm.Shared}, []string{}
	sites := rd.Schema().EntityByID(crm.EntitySite)
	id, ok, err := rd.Lookup(sites, sites.FieldByID(crm.SiteName), crm.TextValue(name))
	if err != nil || !ok {
		return name, held, codes, err
	}
	site, err := rd.Record(sites.ID, id)
	if err != nil {
		return name, held, codes, err
	}
	kept, err := keptBy(rd, n, site)
	if err != nil {
		return name, held, codes, err
	}
	for _, code := range slices.Concat(site.Value(crm.SiteTerritories).Set(), kept) {
		if t, ok, err := rd.TerritoryByCode(code); err != nil {
			return name, held, codes, err
		} else if ok {
			held, codes = append(held, t), append(codes, code)
		}
	}
	return name, held, codes, nil
}

// keptBy returns the codes of territories that the site has not any more, and a node of it still.
func keptBy(rd *app.Reader, n crm.NodeID, site *crm.Record) (codes []string, err error) {
	dropped := map[string]crm.Rev{}
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityPurge)) {
		if err != nil {
			return nil, err
		}
		if crm.NodeID(rec.Value(crm.PurgeNode).Int()) == n {
			code := rec.Value(crm.PurgeTerritory).Str()
			dropped[code] = max(dropped[code], crm.Rev(rec.Value(crm.PurgeRev).Int()))
		}
	}
	past, err := rd.Past(site)
	has, left := site.Value(crm.SiteTerritories).Set(), site.Stamp.Rev
	for _, was := range past {
		for _, code := range was.Value(crm.SiteTerritories).Set() {
			if !slices.Contains(has, code) && !slices.Contains(codes, code) && dropped[code] < left {
				codes = append(codes, code)
			}
		}
		left = was.Stamp.Rev
	}
	return codes, err
}

// Held counts the records on the disk of a replica. It reads all records.
func Held(rd *app.Reader, in Node) (api.Held, error) {
	n := in.Node
	out := api.Held{Node: n, Records: map[string]int{}}
	var held []crm.TerritoryID
	var err error
	if out.Site, held, out.Territories, err = territoriesOf(rd, n); err != nil {
		return out, err
	}
	for _, name := range rd.Schema().Names() {
		if err := countHeld(&out, rd, rd.Schema().Entity(name), held); err != nil {
			return out, err
		}
	}
	out.Users = out.Records["user"]
	return out, nil
}

func countHeld(h *api.Held, rd *app.Reader, e *crm.Entity, held []crm.TerritoryID) error {
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		if !slices.Contains(held, rec.Territory) {
			continue
		}
		h.Records[e.Name]++
		for _, c := range rec.Cells {
			if c.Value.Kind() == crm.Sealed {
				h.Sealed++
			}
		}
	}
	return nil
}
