package sqlengine

// What clients see of the server.
const (
	Version      = "15.0 (Tradepost)" // the PostgreSQL version whose behavior is followed
	Database     = "tradepost"
	PublicSchema = "public"

	informationSchema = "information_schema"
)

// A Column is a column of a table or a result.
type Column struct {
	Name string
	Type Type
}

// A Table is a table of the public schema. Its first column is its primary key.
type Table struct {
	Name    string
	Columns []Column
}

// informationTable returns the table of information_schema with that name and its rows, or nil.
func informationTable(name string, tables []*Table) (info *Table, rows [][]Value) {
	columns := []Column{{"table_catalog", Text}, {"table_schema", Text}, {"table_name", Text}}
	switch name {
	case "schemata":
		columns = []Column{{"catalog_name", Text}, {"schema_name", Text}}
		rows = [][]Value{{Database, informationSchema}, {Database, PublicSchema}}
	case "tables":
		columns = append(columns, Column{"table_type", Text}, Column{"is_insertable_into", Text})
		for _, t := range tables {
			rows = append(rows, []Value{Database, PublicSchema, t.Name, "BASE TABLE", "NO"})
		}
	case "columns":
		columns = append(columns, []Column{{"column_name", Text}, {"ordinal_position", Bigint}, {"is_nullable", Text}, {"data_type", Text}, {"udt_name", Text},
			{"column_default", Text}, {"character_maximum_length", Bigint}, {"numeric_precision", Bigint}, {"numeric_scale", Bigint}}...)
		for _, t := range tables {
			nullable := "NO"
			for i, c := range t.Columns {
				rows = append(rows, []Value{Database, PublicSchema, t.Name, c.Name, int64(i + 1), nullable, c.Type.String(), typeNames[c.Type].internal, nil, nil, nil, nil})
				nullable = "YES"
			}
		}
	default:
		return nil, nil
	}
	return &Table{name, columns}, rows
}
