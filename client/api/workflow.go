package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeWorkflowStep means that a step cannot be carried out for its record.
const CodeWorkflowStep crm.Code = "workflow_step_failed"

// A WorkflowDefinition says when a workflow runs and what it does. docs/administration/workflows.md describes it.
//
// A condition is a CEL expression over the record. A template is text with merge fields, such as {{ name }}. A
// duration has the units d, h, m and s, as in 3d or 1d9h.
type WorkflowDefinition struct {
	Name        string          `json:"name" yaml:"name"`                       // 1 to 64 lowercase letters, digits and hyphens
	Label       string          `json:"label,omitempty" yaml:"label,omitempty"` // shown to users, also on the button; default: the name
	Description string          `json:"description,omitempty" yaml:"description,omitempty"`
	Entity      string          `json:"entity" yaml:"entity"`
	Trigger     WorkflowTrigger `json:"trigger" yaml:"trigger"`
	Steps       []WorkflowStep  `json:"steps" yaml:"steps"`
}

// A WorkflowTrigger starts runs.
type WorkflowTrigger struct {
	Type      string   `json:"type" yaml:"type" enum:"created,changed,matches,schedule,date,button"`
	Condition string   `json:"condition,omitempty" yaml:"condition,omitempty"` // which records; required for matches
	Fields    []string `json:"fields,omitempty" yaml:"fields,omitempty"`       // changed: one of these fields must change; default: any
	Imports   bool     `json:"imports,omitempty" yaml:"imports,omitempty"`     // created, changed, matches, date: imports also start runs
	Cron      string   `json:"cron,omitempty" yaml:"cron,omitempty"`           // schedule: five fields, such as 0 9 * * MON
	Field     string   `json:"field,omitempty" yaml:"field,omitempty"`         // date: a date or date-time field
	Offset    string   `json:"offset,omitempty" yaml:"offset,omitempty"`       // date: duration after the field's value, or before it if negative
	TimeZone  string   `json:"time_zone,omitempty" yaml:"time_zone,omitempty"` // for schedules and dates; default: that of the user who first saves it
}

// A WorkflowStep is one step of a workflow. Each property applies only to the types that its comment names.
type WorkflowStep struct {
	Type   string `json:"type" yaml:"type" enum:"update,create,assign,notify,email,webhook,plugin,wait,branch,approval"`
	Entity string `json:"entity,omitempty" yaml:"entity,omitempty"` // create
	// update: a link to the record to change, such as account or order.account; default: the run's record.
	Link string `json:"link,omitempty" yaml:"link,omitempty"`
	// update, create: a template for each field. "" clears the field. A date field also takes now, now+3d or now-1h.
	Set map[string]string `json:"set,omitempty" yaml:"set,omitempty"`
	// assign, notify, approval, email: each is an email address, role:NAME, or a field of the record that holds a user,
	// such as owner or account.owner. For email, the field may also hold a contact or an address. assign is round-robin.
	To        []string       `json:"to,omitempty" yaml:"to,omitempty"`
	Subject   string         `json:"subject,omitempty" yaml:"subject,omitempty"`     // notify, approval, email: a template
	Body      string         `json:"body,omitempty" yaml:"body,omitempty"`           // notify, approval, email: a template
	Template  string         `json:"template,omitempty" yaml:"template,omitempty"`   // email: a message template, instead of subject and body
	From      string         `json:"from,omitempty" yaml:"from,omitempty"`           // email: a shared or support mailbox
	ReplyTo   string         `json:"reply_to,omitempty" yaml:"reply_to,omitempty"`   // email: an address, or a field such as owner
	Marketing bool           `json:"marketing,omitempty" yaml:"marketing,omitempty"` // email: respect opt-outs, and add an unsubscribe link
	Purpose   string         `json:"purpose,omitempty" yaml:"purpose,omitempty"`     // email: the consent that marketing needs
	Webhook   string         `json:"webhook,omitempty" yaml:"webhook,omitempty"`     // webhook: its name
	Plugin    string         `json:"plugin,omitempty" yaml:"plugin,omitempty"`       // plugin: its name
	Action    string         `json:"action,omitempty" yaml:"action,omitempty"`       // plugin: the name of a record action
	Duration  string         `json:"duration,omitempty" yaml:"duration,omitempty"`   // wait; approval: when it counts as rejected, by default after 30d
	Condition string         `json:"condition,omitempty" yaml:"condition,omitempty"` // branch
	Then      []WorkflowStep `json:"then,omitempty" yaml:"then,omitempty"`           // branch, approval: if true or approved
	Else      []WorkflowStep `json:"else,omitempty" yaml:"else,omitempty"`           // branch, approval: otherwise; a rejection then ends the run
}

// A WorkflowVersion is a saved definition. A run keeps the version with which it started.
type WorkflowVersion struct {
	Version    int                `json:"version"` // from 1
	SavedAt    time.Time          `json:"saved_at"`
	SavedBy    string             `json:"saved_by"`
	Definition WorkflowDefinition `json:"definition"`
}

// A Workflow is the current version and the state of a workflow.
type Workflow struct {
	WorkflowVersion
	Disabled string `json:"disabled,omitempty"` // why no run starts; empty if it is enabled
}

// A WorkflowSource holds a definition in exactly one of two forms.
type WorkflowSource struct {
	Definition *WorkflowDefinition `json:"definition,omitempty"`
	YAML       string              `json:"yaml,omitempty"`
}

