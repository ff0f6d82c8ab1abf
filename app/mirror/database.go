package mirror

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// stateTable has a tableState for each table, and the checkpoint under its own name.
	stateTable = "_mirror"
	// lockClass is the first key of the advisory lock that a writer holds. The second identifies the schema.
	lockClass = 0x54504d52
)

// A database is a connection to the mirror's schema. It must be closed after any error.
type database struct {
	conn   *pgx.Conn
	schema string
	input  *io.LimitedReader
}

func quote(parts ...string) string { return pgx.Identifier(parts).Sanitize() }

func (db *database) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = db.conn.Close(ctx) // the server rolls back in any case
}

func (db *database) exec(ctx context.Context, sql string, args ...any) error {
	_, err := db.conn.Exec(ctx, sql, args...)
	return err
}

// transact runs fn in a transaction. Waits for locks are short, because queries queue behind a waiting ALTER TABLE.
func (db *database) transact(ctx context.Context, fn func() error) error {
	db.input.N = maxResponseBytes
	err := db.exec(ctx, `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '3s'; SET LOCAL jit = off;
		SET CONSTRAINTS ALL IMMEDIATE`)
	if err != nil {
		return err
	}
	if err := fn(); err != nil {
		return err
	}
	return db.exec(ctx, "COMMIT")
}

// reserve creates the schema and the first checkpoint, unless they exist. It refuses a schema that others use.
func (db *database) reserve(ctx context.Context, l crm.Lineage) error {
	if e := db.conn.PgConn().ParameterStatus("server_encoding"); e != "UTF8" && e != "SQL_ASCII" {
		return app.Invalid("url", "this database cannot store all text; create one with the encoding UTF8")
	}
	var exists bool
	if err := db.conn.QueryRow(ctx, `SELECT to_regnamespace($1) IS NOT NULL`, quote(db.schema)).Scan(&exists); err != nil {
		return err
	}
	create := "CREATE TABLE IF NOT EXISTS " + quote(db.schema, stateTable) +
		" (name text PRIMARY KEY, state jsonb NOT NULL, written_at timestamptz NOT NULL)"
	if !exists { // IF NOT EXISTS would need the privilege to create schemas
		create = "CREATE SCHEMA " + quote(db.schema) + ";" + create
	}
	if err := db.exec(ctx, create); err != nil {
		return err
	}
	timelines := timelinesOf(l)
	if s, err := db.load(ctx); err == nil {
		return s.checkOwner(timelines)
	} else if !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	cp := checkpoint{Owner: timelines[0], Timelines: timelines}
	relations, err := listRelations(ctx, db)
	if err != nil {
		return err
	}
	for name, r := range relations {
		if r.Key != primaryKey(cp.Owner, name) && !r.View {
			return foreignError(name)
		}
	}
	return db.save(ctx, stateTable, cp)
}

// A databaseState is the checkpoint, with what is needed to check it.
type databaseState struct {
	checkpoint
	idle    time.Duration // since the last write, by the server's clock
	catalog string        // current value for checkpoint.Catalog
	now     time.Time     // by the server's clock
}

func (db *database) load(ctx context.Context) (s databaseState, err error) {
	sql := `SELECT state, now(), clock_timestamp() - written_at,
		(SELECT md5(concat(string_agg(relname || ` + shapeSQL + `, '' ORDER BY relname))) FROM pg_class c WHERE ` + inSchemaSQL + `)
		FROM ` + quote(db.schema, stateTable) + ` WHERE name = $2`
	err = db.conn.QueryRow(ctx, sql, quote(db.schema), stateTable).Scan(&s.checkpoint, &s.now, &s.idle, &s.catalog)
	return s, err
}

func (db *database) save(ctx context.Context, name string, state any) error {
	return db.exec(ctx, `INSERT INTO `+quote(db.schema, stateTable)+` VALUES ($1, $2, clock_timestamp())
		ON CONFLICT (name) DO UPDATE SET state = excluded.state, written_at = excluded.written_at`, name, state)
}

