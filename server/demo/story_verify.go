package demo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// verify is step 8: it waits until all outboxes are empty and checks the merged data.
func (s *story) verify(ctx context.Context) error {
	start := time.Now()
	if err := s.awaitSync(ctx); err != nil {
		return err
	}
	s.addRow(true, "all outboxes are empty", "after "+formatDuration(time.Since(start)), "no pending edits at any node")
	for _, check := range []func(context.Context) error{
		s.checkNodesAgree, s.checkOutcomes, s.checkFields, s.checkReviews, s.restoreLosingValue, s.checkNodesAgree,
	} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkNodesAgree compares every node with the leader.
func (s *story) checkNodesAgree(ctx context.Context) error {
	err := s.c.Converge(ctx)
	running := 0
	for _, m := range s.c.Members() {
		if m.Up() {
			running++
		}
	}
	total := len(s.c.Members())
	got, want := fmt.Sprintf("%d nodes%s", running, describeResult(err, "")), fmt.Sprintf("%d nodes", total)
	s.addRow(err == nil && running == total, "all nodes have identical data for their territories", got, want)
	return nil
}

// checkOutcomes checks the outcome of each edit that the branch made offline.
func (s *story) checkOutcomes(ctx context.Context) error {
	api, err := s.offlineBranch.API()
	if err != nil {
		return err
	}
	count := map[crm.OutcomeKind]int{}
	for _, seq := range s.offlineSeqs {
		o, err := api.Await(ctx, seq)
		if err != nil {
			return fmt.Errorf("outcome of edit %d: %w", seq, err)
		}
		count[o.Kind]++
	}
	got := fmt.Sprintf("%d accepted, %d merged, %d parked, %d rejected", count[crm.Accepted], count[crm.Merged], count[crm.Parked], count[crm.Rejected])
	want := fmt.Sprintf("%d accepted, 1 merged, 2 parked, 0 rejected", storyEdits-3)
	s.addRow(got == want, fmt.Sprintf("each of the %d offline edits has an outcome", storyEdits), got, want)
	return nil
}

// fieldAtAllNodes returns the value of a record's field. If the nodes disagree, it returns their values
// separated by " | ".
func (s *story) fieldAtAllNodes(ctx context.Context, entity, id, field string) (string, error) {
	var values []string
	for _, m := range s.c.Members() {
		conn, err := s.localClient(m)
		if err != nil {
			return "", err
		}
		record, _, err := conn.Records().Get(ctx, entity, id, client.ReadOptions{})
		text := record.Text(field)
		if crm.CodeOf(err) == crm.CodeDeleted {
			text, err = "deleted", nil
		}
		if err != nil {
			return "", fmt.Errorf("%s at %s: %w", entity, m.Name, err)
		}
		if len(values) == 0 || values[len(values)-1] != text {
			values = append(values, text)
		}
	}
	return strings.Join(values, " | "), nil
}

// checkFields checks the merged field values at every node.
func (s *story) checkFields(ctx context.Context) error {
	for _, want := range []struct{ description, entity, id, field, value string }{
		{"the website entered at the branch is kept", "account", s.sharedAccount, "website", website},
		{"the description entered at head office is kept", "account", s.sharedAccount, "description", descriptionHeadOffice},
		{"the later of two conflicting phone numbers wins", "account", s.sharedAccount, "phone", phoneHeadOffice},
		{"the opportunity keeps the stage set at head office", "opportunity", s.opportunity, "stage", stageHeadOffice},
		{"the account deleted at the branch stays deleted", "account", s.deletedAccount, "name", "deleted"},
	} {
		got, err := s.fieldAtAllNodes(ctx, want.entity, want.id, want.field)
		if err != nil {
			return err
		}
		s.addRow(got == want.value, want.description, got, want.value+" everywhere")
	}
	return nil
}

// checkReviews checks that each edit that did not take effect is in the review queue.
func (s *story) checkReviews(ctx context.Context) error {
	for _, want := range []struct{ description, record, kind, field, kept, lost string }{
		{"the losing phone number is in the review queue", s.sharedAccount, "conflict", "phone", phoneHeadOffice, phoneBranch},
		{"the invalid stage change is in the review queue", s.opportunity, "parked", "stage", stageHeadOffice, stageBranch},
		{"the delete/edit conflict is in the review queue", s.deletedAccount, "parked", "", "", ""},
	} {
		item, err := s.reviewItem(ctx, want.record, want.kind, "open")
		if err != nil {
			return err
		}
		matches := item.Field == want.field && formatSide(item.Kept) == want.kept && formatSide(item.Lost) == want.lost
		measured, expected := "can be undone", "can be undone"
		if want.field != "" {
			measured, expected = formatSide(item.Kept)+" / "+formatSide(item.Lost), want.kept+" / "+want.lost
		}
		s.addRow(matches && len(item.Actions) > 0, want.description, measured, expected)
	}
	return nil
}

// reviewItem returns the review item with the given record, kind and status at the branch that was
// offline. There must be exactly one.
func (s *story) reviewItem(ctx context.Context, record, kind, status string) (api.ReviewItem, error) {
	conn, err := s.localClient(s.offlineBranch)
	if err != nil {
		return api.ReviewItem{}, err
	}
	list, err := conn.Reviews().Page(ctx, client.ReviewQuery{Record: record, Kind: kind, Status: status})
	if err != nil {
		return api.ReviewItem{}, err
	}
	if len(list.Items) != 1 {
		return api.ReviewItem{}, fmt.Errorf("the review queue has %d %s items of kind %s for record %s, want 1", len(list.Items), status, kind, record)
	}
	return list.Items[0], nil
}

func formatSide(s *crm.Side) string {
	if s == nil {
		return ""
	}
	return formatValue(s.Value)
}

// restoreLosingValue resolves the conflict in favor of the losing value, at the branch that wrote it.
func (s *story) restoreLosingValue(ctx context.Context) error {
	item, err := s.reviewItem(ctx, s.sharedAccount, "conflict", "open")
	if err != nil {
		return err
	}
	client, err := s.localClient(s.offlineBranch)
	if err != nil {
		return err
	}
	start := time.Now()
	if _, err := client.Reviews().Resolve(ctx, item.ID, "use_other", waitForCommit); err != nil {
		return err
	}
	if err := s.awaitSync(ctx); err != nil {
		return err
	}
	elapsed := time.Since(start)
	got, err := s.fieldAtAllNodes(ctx, "account", s.sharedAccount, "phone")
	if err != nil {
		return err
	}
	s.addRow(got == phoneBranch, "resolving the conflict restores the losing number", got+" after "+formatDuration(elapsed), phoneBranch+" everywhere")
	item, err = s.reviewItem(ctx, s.sharedAccount, "conflict", "resolved")
	s.addRow(err == nil, "the review item is closed", item.Status, "resolved")
	return nil
}
