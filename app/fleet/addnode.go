package fleet

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/phone"
)

const (
	defaultJoinTokenTTL = time.Hour
	maxJoinTokenTTL     = 30 * 24 * time.Hour
)

// AddNode creates the join token of a new node. The same edit creates the site and its territory if they are new,
// and revokes the unused tokens of the same node, so the request can be repeated. It never changes an existing site.
func (s Service) AddNode(ctx context.Context, c *app.Call, in api.NewNode) (out api.JoinToken, err error) {
	if s.NewJoinToken == nil {
		return out, joinTokensNeedMaster("add node")
	}
	grant, err := joinGrant(in)
	if err != nil {
		return out, err
	}
	plan := nodePlan{in: in, grant: grant, request: crm.Request{Intent: "node.add"}}
	if err := c.ReadAt(ctx, crm.Consistency{Level: crm.Leader}, plan.build); err != nil {
		return out, err
	}
	joinString, op, err := s.NewJoinToken(plan.grant)
	if err != nil {
		return out, err
	}
	token, err := joinString.Encode()
	if err != nil {
		return out, err
	}
	c.MembershipOperation, plan.request.Ops = true, append(plan.request.Ops, op)
	if _, err := c.Commit(ctx, plan.request); err != nil {
		return out, err
	}
	out = api.JoinToken{
		JoinTokenInfo: joinTokenInfo(op.Draft(), c.App.Now()),
		Token:         token,
		Command:       auth.JoinCommand(token),
		SiteCreated:   plan.createsSite,
		City:          plan.site.Value(crm.SiteCity).Str(),
		Country:       plan.country,
		TimeZone:      plan.timeZone,
		Territories:   plan.site.Value(crm.SiteTerritories).Set(),
		Replaced:      len(plan.request.Guards) > 0,
		LocalOnly:     isLocalOnly(joinString),
	}
	return out, nil
}

// joinGrant validates the parts of a request that need no data.
func joinGrant(in api.NewNode) (g auth.JoinGrant, err error) {
	ttl := *cmp.Or(in.TTL, new(api.Duration(defaultJoinTokenTTL)))
	g = auth.JoinGrant{Site: in.Site, Role: cmp.Or(auth.Role(in.Role), auth.RoleReplica), TTL: time.Duration(ttl)}
	switch siteErr := auth.ValidateSite(in.Site); {
	case in.Site == "":
		return g, &crm.Error{Code: crm.CodeRequired, Item: "site", Message: "a node requires a site"}
	case siteErr != nil:
		return g, app.Invalid("site", "%v", siteErr)
	case g.TTL <= 0 || g.TTL > maxJoinTokenTTL:
		return g, app.Invalid("ttl", "%q is not valid; use a duration such as 24h, up to %s", g.TTL, maxJoinTokenTTL)
	case !slices.Contains(crm.JoinRoles, string(g.Role)):
		return g, app.Invalid("role", "%q is not a role; use one of %s", app.Truncate(in.Role), strings.Join(crm.JoinRoles, ", "))
	case in.AllTerritories && len(in.Territories) > 0:
		return g, app.Invalid("territories", "choose either some territories or all of them")
	case g.Role.AssignedRole() == auth.RoleMaster && (in.AllTerritories || len(in.Territories) > 0):
		return g, app.Invalid("territories", "a master always holds all customers; leave out the territories, or add a replica")
	case in.URL != "":
		g.URL, err = nodeurl.Parse(in.URL)
	}
	return g, err
}

// isLocalOnly reports whether the token works only on a master's own machine.
func isLocalOnly(j auth.JoinString) bool {
	return !slices.ContainsFunc(j.Endpoints, func(addr string) bool {
		host, _, _ := net.SplitHostPort(addr)
		url := j.MasterURLs[addr]
		return !nodeurl.IsLoopbackHost(host) || url != "" && !nodeurl.IsLoopback(url)
	})
}

// A nodePlan builds the edit of AddNode, except for the new token.
type nodePlan struct {
	in    api.NewNode
	grant auth.JoinGrant

	request     crm.Request // has one guard for each token that it revokes
	site        *crm.Record
	createsSite bool

	country, timeZone string // of the site, or else of head office
}

