package syncproto

import (
	"fmt"
	"strings"
)

// docTables generates the Markdown tables in docs/internals/protocol.md from the codec. They list the
// fields of every frame in wire order.
func docTables() string {
	var b strings.Builder
	for k := Kind(1); int(k) < len(kindNames); k++ {
		c := codec{mode: describing, kind: k}
		newFrame(k).fields(&c)
		fmt.Fprintf(&b, "### %d `%s`\n\n| field | form | bound |\n|---|---|---|\n", k, k)
		for _, r := range c.rows {
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", r.field, r.form, r.bound)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
