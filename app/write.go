package app

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// CommitTimeout bounds how long a node may take to commit one edit.
const CommitTimeout = 30 * time.Second

// A Builder fills in the intent, ops, guards and result of an edit from what the caller sees. The
// actor is already set. The Reader is valid until the Builder returns.
type Builder func(rd *store.Reader, req *crm.Request) error

// A Validator checks an edit against what its actor sees, and returns a *crm.Error if a value is
// not acceptable. To normalize the edit it may replace elements of req.Ops, but it must not
// modify the cells of an op in place: they belong to the caller. If it appends ops, it must call [Authorize].
type Validator func(rd *store.Reader, req *crm.Request, now time.Time) error

// A Hook may change or refuse an edit before it is validated. It follows the rules of a [Validator].
// It must check its changes with [Authorize].
type Hook func(ctx context.Context, c Caller, rd *store.Reader, req *crm.Request) error

// A FollowUp appends the ops that an edit implies and that depend on secret settings, which only unscoped shows. It must
// check them with [Authorize].
type FollowUp func(a *App, c Caller, rd, unscoped *store.Reader, req *crm.Request) error

// Write builds an edit from data at the given consistency level and commits it. The steps are, in order:
//
//  1. lease: an offline branch accepts edits only for a limited time;
//  2. permissions, before any value is examined, so that an error reveals no hidden data; then the accounts of
//     new documents, the [Hook] and the [FollowUp];
//  3. step-up authentication, if the edit changes privileges;
//  4. the default territory, inherited values, validators and normalizers, the check of entered document
//     numbers, and the limits on attachments; then the new value of a set becomes its removals and additions;
//  5. field encryption, so that no plaintext reaches a disk or the network;
//  6. audit: the entry is durable before the edit is;
//  7. commit.
//
// When Write returns nil the edit is durable and readable at this node. The Receipt has an outcome if the
// masters have already decided; otherwise [App.Await] returns it. If the masters reject the edit, the
// error is a [*Rejection]. After an error nothing has changed, except that after crm.CodeTimeout or
// crm.CodeUnsynced the outcome is unknown.
//
// Build the response from the Receipt's Result. This is the Result that build set. If build listed no records in
// it, Write adds the records that the ops change. If an earlier attempt with the caller's idempotency key
// committed the edit, Write returns that attempt's Receipt or Rejection and does not call build. The nth edit of
// a request is matched with the nth of the earlier attempt; see also [App.Replay]. If the key was used for a
// different request, the error has crm.CodeKeyReused.
func (a *App) Write(ctx context.Context, c Caller, consistency crm.Consistency, build Builder) (crm.Receipt, error) {
	if c.IdempotencyKey != nil {
		return a.writeIdempotent(ctx, c, consistency, build)
	}
	return a.write(ctx, c, consistency, build)
}

