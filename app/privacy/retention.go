package privacy

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// retentionInterval is how often the retention rules are applied.
	retentionInterval = time.Hour
	// retentionBatchSize is the maximum number of records that a retention rule processes per
	// retentionInterval.
	retentionBatchSize = 250
)

// RetentionTask applies the retention rules.
func RetentionTask() queue.Task {
	return queue.Task{
		Kind:       "retention",
		Interval:   retentionInterval,
		Serial:     true,
		NewScanner: func() queue.Scanner { return scanRetention },
		Run:        applyRetention,
	}
}

func scanRetention(ctx context.Context, c *app.Call) ([]queue.Work, error) {
	if edits, err := PlanRetention(ctx, c.App, app.Local); len(edits) == 0 || err != nil {
		return nil, err
	}
	return []queue.Work{{}}, nil
}

func applyRetention(ctx context.Context, a *queue.Attempt) error {
	edits, err := PlanRetention(ctx, a.Call.App, crm.Consistency{Level: crm.Leader}) // a lagging follower could miss that a rule was deactivated
	if err != nil {
		return err
	}
	return queue.RunBatches(ctx, a, edits, 1, func(edit []crm.Request) error {
		_, err := a.Call.Commit(ctx, edit[0])
		return err
	})
}

// PlanRetention returns the edits that are due: one batch for each retention rule.
// A rule erases only the records that its author is allowed to erase.
func PlanRetention(ctx context.Context, a *app.App, consistency crm.Consistency) ([]crm.Request, error) {
	var edits []crm.Request
	now, log := a.Now(), a.Env().Logger
	_, err := a.TrustedNode(app.System).Read(ctx, consistency, func(rd *store.Reader) error {
		edits = nil
		records := recordsOf(rd)
		rules, invalidRules, err := privacy.Rules(records)
		if err != nil {
			return err
		}
		for _, name := range invalidRules {
			a.AlertFailing(fmt.Sprintf("the retention rule %q is not applied because it is invalid. Correct or delete it. "+
				"Until then, nothing that it might keep is erased", name))
		}
		for _, r := range rules {
			if !r.Active || r.Action != privacy.Delete && r.Action != privacy.Anonymize {
				continue
			}
			erasable, err := erasableBy(rd, r)
			if crm.CodeOf(err) == crm.CodeForbidden {
				a.AlertFailing(fmt.Sprintf("the retention rule %q is not applied because %s", r.Name, app.ErrorOf(err).Message))
				continue
			} else if err != nil {
				return err
			}
			due, err := privacy.FindExpired(erasable, r, privacy.KeepRules(rules), now, retentionBatchSize)
			if err != nil {
				return err
			}
			if len(due.Records) > 0 {
				log.Info("retention rule has expired records", "rule", r.Name, "records", len(due.Records), "remaining", due.Count-len(due.Records))
				edits = append(edits, due.Request(now, a.NewID()))
			}
		}
		return nil
	})
	return edits, err
}
