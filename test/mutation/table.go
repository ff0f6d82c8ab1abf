package mutation

// Mutants are the bugs that the tests must find. docs/internals/testing.md lists them.
var Mutants = []Mutant{
	{
		Name: "fsync removed", File: "store/internal/kv/wal.go", Package: "test/e2e", Test: "TestPowerCut_AtTheAcknowledgement",
		Old: "return syncData(active.file)", New: "return nil",
	},
	{
		Name: "meta pages not rewritten after a failed fsync", File: "store/internal/kv/file.go", Package: "test/e2e", Test: "TestFailedSync_ThenACut",
		Old: "errors.Join(f.rewriteMetaPages(), f.sync(f.path))", New: "f.sync(f.path)",
	},
	{
		Name: "audit log not synced", File: "internal/audit/file.go", Package: "test/e2e", Test: "TestPowerCut_AtTheAcknowledgement",
		Old: "if err := f.f.Sync(); err != nil {", New: "if err := error(nil); err != nil {",
	},
	{
		Name: "records returned without an audit entry", File: "app/read_json.go", Package: "server/httpapi", Test: "TestAudit_EveryRoute",
		Old: "v.disclose(e, r)", New: "_ = r.ID",
	},
	{
		Name: "hidden fields exposed", File: "crm/access/role.go", Package: "server/httpapi", Test: "TestPermissions_EnforcedOnEveryChannel",
		Old: "!slices.Contains(g.denied[Read], f.ID) && !hiddenAuthor", New: "!hiddenAuthor",
	},
	{
		Name: "read quota not enforced", File: "app/audit.go", Package: "server/httpapi", Test: "TestReadQuota",
		Old: "if state.countsAgainstQuota(outcome) {", New: "if false && state.countsAgainstQuota(outcome) {",
	},
	{
		Name: "branch may write every territory", File: "crm/decide/permit.go", Package: "test/hostile", Test: "TestHostileBranch", Args: "-test.short",
		Old: `return reject(crm.CodeTerritory, e.Name, "the site does not hold the record's territory (%d)", t)`, New: "return nil",
	},
	{
		Name: "branch treated as a master", File: "master/fsm/directory.go", Package: "test/hostile", Test: "TestHostileBranch", Args: "-test.short",
		Old: "AtMaster: m.master", New: "AtMaster: true",
	},
	{
		Name: "territory access covers every territory", File: "crm/access/scope.go", Package: "test/hostile", Test: "TestHostileRoles", Args: "-test.short",
		Old: "return slices.Contains(held, t), err", New: "return len(held) > 0, err",
	},
	{
		Name: "edit shipped before it is durable", File: "replica/push.go", Package: "replica", Test: "TestSyncFailure_JournalHoldsEditsUntilRecovery",
		Old: "if err := p.files.journal.RecoverSync(); err != nil {", New: "if err := error(nil); err != nil {",
		Fault: "eio",
	},
	{
		Name: "dedupe skipped", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestFSM_AppliesEachMutationOnce",
		Old: "case m.Seq <= n.LastSeq:", New: "case false:",
	},
	{
		Name: "sequence gap accepted", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestFSM_AppliesEachMutationOnce",
		Old: "case m.Seq > n.LastSeq+1 && m.Prev != n.LastHash:", New: "case false:",
	},
	{
		Name: "fork not detected", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestFSM_FreezesAForkedNode",
		Old: "case m.Prev != n.LastHash:", New: "case false:",
		Fault: "clone",
	},
	{
		Name: "old incarnation accepted", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestFSM_FencesAnOldIncarnation",
		Old: "case e.Incarnation != n.Incarnation:", New: "case false:",
	},
	{
		Name: "poison mutation evaluated", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestDryRun_RejectsPoison",
		Old: "case m.poison:", New: "case false:",
		NotSimulated: "it needs an edit that kills the process",
	},
	{
		Name: "crash marker not written", File: "master/fsm/dryrun.go", Package: "master/fsm", Test: "TestDryRun_RejectsPoison",
		Old: "r.crashMarkers.setInFlight(marker)", New: "error(nil)",
		NotSimulated: "it needs an edit that kills the process",
	},
	{
		Name: "clamp to the receive time removed", File: "master/fsm/push.go", Package: "master/fsm", Test: "TestEffectiveHLC",
		Old: "min(crm.NewHLC(ms)|h&0xffff, crm.NewHLC(receivedMillis))", New: "crm.NewHLC(ms)|h&0xffff",
	},
	{
		Name: "base_rev ignored", File: "crm/stamp.go", Package: "crm/decide", Test: "TestDecide_SameFieldKeepsTheLoser",
		Old: "return s.Rev <= version.Rev || ", New: "return true || ",
	},
	{
		Name: "losing value dropped", File: "crm/decide/conflict.go", Package: "crm/decide", Test: "TestDecide_NothingIsLost",
		Old: "conflictSide(f, lostValue, lostBy))", New: "conflictSide(f, keptValue, lostBy))",
	},
	{
		Name: "overlay not rebased", File: "replica/internal/rebase/incremental.go", Package: "replica", Test: "TestRebase_MastersChangeUnderPendingEdits",
		Old: "rb.rebaseAffected(inv, deps)", New: "rb.rebaseAffected(inv, deps[:0])",
	},
	{
		Name: "move-out marker not written", File: "store/record.go", Package: "master", Test: "TestFeed_AnAccountMovesWithItsTreeAtOneRev",
		Old: "return tx.rows.put(0, tx.rows.feedRow(spaceMovedOut, from, r.Stamp.Rev, k))", New: "return nil",
	},
	{
		Name: "digest not updated", File: "store/digest.go", Package: "store", Test: "TestRandomChanges",
		Old: "\t\td.delta(digestBucketKey{t, k.digestBucket()}).add(recordHash(k, body))\n", New: "",
	},
	{
		Name: "timeline ignored by the feed", File: "syncproto/syncserver/feed.go", Package: "master", Test: "TestFeed_ReconnectResumesFromCursor",
		Old: "if h.Timeline != w.Timeline {", New: "if false {",
	},
	{
		Name: "buffered parts lost with the session", File: "replica/session_state.go", Package: "syncproto/syncserver", Test: "TestResume_Outcomes",
		Old: "if err := s.pull.stage(); err != nil {", New: "if err := error(nil); err != nil {",
	},
	{
		Name: "removal of a staged record skipped", File: "syncproto/syncserver/feed.go",
		Package: "syncproto/syncserver", Test: "TestResume_GrantWithinOneRevision",
		Old: "w.skipRemovalsUpTo = cmp.Or(f.stagedSince, head)", New: "w.skipRemovalsUpTo = head",
	},
	{
		Name: "digest not compared", File: "replica/change_repair.go", Package: "replica", Test: "TestDigest_MismatchIsAlarmedAndRepaired",
		Old: "if string(got[:len(want.Sum)]) == string(want.Sum[:]) && corrupt.IsEmpty() {", New: "if got != (store.Digest{}) {",
		Fault: "tamper",
	},
	{
		Name: "batch from before the repair applied", File: "replica/pull.go", Package: "syncproto/syncserver", Test: "TestRepair_DiscardsInFlightBatches",
		Old: "case b.Repair != p.repairs.lastRequestNumber:", New: "case false:",
		Fault: "flip",
	},
	{
		Name: "pending repairs not persisted", File: "replica/repair_pending.go", Package: "syncproto/syncserver", Test: "TestRepair_SurvivesLostSessions",
		Old: "return tx.SetMeta(metaPendingRepairs, v)", New: "return nil",
		Fault: "flip",
	},
	{
		Name: "digests sent for a territory that is not granted", File: "syncproto/syncserver/packer.go",
		Package: "syncproto/syncserver", Test: "TestRepair_EnforcesGrantsAndRateLimit",
		Old: "if !p.repairRequests[t].IsEmpty() || p.territories[t] == nil {", New: "if !p.repairRequests[t].IsEmpty() {",
	},
	{
		Name: "cloned node ignores the point of divergence", File: "replica/renumber.go",
		Package: "syncproto/syncserver", Test: "TestClone_PendingEditsTakeEffectOnce",
		Old: "if mastersHashes[e.Chain] {", New: "if false && mastersHashes[e.Chain] {",
		NotSimulated: "the masters recognize the repeated edits and apply them once",
	},
	{
		Name: "cloned node assumes that its edits were sent", File: "replica/renumber.go",
		Package: "syncproto/syncserver", Test: "TestClone_PendingEditsTakeEffectOnce",
		Old: "if slices.Contains(w.ChainHistory, id.Chain) {", New: "if true || slices.Contains(w.ChainHistory, id.Chain) {",
		Fault: "clone",
	},
	{
		Name: "clone's edit mistaken for a local edit", File: "replica/validate.go",
		Package: "syncproto/syncserver", Test: "TestThaw_EditIsNotMistakenForClonesEdit",
		Old: "return a.validateChain(own)", New: "_ = own",
		Fault: "clone",
	},
	{
		Name: "base version not resolved per field", File: "replica/commit_seen.go", Package: "replica", Test: "TestSeen_ResolvedPerField",
		Old: "ops, err := w.resolveOpSeen(op)", New: "ops, err := []crm.Op{op}, error(nil)",
	},
	{
		Name: "edit acknowledged before the journal is written", File: "replica/commit.go", Package: "replica", Test: "TestCommit_DiskFullAcknowledgesNothing",
		Old: "c.receipt, c.err = crm.Receipt{}, fmt.Errorf(\"save edit: %w\", err)", New: "c.err = nil",
		Fault: "full",
	},
	{
		Name: "revoked territory not purged", File: "replica/change_purge.go", Package: "replica", Test: "TestPurge_LostGrantLeavesNoByte",
		Old: "if granted.writable(t) || c.hasDigest(t) {", New: "if granted.siteExists {",
	},
	{
		Name: "trimming ignores pending edits", File: "master/trim.go", Package: "master", Test: "TestReports_AndTrim",
		Old: "if st.MinPendingSeenRev != 0 {", New: "if false {",
		Fault: "trim",
	},
	{
		Name: "corrupt edit treated as intact", File: "replica/salvage.go", Package: "syncproto/syncserver", Test: "TestSalvage_CorruptOutbox",
		Old: "m.Seq == u.Seq && crm.Chain(m.Prev, u.Bytes) == chain:", New: "m.Seq == u.Seq:",
		Fault: "rot",
	},
	{
		Name: "deletion ignores changes that it had not seen", File: "crm/decide/deleted.go",
		Package: "test/sim", Test: "TestScenarios_EveryPairInBothOrders/accounts",
		Old: "if err == nil && !had {", New: "if false {",
	},
	{
		Name: "credits beyond the invoice not reported", File: "crm/invariant/invoice.go",
		Package: "test/sim", Test: "TestScenarios_EveryPairInBothOrders/issued_invoice",
		Old: "if len(notes) == 0 || invoice.hasStatus(\"void\") {", New: "if true {",
	},
	{
		Name: "repeated undo takes effect", File: "crm/decide/once.go", Package: "test/sim", Test: "TestScenarios_EveryPairInBothOrders/changed_contact",
		Old: "return log.Has(op.Undoes, c.Field)", New: "return false",
	},
}
