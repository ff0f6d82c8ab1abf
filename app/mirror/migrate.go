package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
)

const (
	// inSchemaSQL selects the tables and views c of the schema $1.
	inSchemaSQL = `relnamespace = to_regnamespace($1) AND relkind IN ('r', 'p', 'f', 'v', 'm') AND relname <> '` + stateTable + `'`
	// shapeSQL is a digest of the table c that changes when it is altered, truncated or created again.
	shapeSQL = `(SELECT left(md5(concat(c.relfilenode, string_agg(attname || ' ' || atttypid, ',' ORDER BY attnum))), 16)
		FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0)`
	maxWarnings = 20
)

// A tableState is what the last migration of a table left.
type tableState struct {
	Version string            `json:"version"` // see table.version; "" if the table was emptied
	Shape   string            `json:"shape"`   // see shapeSQL
	Columns map[string]string `json:"columns"` // the key of each column that the mirror has created, by name
	Unused  []string          `json:"unused"`  // columns that the mirror does not fill
}

// A relation is a table or view in the schema.
type relation struct {
	Key     string // name of the primary key
	View    bool
	Altered bool // since the last migration
	Version string
	Unused  []string
}

// primaryKey returns the name of a table's primary key, by which the mirror recognizes its own tables. Unlike an OID it
// survives a dump, and unlike a comment it is not copied or edited along with a table.
func primaryKey(owner uint64, table string) string {
	return "mirror_" + digest(fmt.Sprint(owner), table)
}

func foreignError(name string) error {
	return app.Invalid("schema", "the mirror did not create %q; rename or move it, or choose an empty schema", app.Truncate(name))
}

func listRelations(ctx context.Context, db *database) (out map[string]relation, err error) {
	sql := `SELECT json_strip_nulls(json_object_agg(relname, json_build_object(
			'key', (SELECT conname FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'), 'view', relkind IN ('v', 'm'),
			'altered', state->>'shape' IS DISTINCT FROM ` + shapeSQL + `, 'version', state->'version', 'unused', state->'unused')))
		FROM pg_class c LEFT JOIN ` + quote(db.schema, stateTable) + ` ON name = relname WHERE ` + inSchemaSQL
	err = db.conn.QueryRow(ctx, sql, quote(db.schema)).Scan(&out)
	return out, err
}

// migrate changes up to limit tables to match the layout, and schedules their copies. If none needs a change, it records
// in s that the migration is complete.
func migrate(ctx context.Context, db *database, s *databaseState, l layout, limit int) error {
	relations, err := listRelations(ctx, db)
	if err != nil {
		return err
	}
	var outdated []*table
	wanted := map[string]bool{}
	for _, t := range l.tables {
		r, exists := relations[t.name]
		if wanted[t.name] = true; exists && r.Key != primaryKey(s.Owner, t.name) {
			s.fail(t.name, foreignError(t.name), true, s.now)
		} else if r.Altered || r.Version != t.version {
			outdated = append(outdated, t)
		}
	}
	maps.DeleteFunc(s.Copying, func(name, _ string) bool { return !wanted[name] })
	var warnings []string
	for _, name := range slices.Sorted(maps.Keys(relations)) {
		r := relations[name]
		if wanted[name] {
			for _, c := range r.Unused {
				warnings = append(warnings, fmt.Sprintf("the column %s is not mirrored; drop it when nothing uses it", name+"."+c))
			}
		} else if r.Key == primaryKey(s.Owner, name) {
			warnings = append(warnings, fmt.Sprintf("the table %s is not mirrored; drop it when nothing uses it", name))
			if r.Altered || r.Version != "" {
				outdated = slices.Insert(outdated, 0, &table{name: name})
			}
		}
	}
	outdated = slices.DeleteFunc(outdated, func(t *table) bool { return s.paused(t.name) })
	if s.Layout = ""; len(outdated) == 0 {
		s.Layout, s.Catalog, s.Warnings = l.digest, s.catalog, warnings[:min(len(warnings), maxWarnings)]
	}
	for _, t := range outdated[:min(len(outdated), limit)] {
		_, exists := relations[t.name]
		if err := s.isolate(ctx, db, t.name, func() error { return migrateTable(ctx, db, t, s.Owner, exists) }); err != nil {
			return err
		}
		if wanted[t.name] {
			s.startCopy(t.name)
		}
	}
	return nil
}

