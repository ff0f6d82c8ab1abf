package crm

import (
	"fmt"
	"strings"
)

// DocumentNumber formats number n of a series. The masters share the series that the field names
// (ORD-000001), and each replica has its own per-site series (ORD-LISBON-000001). A replica that
// may have had a predecessor adds a suffix to the site name (ORD-LISBON.7-000001).
func DocumentNumber(series string, n int64) Value {
	return TextValue(fmt.Sprintf("%s-%06d", series, n))
}

// SiteOfNumber extracts the site name, in upper case, from a per-site document number such as
// ORD-LISBON-000001 or ORD-LISBON.7-000001. ok is false if number is not a per-site number of the series.
// Case is ignored.
func SiteOfNumber(series, number string) (site string, ok bool) {
	rest, ok := strings.CutPrefix(strings.ToUpper(FoldText(number)), series+"-")
	i := strings.LastIndexByte(rest, '-')
	if !ok || i <= 0 || len(rest[i+1:]) < 6 || strings.Trim(rest[i+1:], "0123456789") != "" {
		return "", false
	}
	site, _, _ = strings.Cut(rest[:i], ".")
	return site, true
}
