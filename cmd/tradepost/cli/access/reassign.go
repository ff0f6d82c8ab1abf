package access

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

// editUser changes fields of the previous owner. If that leaves them deactivated, the same edit sets the successor, so
// that no work arrives in between. A user who was already deactivated keeps the successor that they have.
func (r reassignment) editUser(ctx context.Context, fields api.Fields, w client.Wait) (client.EditResult, error) {
	patch := func(fields api.Fields) (client.EditResult, error) {
		if len(fields) == 0 {
			return client.EditResult{}, nil
		}
		return r.cl.Records().Patch(ctx, "user", r.from.ID, r.from.ETag, fields, w)
	}
	needsSuccessor := fields[field.Active] == false
	if r.from.Text(field.Active) == "false" {
		needsSuccessor = fields[field.Active] != true && r.from.Text(field.Successor) == ""
	}
	if !needsSuccessor {
		return patch(fields)
	}
	withSuccessor := api.Fields{field.Successor: r.to.ID}
	maps.Copy(withSuccessor, fields)
	if result, err := patch(withSuccessor); crm.CodeOf(err) != crm.CodeForbidden {
		return result, err
	}
	result, err := patch(fields)
	if err == nil {
		r.c.Note("A branch cannot set a successor. Repeat the command on a master, which also covers the other territories.")
	}
	return result, err
}

// noteUnsyncedSites warns if a branch at which a user works may have edits of theirs that the masters lack.
func noteUnsyncedSites(ctx context.Context, c *cli.Env, cl *client.Client, user api.Record) {
	var sites struct {
		Own    string   `json:"site"`
		Others []string `json:"signin_sites"`
	}
	nodes, err := cl.Nodes().List(ctx)
	if err = cmp.Or(err, user.Decode(&sites)); err != nil {
		c.Note("warning: cannot tell whether the user's branch has synced: %v", err)
	}
	for _, n := range nodes {
		isTheirs := n.Role == "replica" && n.Status != "removed" && (n.Site == sites.Own || slices.Contains(sites.Others, n.Site))
		if isTheirs && !n.Self && (n.SyncStatus == nil || n.SyncStatus.State != api.SyncUpToDate) {
			c.Note("warning: %s has not synced. The user's unsent edits there will need review, and their email will not be sent. "+
				"To avoid that, keep the user active until it has.", n.Site)
		}
	}
}
