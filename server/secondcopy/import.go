package secondcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	erasures "github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
)

// maxFile is the number of bytes that are read of one file: the largest blob with its frames.
const maxFile = crm.MaxBlob + 64<<20

// An Importer imports second copies at a master.
type Importer struct {
	App    *app.App
	Master *master.Master
	Audit  *audit.Archive
}

// An importRun is the import of one file.
type importRun struct {
	Importer
	until     time.Time
	report    api.CopyImport
	submitted bool // some edits may have been committed
}

// Import imports one file of a copy, up to its first damaged frame. It is idempotent. Unless until is zero, it stops at
// the first edit with a later time. For a removed or unknown node, a zero until only previews the edits. hasEdits says whether
// the file is named as the log of edits; edits in any other would apply without having been in the preview.
//
// The error has code invalid if the file has no intact header, forbidden if it is not authentic, not_found if the site
// is unknown, or guard_failed if its edits do not continue those that the masters have.
func (im Importer) Import(ctx context.Context, body io.Reader, hasEdits bool, until time.Time) (api.CopyImport, error) {
	body = io.LimitReader(body, maxFile)
	defer func() { _, _ = io.Copy(io.Discard, body) }() // a browser reads the response only after it has sent the body
	o, err := newOpener(body, im.Master.CA())
	if err != nil {
		return api.CopyImport{}, err
	}
	if hasEdits != (o.kind == kindEdits) {
		return api.CopyImport{}, errForged
	}
	run := importRun{Importer: im, until: until, report: api.CopyImport{Node: crm.NodeID(o.node.Node), Site: o.node.Site}}
	if err := run.identifyNode(ctx); err != nil {
		return api.CopyImport{}, err
	}
	switch {
	case o.kind == kindEdits:
		err = run.importEdits(ctx, o)
	case run.report.Preview:
	case o.kind == kindContent:
		err = run.importContent(ctx, o)
	case o.kind == kindAudit:
		err = run.importAudit(o)
	default:
		err = errForged
	}
	if err = run.tolerateDamage(err); err == nil && o.kind == kindAudit {
		err = run.read(ctx, run.listMissing)
	} else if err == nil && o.kind == kindEdits {
		err = run.read(ctx, run.describeOffline)
	}
	if o.kind != kindContent && !run.report.Preview && (err == nil || run.submitted) { // the audit log follows the files
		err = cmp.Or(err, erasures.RecordImport(context.WithoutCancel(ctx), run.App, run.report.Node))
	}
	return run.report, err
}

func (run *importRun) tolerateDamage(err error) error {
	if !errors.Is(err, errDamaged) {
		return err
	}
	run.report.Damaged = 1
	return nil
}

// read reads the latest state, because the node may just have been removed.
func (run *importRun) read(ctx context.Context, fn func(*store.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err := run.Master.Read(ctx, crm.Consistency{Level: crm.Leader}, fn)
	return err
}

func (run *importRun) describeNode(rd *store.Reader) error {
	node, err := run.node(rd)
	switch {
	case err != nil:
		return err
	case node == nil:
		return run.describeUnknownNode(rd)
	case node.Value(crm.NodeSite).Str() != run.report.Site || node.Value(crm.NodeRole).Str() != string(auth.RoleReplica):
		const message = "the copy is from a node that joined after the backup that head office restored; restore a later backup"
		return &crm.Error{Code: crm.CodeNotFound, Message: message}
	}
	if node.Value(crm.NodeStatus).Str() != "removed" {
		return nil
	}
	if err := checkSite(rd, node); err != nil {
		return err
	}
	run.report.RemovedAt, run.report.Preview = node.Cell(crm.NodeStatus).Stamp.HLC.Time().UTC(), run.until.IsZero()
	for erasure, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityErasure)) {
		if err != nil {
			return err
		}
		isFinal := len(erasure.Value(crm.ErasurePerson).Set()) > 0 && !privacy.KeepsIdentifiers(erasure)
		run.report.MissedErasures = run.report.MissedErasures || isFinal && crm.ErasureUnacknowledged(erasure, node)
	}
	return nil
}

// checkSite refuses a node whose site was removed, unless it is back with its territories and its default territory.
// The masters would reject the node's edits, or put its new records in another territory.
func checkSite(rd *store.Reader, node *crm.Record) error {
	name := node.Value(crm.NodeSite).Str()
	site, err := crm.SiteByName(rd, name)
	if err != nil {
		return err
	}
	former, err := formerSite(rd, node)
	if err != nil || site != nil && covers(site, former) {
		return err
	}
	fix := "tradepost site add " + name
	if former != nil {
		fix += " --territories " + strings.Join(territoriesOf(former), ",") + " --default-territory " + homeOf(former)
	}
	if site != nil {
		fix = "tradepost site remove " + name + " && " + fix
	}
	const format = "the copy is from the site %s, which was removed; add it again with its territories (`%s`), and repeat the import"
	return &crm.Error{Code: crm.CodeNotFound, Message: fmt.Sprintf(format, name, fix)}
}

func territoriesOf(site *crm.Record) []string { return site.Value(crm.SiteTerritories).Set() }

func homeOf(site *crm.Record) string {
	return cmp.Or(site.Value(crm.SiteHome).Str(), cmp.Or(territoriesOf(site)...))
}

// covers reports whether site has the default territory and all other territories of former, which may be nil.
func covers(site, former *crm.Record) bool {
	isMissing := func(code string) bool { return !slices.Contains(territoriesOf(site), code) }
	return former == nil || homeOf(site) == homeOf(former) && !slices.ContainsFunc(territoriesOf(former), isMissing)
}

// formerSite returns the removed site that the node belonged to: the first of that name to be removed after the node
// joined. It returns nil if there is none, or it had no territories.
func formerSite(rd *store.Reader, node *crm.Record) (first *crm.Record, _ error) {
	joined := node.Cell(crm.NodeSite)
	for site, err := range rd.Tombstones(rd.Schema().EntityByID(crm.EntitySite)) {
		if err != nil {
			return nil, err
		}
		matches := site.Value(crm.SiteName).Equal(joined.Value) && site.Stamp.Rev > joined.Stamp.Rev
		if matches && (first == nil || site.Stamp.Rev < first.Stamp.Rev) {
			first = site
		}
	}
	if first == nil || len(territoriesOf(first)) == 0 {
		return nil, nil
	}
	return first, nil
}

func (run *importRun) importContent(ctx context.Context, o *opener) error {
	name, err := o.next()
	if errors.Is(err, io.EOF) {
		return errDamaged
	} else if err != nil {
		return err
	}
	id, err := blob.ParseID(string(name))
	if err != nil {
		return errForged
	}
	added, err := run.App.Env().Blobs.Import(ctx, run.report.Node, id, o)
	if added {
		run.report.Files++
	}
	if crm.CodeOf(err) == crm.CodeCorrupt {
		return errDamaged
	}
	return err
}

// importAudit stores many excerpts at once, because most have only a few entries.
func (run *importRun) importAudit(o *opener) error {
	var excerpts [][]byte
	size := 0
	flush := func() error {
		added, err := run.Audit.Add(run.report.Node, excerpts...)
		run.report.AuditEntries, excerpts, size = run.report.AuditEntries+added, nil, 0
		return err
	}
	err := o.each(func(excerpt []byte) error {
		if excerpts, size = append(excerpts, excerpt), size+len(excerpt)+markSize; size < chunkSize {
			return nil
		}
		return flush()
	})
	return cmp.Or(flush(), err)
}