// lock makes this transaction the only writer. If p may write, it ends the session that has the lock, because the server
// can take hours to notice that a former leader or a broken connection is gone.
func (db *database) lock(ctx context.Context, p position) error {
	key, locked := crc32.ChecksumIEEE([]byte(db.schema))>>1, false
	if err := db.conn.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1, $2)`, lockClass, key).Scan(&locked); err != nil || locked {
		return err
	}
	s, err := db.load(ctx)
	if err != nil {
		return err
	}
	if err := s.advance(p, s.idle); err != nil {
		return err
	}
	return db.exec(ctx, fmt.Sprintf(`SELECT pg_terminate_backend(pid) FROM pg_locks l JOIN pg_database d ON d.oid = l.database
		WHERE locktype = 'advisory' AND datname = current_database() AND classid = %d AND objid = %d AND objsubid = 2 AND granted;
		SELECT pg_advisory_xact_lock(%[1]d, %[2]d)`, lockClass, key))
}

// apply writes a change. Existing rows are updated in place, which preserves what the company's foreign keys, triggers
// and added columns rely on. New rows use COPY.
func (db *database) apply(ctx context.Context, c *change) error {
	name := quote(db.schema, c.table.name)
	where, args := "id = ANY($1)", []any{c.ids}
	if c.ids == nil {
		where, args = "id > $1 AND id <= $2", []any{[16]byte(c.after), [16]byte(c.last)}
	}
	// One more ID than there are rows is enough to tell whether some must be deleted.
	find := fmt.Sprintf("SELECT string_agg(uuid_send(id), '') FROM (SELECT id FROM %s WHERE %s ORDER BY id LIMIT $%d) r", name, where, len(args)+1)
	var found []byte
	if err := db.conn.QueryRow(ctx, find, append(args, len(c.rows)+1)...).Scan(&found); err != nil {
		return err
	}
	existing := map[string]bool{}
	for id := range slices.Chunk(found, len(lastID)) {
		existing[string(id)] = true
	}
	var added, kept []row
	ids, matched := make([][16]byte, len(c.rows)), 0
	for i, r := range c.rows {
		switch ids[i] = r.id(); {
		case existing[string(ids[i][:])]:
			kept, matched = append(kept, r), matched+1
		case len(existing) > len(c.rows): // it may be beyond the limit
			kept = append(kept, r)
		default:
			added = append(added, r)
		}
	}
	if matched < len(existing) {
		remove := fmt.Sprintf("DELETE FROM %s t WHERE %s AND NOT EXISTS (SELECT FROM unnest($%d::uuid[]) k(id) WHERE k.id = t.id)", name, where, len(args)+1)
		if err := db.exec(ctx, remove, append(args, ids)...); err != nil {
			return err
		}
	}
	if err := db.upsert(ctx, c.table, kept); err != nil {
		return err
	}
	return db.insert(ctx, c.table, added)
}

func (db *database) insert(ctx context.Context, t *table, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	data := append(make(net.Buffers, 0, len(rows)+2), []byte(copyHeader))
	for _, r := range rows {
		data = append(data, r)
	}
	data = append(data, []byte(copyTrailer))
	sql := fmt.Sprintf("COPY %s (%s) FROM STDIN (FORMAT binary)", quote(db.schema, t.name), t.columnList(""))
	_, err := db.conn.PgConn().CopyFrom(ctx, &data, sql)
	return err
}

func (db *database) upsert(ctx context.Context, t *table, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	params := make([]string, len(t.columns))
	for i, c := range t.columns {
		params[i] = fmt.Sprintf("$%d::%s", i+1, c.sqlType)
	}
	sql := fmt.Sprintf(`INSERT INTO %s AS t (%s) VALUES (%s)
		ON CONFLICT (id) DO UPDATE SET (%[2]s) = ROW(%[3]s) WHERE ROW(%[4]s) IS DISTINCT FROM ROW(%[3]s)`,
		quote(db.schema, t.name), t.columnList(""), strings.Join(params, ","), t.columnList("t."))
	if _, err := db.conn.PgConn().Prepare(ctx, "", sql, nil); err != nil {
		return err
	}
	var statements pgconn.Batch
	for _, r := range rows {
		statements.ExecPrepared("", r.values(), []int16{pgx.BinaryFormatCode}, nil)
	}
	return db.conn.PgConn().ExecBatch(ctx, &statements).Close()
}
