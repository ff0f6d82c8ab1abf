package crm

func testEntities() []*Entity {
	return []*Entity{
		{
			ID: 16, Name: "account", Label: "Account", Plural: "Accounts",
			Home: HomeRoot, Title: []string{"name"},
			Fields: []*Field{
				{ID: 16, Name: "name", Label: "Name", Kind: Text, Required: true},
				{ID: 17, Name: "territory", Label: "Territory", Kind: Text},
				{ID: 18, Name: "phone", Label: "Phone", Kind: Phone},
				{ID: 19, Name: "tags", Label: "Tags", Kind: Choices},
				{ID: 20, Name: "points", Label: "Points", Kind: Integer, Policy: Counter},
				{ID: 21, Name: "legal_name", Label: "Legal name", Kind: Text, Policy: Review},
				{ID: 22, Name: "code", Label: "Code", Kind: Text, Unique: true},
				{
					ID: 23, Name: "rating", Label: "Rating", Kind: Choice,
					Default: "warm", Options: []Option{{Value: "warm"}, {Value: "hot"}},
				},
				{ID: 24, Name: "main_contact", Label: "Main contact", Kind: Link, Target: "contact"},
			},
		},
		{
			ID: 17, Name: "contact", Label: "Contact", Plural: "Contacts",
			Home: HomeRoot, Parent: "account", Delete: EditWins, Title: []string{"name"},
			Fields: []*Field{
				{ID: 16, Name: "name", Label: "Name", Kind: Text, Required: true},
				{ID: 17, Name: "account", Label: "Account", Kind: Link, Target: "account"},
			},
		},
		{
			ID: 19, Name: "order", Label: "Order", Plural: "Orders",
			Home: HomeRoot, Parent: "account", Title: []string{"status"},
			Fields: []*Field{
				{ID: 16, Name: "account", Label: "Account", Kind: Link, Target: "account", Required: true},
				{
					ID: 17, Name: "status", Label: "Status", Kind: Choice, Policy: Transition,
					Options: []Option{{Value: "draft"}, {Value: "open"}, {Value: "shipped"}, {Value: "cancelled"}},
					Moves:   [][2]string{{"draft", "open"}, {"open", "shipped"}, {"open", "cancelled"}},
				},
			},
		},
		{
			ID: 20, Name: "order_line", Label: "Line", Plural: "Lines",
			Home: HomeRoot, Parent: "order", Owned: true, Title: []string{"quantity"},
			Fields: []*Field{
				{ID: 16, Name: "order", Label: "Order", Kind: Link, Target: "order", Required: true},
				{ID: 17, Name: "quantity", Label: "Quantity", Kind: Decimal},
			},
		},
	}
}

func rid(n int) RecordID { return RecordID{6: 0x70, 8: 0x80, 14: byte(n >> 8), 15: byte(n)} }

func patchOp(e EntityID, id RecordID, baseRev Rev, cells ...Input) Op {
	return Op{Kind: OpPatch, Entity: e, Record: id, BaseVersion: Version{Rev: baseRev}, Cells: cells}
}

func textInput(f FieldID, s string) Input { return Input{f, TextValue(s)} }

func fieldByName(e *Entity, name string) *Field {
	for _, f := range e.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}
