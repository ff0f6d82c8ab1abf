package sample

import (
	"fmt"
	"strings"
)

// Markets returns a CSV file with a row for each country of the sample addresses, for use as a reference table.
func Markets() string {
	var file strings.Builder
	file.WriteString("Country,ISO code,Language,Local currency,Units per 1000 EUR\n")
	for _, c := range countries {
		language, _, _ := strings.Cut(c.locale, "-")
		fmt.Fprintf(&file, "%s,%s,%s,%s,%d\n", c.name, c.code, language, c.currency, c.unitsPer1000Euros)
	}
	return file.String()
}