// An existingColumn is a column in the database.
type existingColumn struct {
	Name, Type string
	Number     int
	InUse      bool // by a view, an index, a constraint, a policy or a grant
}

// migrateTable creates or alters a table. If t has no columns, it empties the table instead.
func migrateTable(ctx context.Context, db *database, t *table, owner uint64, exists bool) (err error) {
	name, state := quote(db.schema, t.name), tableState{}
	var columns []existingColumn
	if exists {
		sql := `SELECT json_agg(json_build_object('name', attname, 'type', format_type(atttypid, atttypmod), 'number', attnum,
				'inuse', attacl IS NOT NULL OR EXISTS (SELECT FROM pg_depend
					WHERE refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum)) ORDER BY attnum),
				coalesce((SELECT state FROM ` + quote(db.schema, stateTable) + ` WHERE name = $2), '{}')
			FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped`
		if err := db.conn.QueryRow(ctx, sql, name, t.name).Scan(&columns, &state); err != nil {
			return err
		}
	}
	var statements []string
	switch {
	case t.columns == nil:
		statements, state.Version = []string{"DELETE FROM " + name}, ""
	case exists:
		if statements, state, err = planAlter(name, t, columns, state.Columns); err != nil {
			return err
		}
	default:
		create := "CREATE TABLE " + name + " ("
		for _, c := range t.columns {
			create += quote(c.Name) + " " + c.sqlType + ","
		}
		statements, state = []string{create + "CONSTRAINT " + primaryKey(owner, t.name) + " PRIMARY KEY (id))"}, stateOf(t)
	}
	if err := db.exec(ctx, strings.Join(statements, ";")); err != nil {
		return err
	}
	shape := "SELECT " + shapeSQL + " FROM pg_class c WHERE oid = to_regclass($1)"
	if err := db.conn.QueryRow(ctx, shape, name).Scan(&state.Shape); err != nil {
		return err
	}
	return db.save(ctx, t.name, state)
}

func stateOf(t *table) tableState {
	s := tableState{Version: t.version, Columns: map[string]string{}}
	for _, c := range t.columns {
		s.Columns[c.Name] = c.key
	}
	return s
}

// planAlter returns the statements that give the table with the quoted name the columns of t. keys is the previous
// tableState.Columns, or nil if it was lost. A column that is no longer wanted is dropped, or emptied if it is in use.
func planAlter(name string, t *table, existing []existingColumn, keys map[string]string) ([]string, tableState, error) {
	state, alter, present := stateOf(t), "ALTER TABLE "+name+" ", map[string]bool{}
	if keys == nil {
		keys = maps.Clone(state.Columns)
	}
	rename := func(from, to string) string { return alter + "RENAME " + quote(from) + " TO " + quote(to) }
	var first, second []string // the first free the names that the second take
	for _, old := range existing {
		key, spare := keys[old.Name], shorten(fmt.Sprintf("_%d_%s", old.Number, old.Name))
		i := slices.IndexFunc(t.columns, func(c column) bool { return c.key == key && c.sqlType == old.Type })
		switch {
		case i >= 0:
			if present[key] = true; t.columns[i].Name != old.Name {
				first, second = append(first, rename(old.Name, spare)), append(second, rename(spare, t.columns[i].Name))
			}
		case key == "" && t.hasColumn(old.Name):
			return nil, state, foreignError(t.name + "." + old.Name)
		case key == "":
			state.Unused = append(state.Unused, old.Name)
		case !old.InUse:
			first = append(first, alter+"DROP "+quote(old.Name))
		default:
			first = append(first, fmt.Sprintf("UPDATE %s SET %s = NULL WHERE %[2]s IS NOT NULL", name, quote(old.Name)))
			if t.hasColumn(old.Name) {
				first, old.Name = append(first, rename(old.Name, spare)), spare
			}
			state.Columns[old.Name], state.Unused = key, append(state.Unused, old.Name)
		}
	}
	for _, c := range t.columns {
		if !present[c.key] {
			second = append(second, alter+"ADD "+quote(c.Name)+" "+c.sqlType)
		}
	}
	return append(first, second...), state, nil
}