func (a *App) write(ctx context.Context, c Caller, consistency crm.Consistency, build Builder) (crm.Receipt, error) {
	var built crm.Request
	req, schema, err := a.prepare(ctx, c, consistency, func(rd *store.Reader, req *crm.Request) error {
		if err := build(rd, req); err != nil {
			return err
		}
		built = *req
		return a.checkLease(c, rd.Schema(), built)
	})
	if err == nil {
		err = a.fixDocuments(ctx, c, schema, &req)
	}
	if err == nil {
		err = a.attachKey(c, &req)
	}
	if err != nil {
		return crm.Receipt{}, a.auditFailure(c, schema, built, err)
	}
	if len(req.Result.Records) == 0 {
		req.Result.Records = recordsOf(req.Ops)
	}
	sends, err := a.auditEdit(ctx, c, schema, req)
	if err != nil {
		return crm.Receipt{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()
	receipt, err := a.cfg.Node.Commit(ctx, req)
	receipt.Intent, receipt.Result = req.Intent, req.Result
	if err = cmp.Or(RejectionError(req.Intent, receipt.Outcome), err); err != nil {
		return receipt, a.auditFailure(c, schema, req, nameKeyHolder(ctx, a, c, err), sends...)
	}
	return receipt, nil
}

// recordsOf returns the records that ops change. Consecutive ops on the same record yield one reference.
func recordsOf(ops []crm.Op) []crm.RecordRef {
	refs := make([]crm.RecordRef, len(ops))
	for i := range ops {
		refs[i] = crm.RecordRef{Entity: ops[i].Entity, ID: ops[i].Record}
	}
	return slices.Compact(refs)
}

// Commit is like Write, for an edit that is already built. It ignores req.Actor and uses the caller's
// actor.
func (a *App) Commit(ctx context.Context, c Caller, req crm.Request) (crm.Receipt, error) {
	return a.Write(ctx, c, crm.Consistency{Level: crm.Local}, prebuilt(req))
}

// Try returns what Write would do now, without document numbers, and changes nothing. It needs
// no lease. The Decision is not scoped to the caller: filter its records with [store.Reader.FilterRecord].
func (a *App) Try(ctx context.Context, c Caller, consistency crm.Consistency, build Builder) (crm.Decision, error) {
	req, _, err := a.prepare(ctx, c, consistency, build)
	if err != nil {
		return crm.Decision{}, err
	}
	return a.cfg.Node.Try(ctx, req)
}

func prebuilt(req crm.Request) Builder {
	return func(_ *store.Reader, dst *crm.Request) error {
		*dst = req
		return nil
	}
}

// checkLease returns an error if the node's offline lease has expired. The node's own alerts are exempt,
// because they must reach the masters when it reconnects. So is removing a user's access, and so is a recovery code,
// because someone must sign in to extend the lease.
func (a *App) checkLease(c Caller, s *crm.Schema, req crm.Request) error {
	usesRecoveryCode := c.Channel == SignIn && strings.HasPrefix(req.Intent, crm.IntentRecoveryPrefix)
	if a.cfg.CheckLease == nil || c.Actor == ClusterActor || usesRecoveryCode || access.OnlyRemovesAccess(s, req.Ops) {
		return nil
	}
	return a.cfg.CheckLease()
}

// prepare builds an edit and runs steps 2 to 5 of Write on it. Even after an error, it returns the schema
// with which the edit was built, if there is one.
func (a *App) prepare(ctx context.Context, c Caller, consistency crm.Consistency, build Builder) (crm.Request, *crm.Schema, error) {
	req := crm.Request{Actor: c.Actor}
	var schema *crm.Schema
	var limit access.TerritoryLimit
	var entered []derive.EnteredValue
	f, err := a.read(ctx, c, consistency, func(rd, unscoped *store.Reader) error {
		schema = unscoped.Schema()
		if err := build(rd, &req); err != nil {
			return err
		}
		req.Actor, req.Ops = c.Actor, slices.Clone(req.Ops)
		if c.Actor == ClusterActor && (req.Intent == crm.IntentRedact || req.Intent == crm.IntentReapplyRevocations) {
			return nil // no check may prevent an erasure or a revocation
		}
		now := a.cfg.Now()
		repeatsImport := crm.IsApplyIntent(req.Intent) || req.Intent == crm.IntentRecoverImport
		if crm.IsImportIntent(req.Intent) && !repeatsImport && c.Channel != Job && c.Channel != Mailbox {
			return Invalid("intent", "%q is reserved for imports; use another name", req.Intent)
		}
		if req.Intent == crm.IntentLoad { // the decision authorizes it, and nothing may alter its values
			return nil
		}
		zone, err := a.Zone(unscoped, c)
		if err != nil {
			return err
		}
		req.UTCOffset = crm.UTCOffsetOf(now.In(zone))
		if err := Authorize(rd, req); err != nil {
			return err
		}
		if err := cmp.Or(requireErasurePlan(c, req.Ops), requireMembershipOperation(c, req.Ops)); err != nil {
			return err
		}
		if err := addCustomers(rd, unscoped, &req); err != nil {
			return err
		}
		if c.EntersValues {
			if entered, err = derive.AtRiskOfReplacement(unscoped, req.Ops); err != nil {
				return err
			}
			if err := addNewAccountTerms(rd, req.Ops); err != nil {
				return err
			}
		}
		if a.cfg.Hook != nil {
			if err := a.cfg.Hook(ctx, c, rd, &req); err != nil {
				return err
			}
		}
		if a.cfg.FollowUp != nil {
			if err := a.cfg.FollowUp(a, c, rd, unscoped, &req); err != nil {
				return err
			}
		}
		limit = rd.TerritoryLimit()
		if err := a.useHomeTerritory(rd, &req); err != nil {
			return err
		}
		if err := cmp.Or(checkCurrencies(schema, req.Ops), addConversions(rd, unscoped, &req, req.UTCOffset.Date(now))); err != nil {
			return err
		}
		if err := addLineTaxes(rd, unscoped, req); err != nil {
			return err
		}
		if !a.cfg.Master {
			if err := addTaxBasis(rd, unscoped, req); err != nil {
				return err
			}
		}
		if err := addInheritedValues(rd, unscoped, req.Ops); err != nil {
			return err
		}
		if err := resolveSettings(unscoped, &req); err != nil {
			return err
		}
		if err := addImpliedSettings(rd, unscoped, req.Ops); err != nil {
			return err
		}
		if access.ChangesPrivileges(rd.Schema(), req.Ops) {
			if err := c.RequireRecentSession(now); err != nil {
				return err
			}
		}
		for _, validate := range a.cfg.Validators {
			if err := validate(rd, &req, now); err != nil {
				return err
			}
		}
		if err := checkSendsEmail(c, req.Ops); err != nil {
			return err
		}
		if err := a.checkDocumentNumbers(unscoped, req); err != nil {
			return err
		}
		if err := checkFileLimits(unscoped, c, req, a.Env().MaxFileBytes); err != nil {
			return err
		}
		if c.Actor != ClusterActor { // in its erasures, a patch lists the elements to remove
			if req.Ops, err = splitSetPatches(unscoped, req.Ops); err != nil {
				return err
			}
		}
		return a.encrypt(unscoped, &req)
	})
	if err == nil && f.Connected {
		err = requireApprover(req.Ops)
	}
	if err == nil && limit != nil {
		err = a.checkTerritoryLimit(ctx, limit, req)
	}
	if err == nil {
		err = a.checkCalculatedValues(ctx, req, entered)
	}
	return req, schema, err
}

// Authorize returns an error if the actor lacks permission for the edit, or cannot see a record that it links
// to or bookmarks.
func Authorize(rd *store.Reader, req crm.Request) error {
	if err := cmp.Or(rd.PrecheckOps(req.Ops), checkInternalFields(rd, req.Ops)); err != nil {
		return err
	}
	if err := rd.CheckLinks(req.Ops); err != nil {
		return err
	}
	return checkBookmarks(rd, req.Actor, req.Ops)
}

// checkBookmarks refuses a new favorite or follow unless it is the actor's own, and its target record is visible to rd or
// is created by the same edit. A bookmark refers to its target through text fields, so CheckLinks does not cover it.
func checkBookmarks(rd *store.Reader, actor string, ops []crm.Op) error {
	for i := range ops {
		if ops[i].Entity != catalog.Favorite && ops[i].Entity != catalog.Follow || !ops[i].Kind.MayCreate() {
			continue
		}
		bookmark := rd.Schema().EntityByID(ops[i].Entity)
		if bookmark == nil { // the decision reports it
			continue
		}
		draft := ops[i].Draft()
		row := bookmark.Row(draft)
		if row.Text(field.User) == "" || row.Text(field.Entity) == "" || row.Text(field.Record) == "" { // the decision reports required fields
			continue
		}
		if access.NeedsAuthorization(actor) && crm.FoldCase(row.Text(field.User)) != crm.FoldCase(actor) {
			message := "you can add " + strings.ToLower(bookmark.Plural) + " only for yourself; set user to " + actor
			return &crm.Error{Code: crm.CodeForbidden, Item: "user", Message: message}
		}
		id, err := ParseID("record", row.Text(field.Record))
		if err != nil {
			return err
		}
		e, _, err := LiveRecord(rd, row.Text(field.Entity), id)
		createsRecord := func(op crm.Op) bool { return op.Kind.MayCreate() && op.Ref() == e.Ref(id) }
		if err != nil && (e == nil || !slices.ContainsFunc(ops, createsRecord)) {
			return err
		}
	}
	return nil
}

func (a *App) encrypt(rd *store.Reader, req *crm.Request) (err error) {
	if a.cfg.Keys == nil {
		return nil
	}
	encryptor := a.cfg.Keys.Encryptor(rd, a.cfg.Site)
	encryptor.AtMaster = a.cfg.Master
	if err := encryptor.CheckGuards(req.Guards); err != nil {
		return err
	}
	req.Ops, err = encryptor.EncryptOps(req.Ops)
	return err
}

// requireErasurePlan refuses an erasure that was written as an ordinary record. Everything that an erasure
// record lists gets erased, so the record must come from an erasure plan, which excludes the documents that must
// be retained.
func requireErasurePlan(c Caller, ops []crm.Op) error {
	createsErasure := func(op crm.Op) bool { return op.Entity == crm.EntityErasure && op.Kind.MayCreate() }
	if c.ErasurePlanned || c.Actor == ClusterActor || !slices.ContainsFunc(ops, createsErasure) {
		return nil
	}
	const message = "an erasure cannot be created as a record, because that would bypass the retention periods; " +
		"erase the person with tradepost privacy erase or on the privacy page, or use a retention rule"
	return &crm.Error{Code: crm.CodeForbidden, Item: "erasure", Message: message}
}

// requireApprover refuses self-approved break-glass access, which only an offline branch may grant.
func requireApprover(ops []crm.Op) error {
	for _, op := range ops {
		if op.Entity == crm.EntityBreakGlass && op.Draft().Value(crm.BreakGlassOffline).Bool() {
			return &crm.Error{Code: crm.CodeForbidden, Item: "unapproved", Message: "this node is online, so a second person must approve the access"}
		}
	}
	return nil
}

func (a *App) auditEntry(c Caller, schema *crm.Schema, req crm.Request) audit.Entry {
	e := audit.Entry{Time: a.cfg.Now(), Actor: c.Actor, Kind: KindEdit, Action: req.Intent, Route: string(c.Channel), Reason: Truncate(c.EditLabel)}
	if strings.HasPrefix(req.Intent, crm.IntentRecoveryPrefix) {
		e.Action = crm.IntentRecoveryCode // without the proof, so that a query by action finds it
	}
	for _, ref := range recordsOf(req.Ops) {
		e.Records = append(e.Records, audit.Record{Entity: entityName(schema, ref.Entity), ID: ref.ID})
	}
	return e
}

// auditEdit durably logs an edit and the messages that it sends. It returns the entries of the messages.
func (a *App) auditEdit(ctx context.Context, c Caller, schema *crm.Schema, req crm.Request) ([]audit.Entry, error) {
	if a.cfg.Audit == nil {
		return nil, nil
	}
	sends, err := a.sendEntries(ctx, c, schema, req.Ops)
	if err != nil {
		return nil, err
	}
	edit := a.auditEntry(c, schema, req)
	logged := slices.Clip(edit.Records)
	for _, e := range sends {
		if err := a.cfg.Audit.Add(e); err != nil {
			return nil, err
		}
		logged = append(logged, e.Records...)
	}
	if c.request != nil {
		c.request.logged = append(c.request.logged, logged...)
	}
	return sends, a.cfg.Audit.Write(edit)
}

// auditFailure writes a failed edit to the audit log and returns cause, or the log's error if that write
// fails. An edit that has no ops, because it could not be built, is not logged.
func (a *App) auditFailure(c Caller, schema *crm.Schema, req crm.Request, cause error, sends ...audit.Entry) error {
	if a.cfg.Audit == nil || len(req.Ops) == 0 {
		return cause
	}
	for _, e := range append(sends, a.auditEntry(c, schema, req)) {
		e.Outcome = string(ErrorOf(cause).Code)
		if err := a.cfg.Audit.Add(e); err != nil {
			return err
		}
	}
	return cause
}

// checkCalculatedValues refuses an edit if the decision would replace one of the entered values. The decision cannot refuse it,
// because imports and concurrent edits have such values too.
func (a *App) checkCalculatedValues(ctx context.Context, req crm.Request, entered []derive.EnteredValue) error {
	if len(entered) == 0 {
		return nil
	}
	trial, err := a.cfg.Node.Try(ctx, req)
	if err != nil {
		return err
	}
	return derive.CheckKept(entered, trial.Writes)
}
