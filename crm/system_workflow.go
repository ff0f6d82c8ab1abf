package crm

import "strings"

// WorkflowActorPrefix starts the actor of a workflow's edits, and is followed by its name.
const WorkflowActorPrefix = "workflow:"

// IsWorkflowActor reports whether the actor is a workflow.
func IsWorkflowActor(actor string) bool { return strings.HasPrefix(actor, WorkflowActorPrefix) }

// The entities of workflows. A run is a queued job whose group is the workflow.
const (
	EntityWorkflow        EntityID = 83 // shared, so that branches can show buttons and runs
	EntityWorkflowVersion EntityID = 84 // shared, so that branches can check approvers
	EntityWorkflowState   EntityID = 85 // one per workflow, kept apart because it changes often
	EntityWorkflowRequest EntityID = 86 // a button press or an approval decision that the masters have yet to process

	EntityWorkflowApproval EntityID = 96 // the latest approval of a record in a workflow, which outlives its run
)

// MaxWorkflowDepth is the longest chain of runs in which each is triggered by an edit of the one before.
const MaxWorkflowDepth = 5

// Fields of a workflow. A version has only WorkflowVersion and WorkflowDefinition.
const (
	WorkflowName       FieldID = 16
	WorkflowVersion    FieldID = 17
	WorkflowDefinition FieldID = 18 // JSON
	WorkflowDisabled   FieldID = 19 // the reason; empty: enabled
)

// Fields of a workflow's state.
const (
	WorkflowCursorRev   FieldID = 16 // with WorkflowCursorIndex, the position up to which events have been processed
	WorkflowCursorIndex FieldID = 17
	WorkflowTurns       FieldID = 18 // JSON: the number of round-robin assignments, by step
)

// Fields of a workflow request.
const (
	RequestWorkflow    FieldID = 16 // ID
	RequestRecord      FieldID = 17 // ID
	RequestRun         FieldID = 18 // ID of the run that waits for a decision; empty for a button
	RequestStep        FieldID = 19 // path of the approval step
	RequestApproved    FieldID = 20
	RequestFingerprint FieldID = 21 // of the values that the approver saw
)

// Fields of a workflow approval.
const (
	ApprovalWorkflow FieldID = 16 // ID
	ApprovalCoverage FieldID = 17 // JSON without field values
)

func workflowEntities() []*Entity {
	version := func() []*Field {
		return []*Field{newField(WorkflowVersion, "version", "Version", Integer),
			newField(WorkflowDefinition, "definition", "Definition", Text)}
	}
	short := func(id FieldID, name, label string) *Field { return newField(id, name, label, Text).with(maxBytes(64)) }
	workflow := privateEntity(EntityWorkflow, "workflow", "Workflow", nil, newField(WorkflowName, "name", "Name", Text).with(unique))
	workflow.Home, workflow.Fields = HomeShared, append(append(workflow.Fields, version()...), newField(WorkflowDisabled, "disabled", "Disabled", Text))
	request := privateEntity(EntityWorkflowRequest, "workflow_request", "Workflow request", nil,
		short(RequestWorkflow, "workflow", "Workflow").with(indexed), short(RequestRecord, "record", "Record").with(indexed),
		short(RequestRun, "run", "Run"), short(RequestStep, "step", "Step"), newField(RequestApproved, "approved", "Approved", Bool),
		short(RequestFingerprint, "fingerprint", "Fingerprint"))
	request.Home, request.Scope = HomeRoot, ScopeTerritory
	request.properties.CreatableAtBranch = true
	versions := privateEntity(EntityWorkflowVersion, "workflow_version", "Workflow version", nil, version()...)
	versions.Home = HomeShared
	approvals := privateEntity(EntityWorkflowApproval, "workflow_approval", "Workflow approval", nil,
		short(ApprovalWorkflow, "workflow", "Workflow").with(indexed), newField(ApprovalCoverage, "coverage", "Coverage", Text))
	return []*Entity{workflow, versions, approvals,
		privateEntity(EntityWorkflowState, "workflow_state", "Workflow state", nil, newField(WorkflowCursorRev, "cursor_rev", "Cursor revision", Integer),
			newField(WorkflowCursorIndex, "cursor_index", "Cursor index", Integer), newField(WorkflowTurns, "turns", "Turns", Text)), request}
}
