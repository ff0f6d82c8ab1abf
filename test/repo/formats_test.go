package repo

import (
	"cmp"
	"flag"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "record the current fields in testdata/formats.txt")

// jsonFormats and gobFormats name the types that nodes store or send to each other. Binary formats have golden
// files next to their codecs.
var (
	jsonFormats = map[string]string{
		"backup/drill":            "fleet/backupset.Drill",
		"backup/keys":             "server/recovery.SavedKeys",
		"backup/manifest":         "fleet/backupset.Manifest",
		"backup/schedule":         "server/recovery.SavedSchedule",
		"backup/trailer":          "master.BackupInfo",
		"file/bucket":             "internal/blob/s3blob.Settings",
		"file/columns":            "store.ColumnKey",
		"file/copies":             "crm/lostdata.Copy",
		"file/customer-key":       "internal/auth.CustomerKey",
		"file/encryption":         "internal/fscrypt.metadata",
		"file/exchange":           "server/datadir.Swap",
		"file/health":             "server/monitor.savedReport",
		"archive/manifest":        "app/archive.Manifest",
		"archive/schema":          "app/archive.Definition",
		"archive/record":          "app/archive.Line",
		"archive/link":            "app/archive.OutsideLink",
		"file/job":                "app/bulk.storedJob",
		"file/job-fixes":          "app/importer.Fixes",
		"file/keyring":            "internal/fieldcrypt.ringJSON",
		"file/clock":              "internal/nodeclock.State",
		"file/lease":              "server.leaseFile",
		"file/suspension":         "server.suspension",
		"file/move":               "server/host/transfer.marker",
		"file/node":               "server/datadir.Identity",
		"file/office-plan":        "app/fleet/officeplan.Plan",
		"file/org":                "server/host.record",
		"file/plugins":            "app/plugin.version",
		"file/sealed-keys":        "server/keystore.file",
		"file/sealed-contents":    "server/keystore.contents",
		"file/sessions":           "internal/auth.sessionsJSON",
		"file/tokens":             "internal/auth.tokensJSON",
		"file/traffic":            "client/api.TrafficDay",
		"file/wan":                "internal/probe.stateFile",
		"job/attempt":             "client/api.JobAttempt",
		"job/consent":             "app/channel/webform.confirmation",
		"job/import":              "app/bulk.lease",
		"job/progress":            "client/api.QueuedJobProgress",
		"job/snapshot":            "app/bulk/internal/jobfile.Snapshot",
		"job/hold":                "app/queue.hold",
		"job/notification":        "app/notifications.emailJob",
		"job/task":                "app/queue.workPayload",
		"job/webhook":             "client/api.WebhookPayload",
		"job/workflow-run":        "app/workflow.runState",
		"job/workflow-scan":       "app/workflow.scanState",
		"job/workflow-timer":      "app/workflow.timer",
		"meta/lost":               "replica.lossReport",
		"meta/purge":              "replica.purge",
		"mirror/checkpoint":       "app/mirror.checkpoint",
		"mirror/table":            "app/mirror.tableState",
		"model/basket":            "app/analytics.suggester",
		"model/customers":         "app/analytics.customerParams",
		"model/definition":        "client/api.Model",
		"model/forecast":          "crm/analytics/forecast.Model",
		"model/score":             "app/analytics.scoreParameters",
		"record/enrollment":       "app/fleet.enrollment",
		"renewal/web-request":     "server/nodecert.WebRequest",
		"renewal/response":        "server/nodecert.response",
		"record/entity":           "crm.Entity",
		"record/erasure":          "crm/privacy.findings",
		"record/erasure_search":   "app/privacy.storedSearch",
		"record/field":            "crm.Field",
		"record/mail-provider":    "client/api.MailProvider",
		"record/mail-server":      "client/api.MailServer",
		"record/mailbox":          "client/api.MailboxSettings",
		"record/mailbox-login":    "client/api.MailConnection",
		"record/mailbox-state":    "app/channel/email.progress",
		"record/mirror":           "client/api.Mirror",
		"record/mirror-status":    "app/mirror.report",
		"record/phone-line":       "client/api.PhoneSettings",
		"record/plan":             "fleet/planfile.Plan",
		"record/plugin":           "app/plugin.storedManifest",
		"record/review-op":        "crm.OpJSON",
		"record/review-remedy":    "crm.Remedy",
		"record/review-side":      "crm.Side",
		"record/rollout":          "client/api.RolloutProgress",
		"record/snapshot":         "crm/derive.Snapshot",
		"record/approval":         "app/workflow.lastingApproval",
		"record/workflow":         "client/api.WorkflowDefinition",
		"wire/call-request":       "app.forwardRequest",
		"wire/call-response":      "app.forwardResponse",
		"wire/mail-authorization": "app/channel/email.authorization",
		"job/sent-copy":           "app/outgoing.sentCopy",
		"wire/revocation":         "crm/revocation.Revocation",
		"wire/access":             "server.accessUpdate",
		"wire/health":             "server/monitor.Report",
		"wire/job":                "app/bulk.request",
		"wire/job-reply":          "app/bulk.response",
		"wire/lease":              "internal/auth.leaseJSON",
		"wire/operation":          "master.operation",
		"wire/operation-reply":    "master.operationResult",
		"wire/plugin-call":        "app/plugin/kit.Call",
		"wire/plugin-reply":       "app/plugin/kit.response",
		"wire/probe-header":       "internal/probe.messageHeader",
		"wire/probe-report":       "internal/probe.report",
	}
	gobFormats = map[string]string{
		"file/job-pending": "app/importer.Tentative",
		"file/job-plan":    "app/mass.Plan",
	}
)

