package httpapi

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/sqlquery"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// selectAll returns the result of an SQL query for all columns of an entity as text, or the error.
func (m *permissionMatrix) selectAll(actor string, e *crm.Entity) (text string) {
	statements, err := sqlengine.Parse(fmt.Sprintf("select * from %q", e.Name))
	if err != nil {
		return err.Error()
	}
	c := &app.Call{App: m.server.cfg.App, Caller: app.Caller{Actor: actor, Channel: app.SQL}}
	result, err := sqlquery.Run(context.Background(), c, sqlquery.Query{Statement: statements[0], Env: sqlengine.Env{Now: m.clock()}}, &sqlengine.Reservation{Pool: &sqlengine.Pool{Limit: 1 << 26}})
	if err != nil {
		return err.Error()
	}
	for _, row := range result.Rows {
		for i, v := range row {
			if v != nil {
				text += sqlengine.FormatValue(result.Columns[i].Type, v, time.UTC) + " "
			}
		}
	}
	return volatilePattern.ReplaceAllString(text, "")
}

// exportParquet returns the values in a Parquet export of an entity as text, or the error.
func (m *permissionMatrix) exportParquet(actor string, e *crm.Entity) (text string) {
	status, file := m.request(actor, "GET", "/api/v1/export?format=parquet&entity="+e.Name, "")
	if status != http.StatusOK {
		return file
	}
	r := parquet.NewReader(strings.NewReader(file))
	rows := make([]parquet.Row, r.NumRows())
	if n, err := r.ReadRows(rows); n < len(rows) {
		return fmt.Sprint(err)
	}
	for _, v := range slices.Concat(rows...) {
		switch text += " "; v.Kind() {
		case parquet.Int32:
			text += crm.DateDays(v.Int64()).String()
		case parquet.Int64: // an integer or an instant
			if v.Int64() > 1e12 {
				text += crm.InstantMillis(v.Int64()).String()
			} else {
				text += v.String()
			}
		case parquet.FixedLenByteArray:
			text += new(big.Rat).SetFrac(new(big.Int).SetBytes(v.Bytes()), big.NewInt(1e9)).FloatString(9)
		default:
			text += v.String()
		}
	}
	return volatilePattern.ReplaceAllString(text, "")
}
