package sim

// An Exemption is a kind of case that violates an invariant as stated, and that the simulator accepts. The script
// testdata/exemptions/NAME.txt shows it. See docs/internals/design/0068-simulator-exemptions.md before adding one.
type Exemption struct {
	Name        string
	Invariant   string  // such as I12
	Limits      string  // the guarantee in DESIGN.md that has this exception, such as P5, or modelOnly
	Cap         float64 // the highest share of the invariant's cases that it may exempt in a sweep, in percent
	Description string
}

// modelOnly marks an exemption that makes up for a simplification in the simulator, and limits no guarantee.
const modelOnly = "model"

// Exemptions lists all exemptions, ordered by invariant.
var Exemptions []*Exemption

func newExemption(name, invariant, limits string, capPercent float64, description string) *Exemption {
	x := &Exemption{name, invariant, limits, capPercent, description}
	Exemptions = append(Exemptions, x)
	return x
}

var (
	exemptRolledBackEdit = newExemption("rolled-back-edit", "I04", "P3", 0.1,
		"A branch's disk is replaced by an older copy. Later edits that it had not sent are lost, and it cannot "+
			"show the outcomes of the others.")
	exemptMasterEditAfterBackup = newExemption("master-edit-after-backup", "I04", "P3", 0.4,
		"A restore of the masters loses the edits that were made at a master after the backup.")

	exemptCorruptBase = newExemption("corrupt-base", "I05", "P6", 0.1,
		"A corrupt base differs from the masters' data until it is repaired.")

	exemptCorruptOverlay = newExemption("corrupt-overlay", "I06", "P6", 0.2,
		"Pending edits can be unreadable, or show a wrong result, until a corrupt journal or base is repaired.")

	exemptReBootstrap = newExemption("re-bootstrap", "I07", "P6", 0.1,
		"A replica that has lost its base starts again from an empty one.")
	exemptRestoredMasters = newExemption("restored-masters", "I07", "P6", 0.1,
		"After a restore of the masters, a replica goes back to the restored data.")

	exemptClockChange = newExemption("clock-change", "I08", modelOnly, 0.1,
		"Simulated clocks have no monotonic reading, so a bounded read can be too stale after its node's clock was "+
			"changed.")

	exemptDamageReplaced = newExemption("damage-replaced", "I11", "P7", 1.4,
		"A wrong record with valid checksums raises no alert if an edit replaces or removes it before the next "+
			"digest comparison.")
	exemptDamageDownloadedAgain = newExemption("damage-downloaded-again", "I11", "P7", 0.7,
		"Damage that has not been found yet raises no alert if its territory is downloaded again in full.")
	exemptDamageBeforeRestore = newExemption("damage-before-restore", "I11", "P7", 0.7,
		"A wrong or missing record raises no alert if a restore of the masters leaves nothing to compare it with.")
	exemptDamageBeforeCrash = newExemption("damage-before-crash", "I11", "P7", 0.7,
		"A node that crashes just after it has replaced a damaged record raises no alert.")

	exemptDisallowedTransition = newExemption("disallowed-transition", "I12", "P5", 0.1,
		"A change of stage or status is parked if the transition from the current value is not allowed.")
	exemptDerivedStatus = newExemption("derived-status", "I12", modelOnly, 0.1,
		"The requested status applies, and the same decision advances it, as when a released order has already "+
			"been shipped.")
	exemptSeenOnCopiedDisk = newExemption("seen-on-copied-disk", "I12", "P5", 0.1,
		"An edit from a rolled-back or cloned disk can conflict with a value that its author had seen. Both values "+
			"are kept.")
	exemptSeenBeforeRestore = newExemption("seen-before-restore", "I12", "P5", 0.1,
		"An edit can conflict with a value that its author had seen before a restore of the masters. Both values "+
			"are kept.")
	exemptSeenInPendingMerge = newExemption("seen-in-pending-merge", "I12", "P5", 0.1,
		"An edit can conflict with another site's value that a pending merge had copied. Both values are kept.")
	exemptSeenIndirectly = newExemption("seen-indirectly", "I12", "P5", 0.1,
		"An edit can conflict with a value that has come back, if its author saw only the value that had replaced "+
			"it. Both values are kept.")

	exemptReplacedBeforeRestore = newExemption("replaced-before-restore", "I13", "P4", 0.1,
		"A restore of the masters can bring back a value or tag that had been replaced. An author who saw it "+
			"replaced overwrites it without a conflict. It stays in the history, but a review item that held it "+
			"before the restore does not return.")
	exemptEqualValueSeen = newExemption("equal-value-seen", "I13", modelOnly, 0.1,
		"The author saw the same value or tag, but under the stamp of another edit.")

	exemptNumberOfDeletedDocument = newExemption("number-of-deleted-document", "I15", "P10", 0.1,
		"A rolled-back or cloned disk can reuse the number of a document that has been deleted. Issued invoices "+
			"and credit notes cannot be deleted.")

	exemptTornEdit = newExemption("torn-edit", "I17", "P8", 0.1,
		"Parts of an edit that a crash interrupted can stay in the journal's unused space.")

	exemptPendingAccount = newExemption("pending-account", "I18", modelOnly, 20,
		"A list includes the node's pending edits, which this check does not apply. I06 checks them.")
	exemptCorruptList = newExemption("corrupt-list", "I18", "P6", 0.1,
		"A list can lack a record that is missing from a corrupt base, until the base is repaired.")

	exemptTrimBehindCopiedDisk = newExemption("trim-behind-copied-disk", "I21", modelOnly, 0.7,
		"The masters do not know the cursor of a rolled-back, cloned or refused disk. It gets a full copy if it is "+
			"too far behind.")

	exemptMergedFields = newExemption("merged-fields", "I24", modelOnly, 3,
		"A merge or unmerge changes fields that it does not name. I27 follows their values.")

	exemptDiscardedCatchUp = newExemption("discarded-catch-up", "I25", "P14", 0.3,
		"A branch downloads parts of a catch-up again if its disk fails, its base is corrupt, or it refuses a frame.")

	exemptConcurrentRestore = newExemption("concurrent-restore", "I27", "P4", 0.1,
		"A deletion, restore or merge that changed nothing, or that involves a merged or parent record, can be "+
			"reversed by a concurrent one without a review item. No field value is lost.")
	exemptUnreadableEdit = newExemption("unreadable-edit", "I27", "P3", 0.1,
		"If an edit is corrupted or purged at its branch before it can be sent or resent, its review item does not "+
			"have its values.")
	exemptRepeatedValue = newExemption("repeated-value", "I27", modelOnly, 0.8,
		"A field has one stamp. If an edit or a merge repeats its value, or the value is derived at once, only "+
			"the edit with the stamp is followed.")
	exemptDerivedValue = newExemption("derived-value", "I27", modelOnly, 0.1,
		"A derived value replaces an entered one, as when a confirmed order is shipped. It is followed instead.")
	exemptLinkToItself = newExemption("link-to-itself", "I27", modelOnly, 0.1,
		"A merge of two linked records clears the link.")
	exemptKnownToNode = newExemption("known-to-node", "I27", "P4", 0.1,
		"A deletion, merge or undo can remove a value without a review item if the author's node had it, even "+
			"though the page did not show it.")
)
