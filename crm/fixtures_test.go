package crm_test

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

func patchOp(e crm.EntityID, id crm.RecordID, baseRev crm.Rev, cells ...crm.Input) crm.Op {
	return crm.Op{Kind: crm.OpPatch, Entity: e, Record: id, BaseVersion: crm.Version{Rev: baseRev}, Cells: cells}
}

func textInput(f crm.FieldID, s string) crm.Input { return crm.Input{f, crm.TextValue(s)} }

func fieldByName(e *crm.Entity, name string) *crm.Field {
	for _, f := range e.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}
