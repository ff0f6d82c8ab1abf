package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// The question about settings that both clusters have, and its answers.
const (
	settingsQuestion = "settings"
	keepSettings     = "keep"
	replaceSettings  = "replace"
)

// A loader imports one archive.
type loader struct {
	*source
	env     importer.Env
	self    crm.NodeID
	replace bool // the archive's settings replace those of this cluster
	matches

	definitions []Definition
	caller      crm.RecordID // zero if the caller is not a user
	callerRoles []string
	failed      map[crm.RecordID]bool // new records that were not stored, up to maxFailed
}

// Plan verifies a complete archive, and returns the work of importing it. It changes nothing. The error has code
// forbidden unless the caller is an administrator at a master, and invalid if the archive is damaged or does not fit
// this cluster's schema.
func Plan(ctx context.Context, a *importer.Archive, env importer.Env) (*importer.Import, error) {
	if err := requireAdmin(ctx, env.App, env.Caller.Actor); err != nil {
		return nil, err
	}
	src, err := openSource(a)
	if err == nil && !env.Resumed {
		err = src.verifyMembers(ctx)
	}
	if err == nil && src.Revealed > 0 {
		err = env.App.Env().Keys.CheckCanEncrypt()
	}
	if err != nil {
		return nil, err
	}
	if src.ExportedAt.After(env.App.Now().Add(maxClockSkew)) {
		return nil, app.Invalid(manifestFile, "the archive was exported in the future; check the clocks of both clusters")
	}
	l := &loader{source: src, env: env, self: env.App.Env().Self, failed: map[crm.RecordID]bool{}}
	if err := src.readJSON(schemaFile, &l.definitions); err != nil {
		return nil, err
	}
	var change *schemaChange
	var inUse bool
	err = l.read(ctx, func(rd *store.Reader) (err error) {
		if inUse, err = l.isInUse(rd); err != nil {
			return err
		}
		if err = cmp.Or(l.readAnswer(inUse), l.findCaller(rd)); err != nil {
			return err
		}
		if change, err = l.compareSchema(rd); err != nil {
			return err
		}
		return l.match(ctx, rd, change.schema)
	})
	if err == nil && !env.Resumed {
		err = src.verifyContent(ctx, change.schema)
	}
	if err != nil {
		return nil, err
	}
	out := &importer.Import{Plan: l.describe(change, inUse)}
	return out, l.addSteps(out, change)
}

// maxClockSkew is how far ahead the clock of an archive's cluster may be.
const maxClockSkew = time.Hour

func requireAdmin(ctx context.Context, a *app.App, actor string) error {
	if restricted, err := a.IsRestricted(ctx, actor); err != nil || !restricted && a.Env().Master {
		return err
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: "archive",
		Message: "only an administrator can import a complete archive, and only at head office"}
}

func (l *loader) read(ctx context.Context, fn func(*store.Reader) error) error {
	return read(ctx, l.env.App, app.Local, fn)
}

// isInUse reports whether this cluster has customer data of its own, or is the archive's source.
func (l *loader) isInUse(rd *store.Reader) (bool, error) {
	if source, err := sourceOf(rd); source == l.Source || err != nil {
		return true, err
	}
	for _, e := range entitiesOf(rd.Schema()) {
		if e.Home != crm.HomeRoot || e.System {
			continue
		}
		for r, err := range rd.Scan(e) {
			if err != nil || !l.isSourceOf(r) && !r.Erased() {
				return true, err
			}
		}
	}
	return false, nil
}

func (l *loader) readAnswer(inUse bool) error {
	l.replace = !inUse || l.env.Resumed // the first plan asked if the cluster was in use
	for _, answer := range l.env.Spec.Answers {
		id, value, _ := strings.Cut(answer, "=")
		if id != settingsQuestion || value != keepSettings && value != replaceSettings {
			return app.Invalid("answers", "a complete archive takes only the answer settings=keep or settings=replace")
		}
		l.replace = value == replaceSettings
	}
	return nil
}

