package server

import (
	"context"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// remembered is how far back the witness is read for what is usual.
const remembered = 28 * 24 * time.Hour

// recall tells the watch what people have seen before this start, as the witness has it. Meanwhile
// it counts what they see now. A witness that cannot be read leaves it to learn anew.
func (n *Node) recall(ctx context.Context) error {
	past := anomaly.New(n.set.Watch)
	for f, err := range audit.Read(n.set.DataPath("audit"), audit.Query{From: n.env.Now().Add(-remembered)}) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			n.log().Warn("what people have seen before is not known", "error", err)
			break
		}
		if f.Outcome == "" && strings.Contains(f.Way, " /") { // by a request; edits have entries of their own
			past.See(anomaly.Look{Actor: f.Actor, At: f.Time, Export: strings.HasSuffix(f.Way, "/export"), Records: f.Records})
		}
	}
	n.watch.Recall(past)
	return nil
}
