package crm

// Fields of the record of the cluster's first node, which outlives the node; package rollout reads them.
const (
	NodePlan     FieldID = 40 // the plan that was applied last: JSON, gzip, base64
	NodeRollout  FieldID = 41 // JSON: how far it has come
	NodeRollouts FieldID = 42 // those before it: JSON, gzip, base64
)

func rolloutFields() []*Field {
	long := func(f *Field) { f.Max = MaxText }
	return []*Field{field(NodePlan, "plan", "Plan", Text).with(long), field(NodeRollout, "rollout", "Rollout", Text).with(long),
		field(NodeRollouts, "rollouts", "Earlier rollouts", Text).with(long)}
}