func (p *nodePlan) build(rd *app.Reader) (err error) {
	if p.in.AllTerritories {
		if p.in.Territories, err = territoryCodes(rd); err != nil {
			return err
		}
	}
	switch p.site, err = findSite(rd, p.in.Site); {
	case crm.CodeOf(err) == crm.CodeNotFound:
		err = p.createSite(rd)
	case err == nil:
		err = cmp.Or(p.checkSiteMatches(), p.keepFormerURL(rd))
	}
	var countryErr, zoneErr error
	p.country, countryErr = crm.SiteSetting(rd.Unscoped(), p.site, crm.SiteCountry)
	p.timeZone, zoneErr = crm.SiteSetting(rd.Unscoped(), p.site, crm.SiteTimeZone)
	return cmp.Or(err, countryErr, zoneErr, p.checkURL(rd), p.revokeEarlierTokens(rd))
}

func territoryCodes(rd *app.Reader) (codes []string, err error) {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityTerritory)) {
		if err != nil {
			return nil, err
		}
		if code := rec.Value(crm.TerritoryCode).Str(); !isReservedTerritory(code) {
			codes = append(codes, code)
		}
	}
	return codes, nil
}

// createSite requires a city, so that a mistyped name does not create a site.
func (p *nodePlan) createSite(rd *app.Reader) error {
	if p.in.City == "" {
		const message = "no such site; check the name with `tradepost site list`, or pass --city to create the site"
		return &crm.Error{Code: crm.CodeNotFound, Item: p.in.Site, Message: message}
	}
	home, err := crm.SiteSetting(rd.Unscoped(), nil, crm.SiteCountry)
	if err != nil {
		return err
	}
	place, err := atlas.FindPlace(app.Truncate(p.in.City), phone.Region(home))
	if err != nil {
		return app.Invalid("city", "%v", err)
	}
	settings := api.SiteSettings{City: &place.Name, Country: &place.Country, TimeZone: &place.TimeZone}
	territories := p.in.Territories
	cells, err := siteCells(rd, settings, territories)
	if err != nil {
		return err
	}
	if len(territories) == 0 && p.grant.Role.AssignedRole() == auth.RoleReplica {
		if err := p.createTerritory(rd); err != nil {
			return err
		}
		territories = []string{p.in.Site}
	}
	ops := createOps(rd, crm.EntitySite, append(cells,
		crm.Input{Field: crm.SiteName, Value: crm.TextValue(p.in.Site)},
		crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)},
		crm.Input{Field: crm.SiteHome, Value: crm.TextValue(cmp.Or(territories...))})...)
	p.request.Ops, p.site, p.createsSite = append(p.request.Ops, ops...), ops[0].Draft(), true
	return nil
}

// createTerritory creates the territory of a new branch. It does not reuse one, which may have customers.
func (p *nodePlan) createTerritory(rd *app.Reader) error {
	code := p.in.Site
	if _, err := findTerritory(rd, code); crm.CodeOf(err) != crm.CodeNotFound {
		const exists = "a territory named %s already exists; to give the branch its customers, choose it (--territories %[1]s)"
		return cmp.Or[error](err, app.Invalid("territories", exists, code))
	}
	name := cmp.Or(p.in.TerritoryName, cases.Title(language.Und).String(strings.ReplaceAll(code, "-", " ")))
	ops, err := territoryOps(rd, api.NewTerritory{Code: code, Name: name})
	p.request.Ops = append(p.request.Ops, ops...)
	return err
}

// checkSiteMatches refuses a city or territories that the existing site does not have.
func (p *nodePlan) checkSiteMatches() error {
	city, held := p.site.Value(crm.SiteCity).Str(), p.site.Value(crm.SiteTerritories)
	if p.in.City != "" && !isSameCity(app.Truncate(p.in.City), city) {
		return app.Invalid("city", "site %s already exists with the city %q; "+
			"choose another name, or change the city with `tradepost site update`", p.in.Site, city)
	}
	if len(p.in.Territories) > 0 && !held.Equal(crm.ChoicesValue(p.in.Territories...)) {
		return app.Invalid("territories", "site %s already exists with the territories %q; "+
			"choose another name, or change them with `tradepost territory grant` and `tradepost territory revoke`", p.in.Site, held.Set())
	}
	return nil
}