// TestFormats_FieldsAreKept pins the name and type of every field in the JSON and gob formats. Both decoders skip
// unknown fields, so a rename would lose data without an error. Once a release is pinned, -update never removes a field.
func TestFormats_FieldsAreKept(t *testing.T) {
	const golden = "test/repo/testdata/formats.txt"
	l := fieldLister{t: t, files: map[string][]string{}, decls: map[string]typeDecl{}}
	forEachSource(t, func(file, pkg string) { l.files[pkg] = append(l.files[pkg], file) })
	for tag, formats := range map[string]map[string]string{"json": jsonFormats, "gob": gobFormats} {
		l.tag = tag
		for format, name := range formats {
			l.listNamed(format+" ", name, nil)
		}
	}
	pinned := slices.Collect(strings.Lines(readFile(t, golden)))
	remedy := "restore it, or write a migration and edit " + golden
	if releases, _ := filepath.Glob("server/testdata/releases/*.zip"); len(releases) == 0 {
		if remedy = "if that is intended, run this test with -update"; *update {
			pinned = nil
		}
	}
	for _, line := range pinned {
		if !slices.Contains(l.lines, line) {
			t.Errorf("a field was removed or changed; %s: %s", remedy, line)
		}
	}
	added := slices.DeleteFunc(l.lines, func(line string) bool { return slices.Contains(pinned, line) })
	if *update {
		all := slices.Compact(slices.Sorted(slices.Values(append(pinned, added...))))
		if err := os.WriteFile(golden, []byte(strings.Join(all, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if len(added) > 0 {
		t.Errorf("check that any previous release tolerates these new fields, and run this test with -update:\n%s", strings.Join(added, ""))
	}
}

// A fieldLister lists the encoded fields of types. It reads the source, because most of the types are not exported.
type fieldLister struct {
	t     *testing.T
	tag   string              // the struct tag that renames fields
	files map[string][]string // source files that are not parsed yet, by package
	decls map[string]typeDecl // by "package.Name"
	lines []string            // "format path type\n"
}

type typeDecl struct {
	pkg     string
	imports []*ast.ImportSpec
	expr    ast.Expr
}

func (l *fieldLister) parse(pkg string) {
	for _, file := range l.files[pkg] {
		f := parseSource(l.t, file)
		for _, d := range f.Decls {
			if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.TYPE {
				for _, spec := range d.Specs {
					spec := spec.(*ast.TypeSpec)
					l.decls[pkg+"."+spec.Name.Name] = typeDecl{pkg, f.Imports, spec.Type}
				}
			}
		}
	}
	delete(l.files, pkg)
}

func (l *fieldLister) add(at, kind string) { l.lines = append(l.lines, at+" "+kind+"\n") }

// listNamed lists the type "package.Name" at the path at. outer has the types that enclose it.
func (l *fieldLister) listNamed(at, name string, outer []string) {
	pkg, _, _ := strings.Cut(name, ".")
	l.parse(pkg)
	switch d, ok := l.decls[name]; {
	case !ok:
		l.t.Errorf("%s: type %s does not exist", at, name)
	case slices.Contains(outer, name):
		l.add(at, "recursive")
	default:
		l.list(at, d, d.expr, append(outer, name))
	}
}

// list lists the type e, which is a part of the declaration d.
func (l *fieldLister) list(at string, d typeDecl, e ast.Expr, outer []string) {
	before := len(l.lines)
	switch e := e.(type) {
	case *ast.Ident:
		if types.Universe.Lookup(e.Name) == nil {
			l.listNamed(at, d.pkg+"."+e.Name, outer)
		}
	case *ast.SelectorExpr:
		for _, spec := range d.imports {
			if pkg, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); ok && path.Base(pkg) == types.ExprString(e.X) {
				l.listNamed(at, pkg+"."+e.Sel.Name, outer)
			}
		}
	case *ast.StarExpr:
		l.list(at, d, e.X, outer)
	case *ast.ArrayType:
		l.list(at+"[]", d, e.Elt, outer)
	case *ast.MapType:
		l.list(at+"{}", d, e.Value, outer)
	case *ast.StructType:
		for _, f := range e.Fields.List {
			for _, suffix := range l.pathsOf(f) {
				l.list(at+suffix, d, f.Type, outer)
			}
		}
		if len(l.lines) == before {
			l.add(at, "opaque") // the type encodes itself
		}
	}
	if len(l.lines) == before {
		l.add(at, types.ExprString(e))
	}
}

// pathsOf returns ".name" for each encoded field that f declares, or "" if JSON inlines it.
func (l *fieldLister) pathsOf(f *ast.Field) (paths []string) {
	var renamed string
	if f.Tag != nil {
		tag, _ := strconv.Unquote(f.Tag.Value)
		renamed, _, _ = strings.Cut(reflect.StructTag(tag).Get(l.tag), ",")
	}
	names := f.Names
	if len(names) == 0 {
		if l.tag == "json" && renamed == "" {
			return []string{""}
		}
		embedded := types.ExprString(f.Type)
		names = []*ast.Ident{{Name: embedded[strings.LastIndexAny(embedded, "*.")+1:]}}
	}
	for _, name := range names {
		if name.IsExported() && renamed != "-" {
			paths = append(paths, "."+cmp.Or(renamed, name.Name))
		}
	}
	return paths
}
