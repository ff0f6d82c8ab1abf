package workflow

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/recurrence"
	"github.com/tradepost-crm/tradepost/crm/rule"
)

// Limits on a definition.
const (
	maxDefinitionBytes = 16 << 10 // as JSON
	maxSteps           = 50
	maxExpressions     = 200 // in all templates; each takes kilobytes of memory
	maxNesting         = 8
	maxLabelLength     = 80
)

const (
	firstStep              = "1"
	defaultApprovalTimeout = "30d"
)

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,63}$`)

// properties lists what a type of trigger or step takes, separated by spaces.
type properties struct{ required, optional string }

var triggerTypes = map[string]properties{
	"created":  {"", "condition imports time_zone"},
	"changed":  {"", "condition fields imports time_zone"},
	"matches":  {"condition", "imports time_zone"},
	"schedule": {"cron", "condition time_zone"},
	"date":     {"field", "offset condition imports time_zone"},
	"button":   {"", "condition time_zone"},
}

var stepTypes = map[string]properties{
	"update":   {"set", "link"},
	"create":   {"entity set", ""},
	"assign":   {"to", ""},
	"notify":   {"to subject", "body"},
	"email":    {"to", "subject body template from reply_to marketing purpose"},
	"webhook":  {"webhook", ""},
	"plugin":   {"plugin action", ""},
	"wait":     {"duration", ""},
	"branch":   {"condition", "then else"},
	"approval": {"to subject", "body duration then else"},
}

// A program is a definition compiled for one schema. It is immutable.
type program struct {
	api.WorkflowDefinition
	entity    *crm.Entity
	zone      *time.Location
	condition *rule.Expr    // of the trigger; nil: every record
	fields    []crm.FieldID // that a changed trigger watches, or the one field of a date trigger
	offset    recurrence.Duration
	schedule  cron.Schedule
	steps     map[string]*step // by path

	hasApproval bool
}

// A step is a compiled api.WorkflowStep.
type step struct {
	api.WorkflowStep
	path          string
	next          string // path of the following step; "": the run ends
	otherwise     string // replaces next if a condition is false or an approval is not granted
	target        *crm.Entity
	link          *query.Path // to the record that an update changes; nil: the run's
	set           []assignment
	to, replyTo   []recipientSource
	subject, body mergeText
	translations  map[string]emailText // of a built-in email, by language
	duration      recurrence.Duration
	condition     *rule.Expr
	coverage      coverage // of an approval
}

// A compiler keeps the first error, so that its methods need not return one.
type compiler struct {
	*program
	schema *crm.Schema
	err    error

	expressions int // in the templates so far
}

// compile validates a definition against a schema. The error's Item is a path such as steps.2.then.1.subject.
func compile(schema *crm.Schema, d api.WorkflowDefinition) (*program, error) {
	c := compiler{program: &program{WorkflowDefinition: d, steps: map[string]*step{}}, schema: schema.Public()}
	c.require(validName.MatchString(d.Name), "name", "use 1 to 64 lowercase letters, digits and hyphens, such as assign-leads")
	c.require(len([]rune(d.Label)) <= maxLabelLength, "label", "use at most %d characters", maxLabelLength)
	c.require(len(d.Steps) > 0, "steps", "add at least one step")
	c.require(len(queue.JSON(d)) <= maxDefinitionBytes, "steps", "the definition is larger than 16 KiB; split it into several workflows")
	if c.entity = c.entityNamed("entity", d.Entity); c.err != nil {
		return nil, c.err
	}
	c.compileTrigger(d.Trigger)
	c.compileSteps(d.Steps, "", "")
	c.require(len(c.steps) <= maxSteps, "steps", "a workflow can have at most %d steps; split it", maxSteps)
	for _, s := range c.steps {
		if s.Type == "approval" && c.err == nil {
			s.coverage, c.hasApproval = c.coverageOf(c.schema, s), true
		}
	}
	return c.program, c.err
}

func (c *compiler) require(ok bool, item, format string, args ...any) bool {
	return ok || c.check(item, app.Invalid(item, format, args...))
}

// check records err as an error of item, and reports whether it is nil.
func (c *compiler) check(item string, err error) bool {
	if c.err == nil {
		c.err = invalidAt(item, err)
	}
	return err == nil
}

// invalidAt turns err, unless it is nil, into a crm.CodeInvalid error about a part of a definition.
func invalidAt(item string, err error) error {
	if err == nil {
		return nil
	}
	return app.Invalid(item, "%s", cmp.Or(app.ErrorOf(err).Message, err.Error()))
}

func (c *compiler) entityNamed(item, name string) *crm.Entity {
	e, err := app.EntityOf(c.schema, name)
	if c.check(item, err) {
		c.require(!e.System, item, "%s is a system entity, which workflows cannot use", name)
	}
	return e
}

// checkProperties checks that v, a trigger or a step, has exactly the properties that its type takes.
func (c *compiler) checkProperties(item, typ string, types map[string]properties, v any) bool {
	p, known := types[typ]
	c.require(known, item+".type", "%q is not one of: %s", app.Truncate(typ), strings.Join(slices.Sorted(maps.Keys(types)), ", "))
	var given map[string]json.RawMessage
	c.check(item, json.Unmarshal(queue.JSON(v), &given))
	for name := range strings.FieldsSeq(p.required) {
		c.require(given[name] != nil, item+"."+name, "a value is required")
	}
	allowed := strings.Fields(p.required + " " + p.optional)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		c.require(name == "type" || slices.Contains(allowed, name), item+"."+name, "the type %s takes only: %s", typ, strings.Join(allowed, ", "))
	}
	return c.err == nil
}

func (c *compiler) compileTrigger(t api.WorkflowTrigger) {
	var err error
	c.zone, err = app.TimeZone(t.TimeZone)
	if !c.check("trigger.time_zone", err) || !c.checkProperties("trigger", t.Type, triggerTypes, t) {
		return
	}
	c.condition = c.compileCondition("trigger.condition", t.Condition, t.Type == "changed")
	for _, name := range t.Fields {
		if f := c.field("trigger.fields", name); f != nil {
			c.require(f.ID >= crm.FirstField, "trigger.fields", "%s cannot be watched; leave out the fields to run on every change", name)
			c.fields = append(c.fields, f.ID)
		}
	}
	switch t.Type {
	case "date":
		if f := c.field("trigger.field", t.Field); f != nil {
			c.require(isTime(f), "trigger.field", "%s is not a date or date-time field", f.Name)
			c.fields = []crm.FieldID{f.ID}
		}
		c.offset, err = parseDuration(cmp.Or(t.Offset, "0s"))
		c.check("trigger.offset", err)
	case "schedule":
		if !c.require(len(strings.Fields(t.Cron)) == 5, "trigger.cron", "give the minute, hour, day, month and weekday, such as 0 9 * * MON") {
			return
		}
		c.schedule, err = cron.ParseStandard(strings.Join(strings.Fields(t.Cron), " "))
		if c.check("trigger.cron", err) {
			c.require(!c.schedule.Next(time.Unix(0, 0).UTC()).IsZero(), "trigger.cron", "this date does not exist")
		}
	}
}

func isTime(f *crm.Field) bool { return f.Kind == crm.Date || f.Kind == crm.Instant }

func (c *compiler) field(item, name string) *crm.Field {
	f := c.entity.Field(name)
	if f == nil {
		c.check(item, app.UnknownField(c.entity, name))
	}
	return f
}

const previousNotAllowed = "only the condition of a changed trigger can read previous values with was"

func (c *compiler) compileCondition(item, text string, hasPrevious bool) *rule.Expr {
	if text == "" {
		return nil
	}
	x, err := rule.CompileExtendedCondition(c.schema, c.entity, text)
	if c.check(item, err) {
		c.require(hasPrevious || !x.ReadsPrevious(), item, previousNotAllowed)
	}
	return x
}

// compileSteps compiles a list of steps that continues at the path next, and returns the path at which it starts.
func (c *compiler) compileSteps(list []api.WorkflowStep, prefix, next string) string {
	pathOf := func(i int) string {
		if i == len(list) {
			return next
		}
		return prefix + strconv.Itoa(i+1)
	}
	for i, def := range list {
		s := &step{WorkflowStep: def, path: pathOf(i)}
		c.require(strings.Count(prefix, ".") <= 2*maxNesting, "steps."+s.path, "steps can be nested at most %d levels deep", maxNesting)
		if !c.checkProperties("steps."+s.path, s.Type, stepTypes, def) {
			break
		}
		c.compileStep("steps."+s.path, s)
		afterElse := pathOf(i + 1)
		if s.Type == "approval" {
			afterElse = ""
		}
		s.next, s.otherwise = c.compileSteps(s.Then, s.path+".then.", pathOf(i+1)), c.compileSteps(s.Else, s.path+".else.", afterElse)
		c.steps[s.path] = s
	}
	return pathOf(0)
}

func (c *compiler) compileStep(item string, s *step) {
	s.target = c.entity
	switch s.Type {
	case "create":
		if s.target = c.entityNamed(item+".entity", s.Entity); c.err != nil {
			return
		}
	case "update":
		if s.Link != "" {
			c.compileLink(item+".link", s)
		}
		if c.err != nil {
			return
		}
	case "email":
		c.compileEmail(item, s)
	case "assign":
		c.writableField(item+".to", c.entity, field.Owner)
	case "wait", "approval":
		var err error
		s.duration, err = parseDuration(cmp.Or(s.Duration, defaultApprovalTimeout))
		c.check(item+".duration", err)
		c.require(s.duration.IsPositive(), item+".duration", "the duration must be positive")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Set)) {
		if f := c.writableField(item+".set."+name, s.target, name); c.err == nil {
			s.set = append(s.set, c.compileAssignment(item+".set."+name, f, s.Set[name]))
		}
	}
	for _, text := range s.To {
		s.to = append(s.to, c.compileAlternatives(item+".to", text, s.Type == "email")...)
	}
	s.subject, s.body = c.compileText(item+".subject", s.Subject), c.compileText(item+".body", s.Body)
	s.condition = c.compileCondition(item+".condition", s.Condition, false)
}

func (c *compiler) writableField(item string, e *crm.Entity, name string) *crm.Field {
	f, err := app.WritableField(e, name)
	if c.check(item, err) {
		op := queue.Values{f.ID: {}}.Op(crm.OpPatch, e.ID, crm.RecordID{})
		c.require(!access.ChangesPrivileges(c.schema, []crm.Op{op}) && e.Name != "share", item, "a workflow cannot change permissions or how users sign in")
		c.require(f.Kind != crm.Encrypted && f.Kind != crm.File, item, "a workflow cannot set an encrypted field or a file")
		c.require(!f.Retired, item, "the field %s is retired", name)
	}
	return f
}
