package fleet

import (
	"slices"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// territoriesOf returns a replica's site, the territories it stores, and their codes (except for the
// shared territory). A revoked territory is included until the node has sent a purge receipt for it.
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
		return "", nil, nil, &crm.Error{
			Code:    crm.CodeNotFound,
			Item:    strconv.Itoa(int(n)),
			Message: "no such replica (masters store all records); run `tradepost node list` to see all nodes",
		}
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
	unpurged, err := unpurgedTerritories(rd, n, site)
	if err != nil {
		return name, held, codes, err
	}
	for _, code := range slices.Concat(site.Value(crm.SiteTerritories).Set(), unpurged) {
		if t, ok, err := rd.TerritoryByCode(code); err != nil {
			return name, held, codes, err
		} else if ok {
			held, codes = append(held, t), append(codes, code)
		}
	}
	return name, held, codes, nil
}

// unpurgedTerritories returns the codes of the territories that were revoked from the site but that node n
// has not purged yet.
func unpurgedTerritories(rd *app.Reader, n crm.NodeID, site *crm.Record) (codes []string, err error) {
	purgedAt := map[string]crm.Rev{}
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityPurge)) {
		if err != nil {
			return nil, err
		}
		if crm.NodeID(rec.Value(crm.PurgeNode).Int()) == n {
			code := rec.Value(crm.PurgeTerritory).Str()
			purgedAt[code] = max(purgedAt[code], crm.Rev(rec.Value(crm.PurgeRev).Int()))
		}
	}
	history, err := rd.History(site)
	granted, supersededAt := site.Value(crm.SiteTerritories).Set(), site.Stamp.Rev
	for _, previous := range history {
		for _, code := range previous.Value(crm.SiteTerritories).Set() {
			if !slices.Contains(granted, code) && !slices.Contains(codes, code) && purgedAt[code] < supersededAt {
				codes = append(codes, code)
			}
		}
		supersededAt = previous.Stamp.Rev
	}
	return codes, err
}

// Holdings counts the records stored on a replica. It scans all records.
func Holdings(rd *app.Reader, in Node) (api.NodeHoldings, error) {
	n := in.Node
	out := api.NodeHoldings{Node: n, Records: map[string]int{}}
	var held []crm.TerritoryID
	var err error
	if out.Site, held, out.Territories, err = territoriesOf(rd, n); err != nil {
		return out, err
	}
	for _, name := range rd.Schema().EntityNames() {
		if err := countStoredRecords(&out, rd, rd.Schema().Entity(name), held); err != nil {
			return out, err
		}
	}
	out.Users = out.Records["user"]
	return out, nil
}

func countStoredRecords(h *api.NodeHoldings, rd *app.Reader, e *crm.Entity, held []crm.TerritoryID) error {
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		if !slices.Contains(held, rec.Territory) {
			continue
		}
		h.Records[e.Name]++
		for _, c := range rec.Cells {
			if c.Value.Kind() == crm.Encrypted {
				h.EncryptedValues++
			}
		}
	}
	return nil
}
