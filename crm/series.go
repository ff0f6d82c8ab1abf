package crm

import "fmt"

// DocumentNumber returns number n of a series. The masters share the series that a field
// names (ORD-000001), and each replica has one of its site (ORD-LISBON-000001).
func DocumentNumber(series string, n int64) Value {
	return TextValue(fmt.Sprintf("%s-%06d", series, n))
}
