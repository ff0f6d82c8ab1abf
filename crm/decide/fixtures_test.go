package decide_test

import "github.com/tradepost-crm/tradepost/crm"

func testEntities() []*crm.Entity {
	return []*crm.Entity{
		{
			ID: 16, Name: "account", Label: "Account", Plural: "Accounts",
			Home: crm.HomeRoot, Title: []string{"name"},
			Fields: []*crm.Field{
				{ID: 16, Name: "name", Label: "Name", Kind: crm.Text, Required: true},
				{ID: 17, Name: "territory", Label: "Territory", Kind: crm.Text},
				{ID: 18, Name: "phone", Label: "Phone", Kind: crm.Phone},
				{ID: 19, Name: "tags", Label: "Tags", Kind: crm.Choices},
				{ID: 20, Name: "points", Label: "Points", Kind: crm.Integer, Policy: crm.Counter},
				{ID: 21, Name: "legal_name", Label: "Legal name", Kind: crm.Text, Policy: crm.Review},
				{ID: 22, Name: "code", Label: "Code", Kind: crm.Text, Unique: true},
				{
					ID: 23, Name: "rating", Label: "Rating", Kind: crm.Choice,
					Default: "warm", Options: []crm.Option{{Value: "warm"}, {Value: "hot"}},
				},
				{ID: 24, Name: "main_contact", Label: "Main contact", Kind: crm.Link, Target: "contact"},
			},
		},
		{
			ID: 17, Name: "contact", Label: "Contact", Plural: "Contacts",
			Home: crm.HomeRoot, Parent: "account", Delete: crm.EditWins, Title: []string{"name"},
			Fields: []*crm.Field{
				{ID: 16, Name: "name", Label: "Name", Kind: crm.Text, Required: true},
				{ID: 17, Name: "account", Label: "Account", Kind: crm.Link, Target: "account"},
			},
		},
		{
			ID: 19, Name: "order", Label: "Order", Plural: "Orders",
			Home: crm.HomeRoot, Parent: "account", Title: []string{"status"},
			Fields: []*crm.Field{
				{ID: 16, Name: "account", Label: "Account", Kind: crm.Link, Target: "account", Required: true},
				{
					ID: 17, Name: "status", Label: "Status", Kind: crm.Choice, Policy: crm.Transition,
					Options: []crm.Option{{Value: "draft"}, {Value: "open"}, {Value: "shipped"}, {Value: "cancelled"}},
					Moves:   [][2]string{{"draft", "open"}, {"open", "shipped"}, {"open", "cancelled"}},
				},
			},
		},
		{
			ID: 20, Name: "order_line", Label: "Line", Plural: "Lines",
			Home: crm.HomeRoot, Parent: "order", Owned: true, Title: []string{"quantity"},
			Fields: []*crm.Field{
				{ID: 16, Name: "order", Label: "Order", Kind: crm.Link, Target: "order", Required: true},
				{ID: 17, Name: "quantity", Label: "Quantity", Kind: crm.Decimal},
			},
		},
	}
}

func rid(n int) crm.RecordID { return crm.RecordID{6: 0x70, 8: 0x80, 14: byte(n >> 8), 15: byte(n)} }

func patch(e crm.EntityID, id crm.RecordID, seen crm.Rev, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id, BaseVersion: crm.Version{Rev: seen}, Cells: cells}
}

func txt(f crm.FieldID, s string) crm.Input { return crm.Input{Field: f, Value: crm.TextValue(s)} }

func fieldByName(e *crm.Entity, name string) *crm.Field {
	for _, f := range e.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// twiceRestored is the lineage of a cluster that was restored twice: timeline 10 up to revision 100, then 20 up to
// 150, then 30.
var twiceRestored = crm.Lineage{Timeline: 30, Forks: []crm.Fork{{Timeline: 10, Rev: 100}, {Timeline: 20, Rev: 150}}}

// sampleMutation returns a mutation with non-zero fields and one op of each shape.
func sampleMutation(timeline uint64) *crm.Mutation {
	seen := crm.Version{Timeline: uint32(timeline), Node: 12, Rev: 1204, Seq: 4000}
	created := []crm.Input{txt(16, "Häusler & Söhne"), {Field: 19, Value: crm.ChoicesValue("new", "vip")}}
	patched := []crm.Input{{Field: 18, Value: crm.PhoneValue("+351 21 000 000")}, {Field: 21, Value: crm.Value{}}}
	stages := []crm.Input{{Field: 17, Value: crm.ChoiceValue("draft")}, {Field: 17, Value: crm.ChoiceValue("open")}}
	return &crm.Mutation{
		Timeline: timeline, Node: 12, Incarnation: 3, Seq: 4001, Prev: crm.ChainHash{1, 2, 3, 15: 16},
		HLC: crm.NewHLC(1_760_000_000_123) + 7, Actor: "u-anna", Schema: 40, Intent: "opportunity.update",
		Ops: []crm.Op{
			{Kind: crm.OpCreate, Entity: 16, Record: rid(1), BaseVersion: crm.Version{Timeline: uint32(timeline)}, Cells: created},
			{Kind: crm.OpPatch, Entity: 16, Record: rid(2), BaseVersion: seen, Cells: patched},
			{Kind: crm.OpDelete, Entity: 17, Record: rid(3), BaseVersion: crm.Version{Timeline: uint32(timeline), Rev: 1 << 40}},
			{Kind: crm.OpTransition, Entity: 19, Record: rid(4), BaseVersion: seen, Cells: stages},
		},
		Guards: []crm.Guard{
			{Kind: crm.GuardAtLeast, Entity: 16, Record: rid(1), Field: 20, Value: crm.IntegerValue(-5)},
			{Kind: crm.GuardAbsent, Entity: 16, Record: rid(9)},
		},
	}
}

var sampleRedacted = crm.Redacted{Node: 12, Incarnation: 3, Seq: 4001, Prev: crm.ChainHash{1, 2, 3, 15: 16}, After: crm.ChainHash{9, 15: 8}}