// A WorkflowSave creates a workflow or saves its next version.
type WorkflowSave struct {
	WorkflowSource
	BaseVersion *int  `json:"base_version,omitempty"` // fail unless this is the current version; 0: the name must be new
	Enabled     *bool `json:"enabled,omitempty"`      // default: unchanged; a new workflow is enabled
}

// A WorkflowDryRun asks what a definition would do to a record.
type WorkflowDryRun struct {
	WorkflowSource
	Record string `json:"record"` // ID
}

// A WorkflowDryRunResult lists the steps that would run, assuming that every approval is granted.
type WorkflowDryRunResult struct {
	Matches bool                  `json:"matches"` // the record meets the trigger's condition
	Steps   []WorkflowStepPreview `json:"steps"`   // up to the first that would fail
}

// A WorkflowStepPreview is a step of a dry run, with its templates filled in.
type WorkflowStepPreview struct {
	Path   string       `json:"path"` // such as 2 or 2.then.1
	Step   WorkflowStep `json:"step"`
	Result string       `json:"result,omitempty"` // see WorkflowStepResult
	Error  string       `json:"error,omitempty"`
}

// A WorkflowStepResult is a step that a run has completed.
type WorkflowStepResult struct {
	Path   string    `json:"path"` // such as 2 or 2.then.1
	Type   string    `json:"type"`
	At     time.Time `json:"at"`
	Result string    `json:"result,omitempty" enum:"true,false,approved,rejected,expired,outdated,no_record,no_recipient"` // empty: done
	By     string    `json:"by,omitempty"`                                                                                 // who approved or rejected

	// Undelivered counts the emails of the step that were canceled, have failed or have bounced. The timeline says why.
	Undelivered int `json:"undelivered,omitempty"`
	// Kept lists the fields, such as account.type, that the step did not set because a user changed them after the trigger.
	Kept []string `json:"kept,omitempty"`
	// Replaced lists such fields that it set anyway, because the run had read the user's value.
	Replaced []string `json:"replaced,omitempty"`
}

// A WorkflowRun is one run of a workflow on one record.
type WorkflowRun struct {
	ID       string `json:"id"` // also its ID in the job queue
	Workflow string `json:"workflow"`
	Label    string `json:"label"`
	Version  int    `json:"version"`
	Entity   string `json:"entity"`
	Record   string `json:"record"`
	Title    string `json:"title,omitempty"` // of the record
	// State is "requested" while the masters have yet to receive a button press, a decision or the edit that starts
	// the run, and while a due run waits for this branch to reconnect. A run that they have yet to start may get another ID.
	State     string               `json:"state" enum:"requested,running,waiting,approval,done,failed,stopped"`
	StartedAt time.Time            `json:"started_at"`
	Time      time.Time            `json:"time"` // when it continues, or when it ended
	Steps     []WorkflowStepResult `json:"steps,omitempty"`
	Error     string               `json:"error,omitempty"` // only administrators get the details
	Approval  *WorkflowApproval    `json:"approval,omitempty"`

	// WaitsFor is the site whose edits must arrive first. Time is then when the run continues without them.
	WaitsFor string `json:"waits_for,omitempty"`
	// StopReason is set if the run stopped itself, because the record no longer meets the trigger's condition, or because
	// the trigger's date has changed.
	StopReason string `json:"stop_reason,omitempty" enum:"condition,date"`
}

// A WorkflowApproval is the decision that a run waits for.
type WorkflowApproval struct {
	Subject   string   `json:"subject,omitempty"` // with the record's current values
	Approvers []string `json:"approvers"`         // names; the first decision counts
	CanDecide bool     `json:"can_decide"`        // the caller is an approver

	Body        string          `json:"body,omitempty"`   // like Subject
	Values      []WorkflowValue `json:"values,omitempty"` // what an approval covers, as far as the caller may see it
	Fingerprint string          `json:"fingerprint"`      // identifies Values
}

// A WorkflowValue is a value of a run's record, of one of its lines or of a linked record.
type WorkflowValue struct {
	Entity   string `json:"entity"`
	Record   string `json:"record"` // ID
	Field    string `json:"field"`
	Value    string `json:"value"`              // as text; empty for a deleted line
	Changed  bool   `json:"changed,omitempty"`  // since the previous approval, or else since the request
	Previous string `json:"previous,omitempty"` // before that change, if the node's history has it
}

// A WorkflowDecision answers an approval request.
type WorkflowDecision struct {
	Decision string `json:"decision" enum:"approved,rejected"`
	// That of the WorkflowApproval that the approver saw. An approval without it is refused if a value has changed since
	// the approvers were last asked.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// A WorkflowRunList is a page of runs, latest first.
type WorkflowRunList struct {
	Items []WorkflowRun `json:"items"`
	Next  string        `json:"next,omitempty"`
}

// A WorkflowButton starts a workflow on a record.
type WorkflowButton struct {
	Workflow string `json:"workflow"`
	Label    string `json:"label"`
}

// RecordWorkflows are the buttons that the caller may press on a record, and its latest 50 runs.
type RecordWorkflows struct {
	Buttons []WorkflowButton `json:"buttons"`
	Runs    []WorkflowRun    `json:"runs"`
}

// A WorkflowStart names the record on which a button was pressed.
type WorkflowStart struct {
	Record string `json:"record"` // ID
}

// A WorkflowStopResult says how many runs were stopped.
type WorkflowStopResult struct {
	Stopped int `json:"stopped"`
}