func (l *loader) findCaller(rd *store.Reader) error {
	users := rd.Schema().EntityByID(catalog.User)
	user, err := rd.RecordByKey(users, users.Field(field.Email), crm.EmailValue(l.env.Caller.Actor))
	if user != nil {
		l.caller, l.callerRoles = user.ID, users.Row(user).Value(field.Roles).Set()
	}
	return err
}

func (l *loader) describe(change *schemaChange, inUse bool) api.ImportPlan {
	p := api.ImportPlan{SourceSystem: formatName, ArchiveID: l.id(), Settings: change.added, Warnings: l.Notes()}
	warn := func(text string, names []string) {
		const shown = 20
		if len(names) > shown {
			names = append(names[:shown:shown], fmt.Sprintf("and %d more", len(names)-shown))
		}
		if len(names) > 0 {
			p.Warnings = append(p.Warnings, text+": "+strings.Join(names, ", ")+".")
		}
	}
	answer, differing := keepSettings, slices.Concat(change.differing, l.differing)
	if l.replace {
		answer = replaceSettings
		warn("These settings differ, and will be replaced with the archive's", differing)
		warn("These defaults are not in the archive, and will be deleted", l.unwantedNames)
	} else {
		warn("These settings differ, and will be kept as they are", differing)
	}
	if inUse || !l.replace || len(differing) > 0 {
		p.Questions = []api.ImportQuestion{{ID: settingsQuestion, Kind: settingsQuestion, Answer: answer,
			Choices: []string{keepSettings, replaceSettings}, Text: "Keep the settings that already exist, or replace them with the archive's?"}}
	}
	for _, w := range [][2]string{
		{"user", "New users are not invited. Users who already exist keep their ID, roles and sign-in methods."},
		{"erasure", "The archive's erasures apply to records from its earlier archives, and cannot be undone. Their searches do not continue here."},
		{"workflow", "New workflows are disabled. Enable them when the other cluster no longer runs them."},
		{"report_schedule", "Scheduled reports continue at their next date, if this cluster has a mail server."},
	} {
		if l.rows[part{entity: w[0]}.recordsFile()] > 0 {
			p.Warnings = append(p.Warnings, w[1])
		}
	}
	return p
}

func (l *loader) addSteps(to *importer.Import, change *schemaChange) error {
	used := map[string]bool{outsideLinksFile: true}
	add := func(file, entity string, rows int, run func(context.Context, importer.Run) error) {
		s := step{api.Reconciliation{File: file, Entity: entity, Read: rows}, run}
		open := func(context.Context, *crm.Schema) (importer.Step, error) { return s, nil }
		to.Steps = append(to.Steps, importer.PlannedStep{File: file, Entity: entity, Rows: rows, Open: open})
		to.Plan.Files, used[file] = append(to.Plan.Files, api.PlannedFile{Name: file, Entity: entity, Rows: rows}), true
	}
	add(schemaFile, "field", len(change.rows), l.loadSchema)
	plugins := part{entity: change.schema.EntityByID(crm.EntityPlugin).Name}.recordsFile()
	for _, p := range partsOf(change.schema) {
		if file := p.recordsFile(); l.rows[file] > 0 && file != plugins {
			add(file, p.entity, l.rows[file], func(ctx context.Context, run importer.Run) error { return l.loadPart(ctx, run, p) })
			used[p.historyFile()] = !policyOf(change.schema.Entity(p.entity)).noHistory
		}
	}
	if used[plugins] = true; l.rows[plugins] > 0 {
		to.Plan.Files = append(to.Plan.Files, api.PlannedFile{Name: plugins, Rows: l.rows[plugins],
			Reason: "plug-ins run code; install their packages from the archive's files folder"})
	}
	for _, m := range l.Members {
		if !used[m.Name] {
			return damaged(m.Name, "the file belongs to no entity that can be imported")
		}
	}
	return nil
}

// A step implements [importer.Step].
type step struct {
	reconciliation api.Reconciliation
	run            func(context.Context, importer.Run) error
}

func (s step) Run(ctx context.Context, run importer.Run) error { return s.run(ctx, run) }
func (s step) Reconciliation() api.Reconciliation              { return s.reconciliation }

func (step) FailedRowFormat() importer.FailedRowFormat {
	return importer.FailedRowFormat{Header: []string{"id"}, Columns: []int{0}}
}
