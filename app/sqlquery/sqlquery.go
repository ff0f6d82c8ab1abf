// Package sqlquery runs SQL queries over the records that a caller may export.
//
// A query copies the columns that it needs in one read, so it sees one state of the node, and is computed after
// that read has ended. It is audited and limited as an export of the records that it examined.
package sqlquery

import (
	"cmp"
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// A Query is a Select statement with its parameters.
type Query struct {
	Statement sqlengine.Statement
	Params    []sqlengine.Param
	Env       sqlengine.Env
	RequestID string // for the audit log
}

// A Result is the outcome of a query.
type Result struct {
	Columns []sqlengine.Column
	Rows    [][]sqlengine.Value
}

// Describe compiles a query to find the types of its columns and parameters. It reads no records.
func Describe(ctx context.Context, c *app.Call, q Query) (*sqlengine.Plan, error) {
	return app.Query(ctx, c, func(rd *app.Reader) (*sqlengine.Plan, error) {
		src, err := newSource(rd.Reader)
		if err != nil {
			return nil, err
		}
		return sqlengine.Compile(q.Statement, src.tables, q.Params, q.Env)
	})
}

// Run runs a query and audits it. The result's rows are added to memory, which the caller must release, also
// after an error. The error is a *sqlengine.Error, a *crm.Error or the cause of ctx, unless it is internal.
func Run(ctx context.Context, c *app.Call, q Query, memory *sqlengine.Reservation) (Result, error) {
	work := &sqlengine.Reservation{Pool: memory.Pool}
	defer work.Release()
	var plan *sqlengine.Plan
	ids := map[*sqlengine.Scan][]crm.RecordID{}
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		src, err := newSource(rd.Reader)
		if err != nil {
			return err
		}
		if plan, err = sqlengine.Compile(q.Statement, src.tables, q.Params, q.Env); err != nil {
			return err
		}
		for _, scan := range plan.Scans {
			if ids[scan], err = src.fill(ctx, scan, work); err != nil {
				return err
			}
		}
		c.AddCost(src.scanned)
		return nil
	})
	if err != nil {
		return Result{}, err
	}
	rows, err := plan.Run(ctx, work, memory)
	// A failed query is audited too, because its error can quote a value.
	if err := cmp.Or(audit(c, q, plan.Scans, ids), err); err != nil {
		return Result{}, err
	}
	return Result{plan.Columns, rows}, nil
}

// recordsPerEntry bounds the size of an audit entry.
const recordsPerEntry = 10_000

// audit durably logs the records that the scans have read, and counts them against the export quota. The text of
// the query is not logged, because it may contain personal data.
func audit(c *app.Call, q Query, scans []*sqlengine.Scan, ids map[*sqlengine.Scan][]crm.RecordID) error {
	for _, scan := range scans {
		var read []crm.RecordID
		for row, id := range ids[scan] {
			if scan.WasRead(row) {
				read = append(read, id)
			}
		}
		c.BeginAudit(app.Operation{Policy: app.AuditExport, Route: string(app.SQL), Action: "sql_query", Request: q.RequestID, Entity: scan.Table.Name}, q.Env.Now)
		entries := slices.Collect(slices.Chunk(read, recordsPerEntry))
		if len(entries) == 0 { // a search that finds nothing is logged too
			entries = append(entries, nil)
		}
		for _, entry := range entries {
			for _, id := range entry {
				c.Disclose(scan.Table.Name, id)
			}
			if err := c.AuditExport(scan.Table.Name, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
