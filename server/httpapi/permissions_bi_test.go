package httpapi_test

import (
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/tradepost-crm/tradepost/crm"
)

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
