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

// verify is step 8: it waits for the outboxes to drain and checks the merged data.
func (s *story) drain(ctx context.Context) error {
	start := time.Now()
	if err := s.calm(ctx); err != nil {
		return err
	}
	s.row(true, "all outboxes are empty", "after "+ms(time.Since(start)), "no pending edits at any node")
	for _, part := range []func(context.Context) error{s.equal, s.outcomes, s.fields, s.attention, s.restore, s.equal} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkNodesAgree compares every node with the leader.
func (s *story) equal(ctx context.Context) error {
	err := s.c.Settle(ctx)
	up := 0
	for _, m := range s.c.Members() {
		if m.Up() {
			up++
		}
	}
	s.row(err == nil && up == len(s.c.Members()), "all nodes have identical data for their territories", fmt.Sprintf("%d nodes%s", up, outcomeOf(err, "")), fmt.Sprintf("%d nodes", len(s.c.Members())))
	return nil
}

// checkOutcomes checks the outcome of each edit that the branch made offline.
func (s *story) outcomes(ctx context.Context) error {
	api, err := s.out.API()
	if err != nil {
		return err
	}
	count := map[crm.OutcomeKind]int{}
	for _, seq := range s.seqs {
		o, err := api.Await(ctx, seq)
		if err != nil {
			return fmt.Errorf("outcome of edit %d: %w", seq, err)
		}
		count[o.Kind]++
	}
	got := fmt.Sprintf("%d accepted, %d merged, %d parked, %d rejected", count[crm.Accepted], count[crm.Merged], count[crm.Parked], count[crm.Rejected])
	want := fmt.Sprintf("%d accepted, 1 merged, 2 parked, 0 rejected", storyEdits-3)
	s.row(got == want, fmt.Sprintf("each of the %d offline edits has an outcome", storyEdits), got, want)
	return nil
}

// fieldAtAllNodes returns the value of a record's field. If the nodes disagree, it returns their values
// separated by " | ".
func (s *story) show(ctx context.Context, entity, id, field string) (string, error) {
	var seen []string
	for _, m := range s.c.Members() {
		conn, err := s.own(m)
		if err != nil {
			return "", err
		}
		it, _, err := conn.Get(ctx, entity, id, client.Asked{})
		text := it.Text(field)
		if crm.CodeOf(err) == crm.CodeDeleted {
			text, err = "deleted", nil
		}
		if err != nil {
			return "", fmt.Errorf("%s at %s: %w", entity, m.Name, err)
		}
		if len(seen) == 0 || seen[len(seen)-1] != text {
			seen = append(seen, text)
		}
	}
	return strings.Join(seen, " | "), nil
}

// checkFields checks the merged field values at every node.
func (s *story) fields(ctx context.Context) error {
	for _, want := range []struct{ what, entity, id, field, value string }{
		{"the website entered at the branch is kept", "account", s.shared, "website", website},
		{"the description entered at head office is kept", "account", s.shared, "description", descOffice},
		{"the later of two conflicting phone numbers wins", "account", s.shared, "phone", phoneOffice},
		{"the opportunity keeps the stage set at head office", "opportunity", s.deal, "stage", stageOffice},
		{"the account deleted at the branch stays deleted", "account", s.doomed, "name", "deleted"},
	} {
		got, err := s.show(ctx, want.entity, want.id, want.field)
		if err != nil {
			return err
		}
		s.row(got == want.value, want.what, got, want.value+" everywhere")
	}
	return nil
}

// checkReviews checks that each edit that did not take effect is in the review queue.
func (s *story) attention(ctx context.Context) error {
	for _, want := range []struct{ what, record, kind, field, kept, lost string }{
		{"the losing phone number is in the review queue", s.shared, "conflict", "phone", phoneOffice, phoneHere},
		{"the invalid stage change is in the review queue", s.deal, "parked", "stage", stageOffice, stageHere},
		{"the delete/edit conflict is in the review queue", s.doomed, "parked", "", "", ""},
	} {
		a, err := s.item(ctx, want.record, want.kind, "open")
		if err != nil {
			return err
		}
		held := a.Field == want.field && side(a.Kept) == want.kept && side(a.Lost) == want.lost
		measured, expected := "can be undone", "can be undone"
		if want.field != "" {
			measured, expected = side(a.Kept)+" / "+side(a.Lost), want.kept+" / "+want.lost
		}
		s.row(held && len(a.Takes) > 0, want.what, measured, expected)
	}
	return nil
}

// reviewItem returns the review item with the given record, kind and status at the branch that was
// offline. There must be exactly one.
func (s *story) item(ctx context.Context, record, kind, status string) (api.Attention, error) {
	conn, err := s.own(s.out)
	if err != nil {
		return api.Attention{}, err
	}
	list, err := conn.Attention(ctx, client.Watch{Record: record, Kind: kind, Status: status})
	if err != nil {
		return api.Attention{}, err
	}
	if len(list.Items) != 1 {
		return api.Attention{}, fmt.Errorf("the review queue has %d %s items of kind %s for record %s, want 1", len(list.Items), status, kind, record)
	}
	return list.Items[0], nil
}

func side(s *crm.Side) string {
	if s == nil {
		return ""
	}
	return figure(s.Value)
}

// restore resolves the conflict in favor of the losing value, at the branch that wrote it.
func (s *story) restore(ctx context.Context) error {
	a, err := s.item(ctx, s.shared, "conflict", "open")
	if err != nil {
		return err
	}
	client, err := s.own(s.out)
	if err != nil {
		return err
	}
	start := time.Now()
	if _, err := client.Resolve(ctx, a.ID, "lost", decided); err != nil {
		return err
	}
	if err := s.calm(ctx); err != nil {
		return err
	}
	took := time.Since(start)
	got, err := s.show(ctx, "account", s.shared, "phone")
	if err != nil {
		return err
	}
	s.row(got == phoneHere, "resolving the conflict restores the losing number", got+" after "+ms(took), phoneHere+" everywhere")
	a, err = s.item(ctx, s.shared, "conflict", "resolved")
	s.row(err == nil, "the review item is closed", a.Status, "resolved")
	return nil
}
