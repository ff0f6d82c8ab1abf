package data

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

// undoBulkChange undoes the import, mass update or review decision that has a job number or an ID.
func undoBulkChange(ctx context.Context, c *cli.Env, id string, dryRun bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if number, err := strconv.Atoi(id); err == nil {
		return undoJob(ctx, c, cl, number, dryRun)
	}
	uuid, _, hasSite := strings.Cut(id, ".") // a decision's ID ends with the site whose values won
	if _, err := crm.ParseRecordID(uuid); err != nil {
		return cli.UsageError(id, "pass NODE and SEQ, a job number, or the ID of a mass update or review decision")
	}
	if hasSite {
		return undoDecision(ctx, c, cl, id, dryRun)
	}
	if _, _, err = cl.Records().Get(ctx, "mass_update", id, client.ReadOptions{}); err == nil {
		return undoMassUpdate(ctx, c, cl, id, dryRun)
	}
	if !isNotVisible(err) {
		return err
	}
	if err := undoDecision(ctx, c, cl, id, dryRun); !isNotVisible(err) {
		return err
	}
	const message = "you have no mass update or review decision with this ID to undo on this node; " +
		"for the change of one record, pass NODE and SEQ from `tradepost record history`"
	return &crm.Error{Code: crm.CodeNotFound, Item: id, Message: message}
}

// isNotVisible reports whether err means that a record does not exist for the caller.
func isNotVisible(err error) bool {
	return crm.CodeOf(err) == crm.CodeNotFound || crm.CodeOf(err) == crm.CodeUnknownEntity
}

// undoJob always asks for confirmation, because a NODE without its SEQ looks like a job number.
func undoJob(ctx context.Context, c *cli.Env, cl *client.Client, number int, dryRun bool) error {
	job, err := cl.Jobs().Await(ctx, number, 0)
	switch {
	case err != nil:
		return err
	case job.Mass == nil && dryRun:
		return cli.UsageError("--dry-run", "the undo of an import has no preview; see `tradepost job show %d`", number)
	case job.Mass != nil && (job.Mass.Verb == api.MassUndo || job.Mass.MassUpdate == ""):
		return cli.UsageError(strconv.Itoa(number), "this job changed nothing, or is itself an undo")
	}
	if !dryRun {
		entity, source := bulkSource(job)
		name := strings.TrimSpace(entity + " " + source)
		if err := c.Confirm(fmt.Sprintf("revert all changes of job %d, %s", number, name)); err != nil {
			return err
		}
		c.Note("reverting job %d, %s", number, name)
	}
	if job.Mass != nil {
		return undoMassUpdate(ctx, c, cl, job.Mass.MassUpdate, dryRun)
	}
	if job, err = cl.Jobs().Undo(ctx, number); err != nil {
		return err
	}
	if job, err = waitForJob(ctx, c, cl, job); err != nil {
		return err
	}
	if job.State != api.JobUndone || job.Undo == nil {
		return printJob(c, job)
	}
	output := jobOutput{cli.SchemaVersion, job}
	return c.Print(output, output.writeImportUndone)
}

func undoMassUpdate(ctx context.Context, c *cli.Env, cl *client.Client, id string, dryRun bool) error {
	m := api.MassUpdate{Verb: api.MassUndo, ID: id}
	if !dryRun {
		return runMassUpdate(ctx, c, cl, m)
	}
	preview, err := cl.MassUpdates().Preview(ctx, m)
	output := massPreviewOutput{cli.SchemaVersion, dryRun, preview}
	return printUnless(err, c, output, output.writeUndo)
}

func undoDecision(ctx context.Context, c *cli.Env, cl *client.Client, id string, dryRun bool) error {
	if dryRun {
		return cli.UsageError("--dry-run", "no mass update has this ID, and the undo of a review decision has no preview")
	}
	result, err := cl.Reviews().Undo(ctx, id)
	if err != nil {
		return err
	}
	return printDecision(c, id, "reopened", result)
}
