package secondcopy

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// listMissing reports the files that were attached at the node and that this master lacks.
func (run *importRun) listMissing(rd *store.Reader) error {
	owners, err := run.App.Env().Blobs.MissingFrom(rd, run.report.Node)
	run.report.MissingFiles = len(owners)
	for _, r := range owners[:min(len(owners), maxListed)] {
		row := rd.Row(r) // a file, or a record with content of its own, such as an email
		run.report.Missing = append(run.report.Missing, api.MissingFile{Name: row.Entity.TitleOf(r),
			Entity: cmp.Or(row.Text(field.Entity), row.Entity.Name), Record: cmp.Or(row.Text(field.Record), r.ID.String())})
	}
	return err
}

// describeOffline reports what the admin must tell the branch, because nothing travels back on the disk.
func (run *importRun) describeOffline(rd *store.Reader) error {
	r, nodes := &run.report, rd.Schema().EntityByID(crm.EntityNode)
	node, err := rd.RecordByKey(nodes, nodes.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(r.Node)))
	if node == nil {
		return err
	}
	if r.Offline, err = fleet.DescribeOffline(rd, node); r.Offline != nil {
		r.RevokedUsers, err = revokedUsers(rd, r.Node, r.Site)
	}
	return err
}

// revokedUsers returns the addresses of a site's users whose deactivation or deletion has not reached its node.
func revokedUsers(rd *store.Reader, node crm.NodeID, site string) (emails []string, _ error) {
	state, _, err := rd.NodeState(node)
	if err != nil {
		return nil, err
	}
	for revocation, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityRevocation)) { // a scan of users skips deleted ones
		if err != nil {
			return nil, err
		}
		if revocation.Stamp.Rev <= state.Cursor || revocation.Stamp.Node == node {
			continue
		}
		for _, subject := range revocation.Value(crm.RevocationSubjects).Set() {
			id, _ := crm.ParseRecordID(subject) // no user has the zero ID
			user, err := rd.Record(catalog.User, id)
			isRevoked := false
			if user != nil && !work.IsActive(rd.Schema(), user) {
				isRevoked, err = crm.MaySignIn(rd, user, site)
			}
			if err != nil {
				return nil, err
			}
			if isRevoked {
				emails = append(emails, rd.Row(user).Text(field.Email))
			}
		}
	}
	slices.Sort(emails)
	return slices.Compact(emails), nil
}
