package crm

// Rollout fields. They are stored on the record of the cluster's first node, which is kept after that node
// is removed. Package rollout reads them.
const (
	NodePlan            FieldID = 40 // the plan that was applied last: JSON, gzip, base64
	NodeRollout         FieldID = 41 // JSON: progress of the current rollout
	NodeEarlierRollouts FieldID = 42 // earlier rollouts: JSON, gzip, base64
)

func rolloutFields() []*Field {
	maxLength := func(f *Field) { f.Max = MaxText }
	return []*Field{newField(NodePlan, "plan", "Plan", Text).with(maxLength),
		newField(NodeRollout, "rollout", "Rollout", Text).with(maxLength),
		newField(NodeEarlierRollouts, "rollouts", "Earlier rollouts", Text).with(maxLength)}
}
