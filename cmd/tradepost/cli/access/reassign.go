package access

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// noteOpenWork shows what a user still holds. A failure is only a warning, because it must not prevent a deactivation.
func noteOpenWork(ctx context.Context, c *cli.Env, cl *client.Client, user api.Record) {
	held, err := cl.Users().Work(ctx, user.ID, "")
	if err != nil && crm.CodeOf(err) != crm.CodeForbidden {
		c.Note("warning: cannot list the user's open work: %v", err)
	}
	var counts []string
	for _, h := range held {
		counts = append(counts, cli.FormatCount(h.Count, h.Entity+" record"))
	}
	if len(counts) > 0 {
		c.Note("Open work: %s.", strings.Join(counts, ", "))
		c.Note("To reassign it: tradepost user edit %s --reassign-to EMAIL", user.Text(field.Email))
	}
}

// A reassignment gives the open work of one user to another.
type reassignment struct {
	c        *cli.Env
	cl       *client.Client
	from, to api.Record
	held     []api.HeldWork
}

// planReassignment checks the users with these email addresses, and changes nothing.
func planReassignment(ctx context.Context, c *cli.Env, from, to string, except []string) (r reassignment, err error) {
	r.c = c
	if r.cl, err = c.Client(); err != nil {
		return r, err
	}
	if r.from, err = findUser(ctx, r.cl, from); err != nil {
		return r, err
	}
	if r.to, err = findUser(ctx, r.cl, to); err != nil {
		return r, err
	}
	schema, err := r.cl.Schema().Get(ctx)
	if err != nil {
		return r, err
	}
	for _, name := range except {
		if schema.Entity(name) == nil {
			return r, cli.UsageError("--reassign-except", "no entity is named %q", name)
		}
	}
	r.held, err = r.cl.Users().Work(ctx, r.from.ID, r.to.ID)
	r.held = slices.DeleteFunc(r.held, func(h api.HeldWork) bool { return slices.Contains(except, h.Entity) })
	return r, err
}

// run reassigns as much as it can, and returns an error if any work remains.
func (r reassignment) run(ctx context.Context) error {
	if err := r.setSuccessor(ctx); err != nil {
		return err
	}
	remaining := 0
	for _, h := range r.held {
		noun := h.Entity + " record"
		if remaining += h.Excluded; h.Excluded > 0 {
			r.c.Note("Skipped %s outside the new owner's role or territories.", cli.FormatCount(h.Excluded, noun))
		}
		for _, update := range h.Updates {
			job, err := r.cl.MassUpdates().Start(ctx, update)
			for err == nil && job.State.Active() {
				job, err = r.cl.Jobs().Await(ctx, job.ID, time.Second)
			}
			if err != nil {
				return err
			}
			r.c.Note("Reassigned %s (job %d).", cli.FormatCount(job.Counts.Updated, noun), job.ID)
			if len(job.Skipped) > 0 {
				r.c.Note("Skipped %s: %s", cli.FormatCount(job.Counts.Failed, noun), job.Skipped[0].Reason)
			}
			remaining += job.Mass.Matched - job.Counts.Updated - job.Counts.Skipped
		}
	}
	if remaining > 0 {
		const format = "could not reassign %s; repeat the command on a master, or with another user"
		return &crm.Error{Code: crm.CodeConflict, Message: fmt.Sprintf(format, cli.FormatCount(remaining, "record"))}
	}
	return nil
}

// setSuccessor makes the new owner the successor of a deactivated user who has none.
func (r reassignment) setSuccessor(ctx context.Context) error {
	user, err := findUser(ctx, r.cl, r.from.Text(field.Email))
	if err != nil || user.Text(field.Active) != "false" || user.Text(field.Successor) != "" {
		return err
	}
	_, err = r.cl.Records().Patch(ctx, "user", user.ID, user.ETag, api.Fields{field.Successor: r.to.ID}, 0)
	if crm.CodeOf(err) == crm.CodeForbidden {
		r.c.Note("A branch cannot set a successor. Repeat the command on a master, which also covers the other territories.")
		return nil
	}
	return err
}