// keepFormerURL gives a replica that has no URL the one of the replica that it replaces, so that bookmarks keep working.
// An IP address belongs to the old machine, and a URL that is no longer allowed, as after a theft, is not kept either.
func (p *nodePlan) keepFormerURL(rd *app.Reader) error {
	var former *crm.Record
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		isNewer := former == nil || rec.Value(crm.NodeNumber).Int() > former.Value(crm.NodeNumber).Int()
		if isNewer && p.isSameBranch(rec.Value(crm.NodeSite).Str(), rec.Value(crm.NodeRole).Str()) {
			former = rec
		}
	}
	if former == nil || p.grant.URL != "" {
		return nil
	}
	url := former.Value(crm.NodeURL).Str()
	if host := nodeurl.Host(url); net.ParseIP(host) != nil || nodeurl.IsLoopbackHost(host) {
		return nil
	}
	p.grant.URL = url
	err := p.checkURL(rd)
	if crm.CodeOf(err) == crm.CodeInvalid {
		p.grant.URL, err = "", nil
	}
	return err
}

func isSameCity(a, b string) bool {
	cityA, _, errA := atlas.Find(a, "")
	cityB, _, errB := atlas.Find(b, "")
	return strings.EqualFold(a, b) || errA == nil && errB == nil && cityA == cityB
}

// checkURL refuses a URL that another node has, or for which the node could get no certificate.
func (p *nodePlan) checkURL(rd *app.Reader) error {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		site, role := rec.Value(crm.NodeSite).Str(), rec.Value(crm.NodeRole).Str()
		if rec.Value(crm.NodeStatus).Str() == "removed" || p.isSameBranch(site, role) { // a second replica gets a better error
			continue
		}
		if err := p.claim().Check(claimFor(rec.Value(crm.NodeURL).Str(), site, role)); err != nil {
			return err
		}
		if isMachineURL(rec, p.grant.URL) {
			return nodeurl.AddressTaken(crm.NodeID(rec.Value(crm.NodeNumber).Int()), p.grant.URL)
		}
	}
	return checkCertifiable(rd, p.claim(), 0)
}

// checkCertifiable refuses a URL for which the node could get no certificate, or a thief has one. A new node is 0.
func checkCertifiable(rd *app.Reader, claim nodeurl.Claim, node crm.NodeID) error {
	stolenErr := nodeurl.CheckNotStolen(claim.URL, rd.Scan(rd.Schema().EntityByID(crm.EntityNode)), rd.App.Now())
	policy, err := webca.ReadPolicy(rd.Reader)
	policy.Hosted = rd.App.Env().Hosted
	policy.Nodes = slices.DeleteFunc(policy.Nodes, func(other webca.Node) bool { return other.ID == node })
	return cmp.Or(err, stolenErr, policy.CheckURL(claim.URL, claim.Site, claim.Master))
}

// isMachineURL reports whether url is a master's URL that names its own machine, and not a load balancer.
func isMachineURL(node *crm.Record, url string) bool {
	if url == "" || url != node.Value(crm.NodeURL).Str() || node.Value(crm.NodeRole).Str() != string(auth.RoleMaster) {
		return false
	}
	return slices.ContainsFunc([]crm.FieldID{crm.NodeRaftAddr, crm.NodeSyncAddr}, func(f crm.FieldID) bool {
		host, _, _ := net.SplitHostPort(node.Value(f).Str())
		return host == nodeurl.Host(url) && !nodeurl.IsLoopbackHost(host) // on loopback, a load balancer has the same host
	})
}

func (p *nodePlan) claim() nodeurl.Claim {
	return claimFor(p.grant.URL, p.grant.Site, string(p.grant.Role))
}

func claimFor(url, site, role string) nodeurl.Claim {
	return nodeurl.Claim{URL: url, Site: site, Master: auth.Role(role).AssignedRole() == auth.RoleMaster}
}

// isSameBranch reports whether the new node and one with the given site and role would be replicas of one site.
func (p *nodePlan) isSameBranch(site, role string) bool {
	isReplica := func(r auth.Role) bool { return r.AssignedRole() == auth.RoleReplica }
	return site == p.grant.Site && isReplica(auth.Role(role)) && isReplica(p.grant.Role)
}

// revokeEarlierTokens revokes the unused tokens of the same node. A site can have several masters, so only its URL
// identifies a master.
func (p *nodePlan) revokeEarlierTokens(rd *app.Reader) error {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityJoinToken)) {
		if err != nil {
			return err
		}
		t := joinTokenInfo(rec, rd.App.Now())
		switch sameURL := t.URL != "" && t.URL == p.grant.URL; {
		case t.Status != "open" && t.Status != "expired":
		case p.isSameBranch(t.Site, t.Role), sameURL && t.Site == p.grant.Site:
			addRevocation(rd, &p.request, rec)
		case t.Status == "open":
			if err := p.claim().Check(claimFor(t.URL, t.Site, t.Role)); err != nil {
				return err
			}
		}
	}
	return nil
}
