package bulk

import (
	"cmp"
	"context"
	"io"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/app/mass"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Service exposes a node's jobs to callers. A caller with restricted permissions sees only their own
// jobs, because a file and its failed rows may contain any data.
type Service struct {
	Jobs    *Jobs
	Sources dependency.Sources
	// Cancelers replace queue.Cancel for the kinds of job that must clean up.
	Cancelers map[string]func(context.Context, *app.Call, crm.RecordID) error
}

// An ID identifies an import or mass update.
type ID struct {
	Job int `path:"id" doc:"Number of the import or mass update"`
}

// Input is an ID with a request body.
type Input[B any] struct {
	ID
	Body B
}

// authorize returns a crm.CodeNotFound error unless the caller may see the job.
func (s Service) authorize(ctx context.Context, c *app.Call, id ID) error {
	job, err := s.Jobs.Get(ctx, id.Job, 0)
	if crm.CodeOf(err) == crm.CodeFileUnavailable { // its actor is unknown, but an administrator may still remove it
		err = nil
	}
	if err != nil || job.Actor == c.Actor {
		return err
	}
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if restricted {
		err = noSuchJob(strconv.Itoa(id.Job))
	}
	return err
}

// authorizeEdits is like authorize, for requests that make a job edit records. It also requires an
// administrator to have signed in recently, because the job may change permissions.
func (s Service) authorizeEdits(ctx context.Context, c *app.Call, id ID) error {
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err == nil && !restricted {
		err = c.RequireRecentSession(c.App.Now())
	}
	if err != nil {
		return err
	}
	return s.authorize(ctx, c, id)
}

// checkImport returns a crm.CodeForbidden error unless the caller may import the entity, or any entity if it
// is "".
func checkImport(ctx context.Context, c *app.Call, entity string) error {
	return c.ReadAt(ctx, app.Local, func(rd *app.Reader) error { return importer.CheckPermission(rd.Reader, entity) })
}

// UploadInput is the input of Upload.
type UploadInput struct {
	Name string    `query:"name" doc:"Name of the file; its extension gives the format"`
	Body io.Reader `contentType:"application/octet-stream"`
}

// Upload stores a file and returns its job, which is not started. It checks the caller's import permission
// before it reads the file.
func (s Service) Upload(ctx context.Context, c *app.Call, in UploadInput) (api.Job, error) {
	if err := checkImport(ctx, c, ""); err != nil {
		return api.Job{}, err
	}
	return s.Jobs.Upload(ctx, in.Name, c.Caller, in.Body)
}

// GetInput is the input of Get.
type GetInput struct {
	ID
	Timeout api.Duration `query:"timeout" doc:"How long to wait for the job to finish, such as 5s; at most 30s"`
}

// Get returns a job.
func (s Service) Get(ctx context.Context, c *app.Call, in GetInput) (api.Job, error) {
	if in.Timeout < 0 || time.Duration(in.Timeout) > api.MaxWait {
		return api.Job{}, app.Invalid("timeout", "%q is not a duration between 0s and %s", in.Timeout, api.MaxWait)
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return api.Job{}, err
	}
	job, err := s.Jobs.Get(ctx, in.Job, time.Duration(in.Timeout))
	auditDisclosedRecords(c, job.Skipped)
	return job, err
}

// auditDisclosedRecords records in the audit log that the response names these records.
func auditDisclosedRecords(c *app.Call, list []api.SkippedRecord) {
	for _, skipped := range list {
		c.DiscloseIDString(skipped.Entity, skipped.ID)
	}
}

// Remove deletes a job that is not running, and its file.
func (s Service) Remove(ctx context.Context, c *app.Call, in ID) (app.None, error) {
	if err := s.authorize(ctx, c, in); err != nil {
		return app.None{}, err
	}
	return app.None{}, s.Jobs.Remove(ctx, in.Job)
}

// Analyze reads the file of an import and maps its columns to fields.
func (s Service) Analyze(ctx context.Context, c *app.Call, in Input[api.ImportRequest]) (api.FileProfile, error) {
	if err := checkImport(ctx, c, in.Body.Entity); err != nil {
		return api.FileProfile{}, err
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return api.FileProfile{}, err
	}
	if err := setDefaultZone(ctx, c, &in.Body.ImportSpec); err != nil {
		return api.FileProfile{}, err
	}
	plan, err := s.Jobs.Analyze(ctx, in.Job, in.Body.ImportSpec)
	if err == nil {
		_, err = c.App.Read(ctx, c.Caller, app.Local, plan.CheckPermission)
	}
	if err != nil {
		return api.FileProfile{}, err
	}
	return plan.FileProfile, nil
}

// Plan returns what importing an archive would do, and changes nothing.
func (s Service) Plan(ctx context.Context, c *app.Call, in Input[api.ImportRequest]) (out api.ImportPlan, err error) {
	if err := checkImport(ctx, c, ""); err != nil {
		return out, err
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return out, err
	}
	if err := setDefaultZone(ctx, c, &in.Body.ImportSpec); err != nil {
		return out, err
	}
	return s.Jobs.planner.Plan(ctx, in.Job, c.Actor, in.Body.ImportSpec)
}

// Limits on the rows of a file that one call returns.
const (
	PreviewRows    = 20
	MaxInvalidRows = 500
)

// Preview returns the expected outcome of the first rows of an import.
func (s Service) Preview(ctx context.Context, c *app.Call, in Input[api.ImportRequest]) (out api.ImportPreview, err error) {
	if err := checkImport(ctx, c, in.Body.Entity); err != nil {
		return out, err
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return out, err
	}
	out.Profile, out.Items, err = s.Jobs.Preview(ctx, in.Job, in.Body.ImportSpec, PreviewRows)
	for _, row := range out.Items {
		if !row.Existing.IsZero() {
			c.Disclose(in.Body.Entity, row.Existing)
		}
	}
	return out, err
}

// InvalidRowsInput is the input of InvalidRows.
type InvalidRowsInput struct {
	ID
	From  int `query:"from" minimum:"1" maximum:"2147483647" doc:"Position of the first row to return"`
	Limit int `query:"limit" minimum:"1" maximum:"500" doc:"Maximum number of rows; 500 by default"`
}

// InvalidRows returns the rows that failed, or would fail, with the cells that are wrong.
func (s Service) InvalidRows(ctx context.Context, c *app.Call, in InvalidRowsInput) (out api.InvalidRows, err error) {
	if err := checkImport(ctx, c, ""); err != nil {
		return out, err
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return out, err
	}
	out.Header, out.Items, err = s.Jobs.InvalidRows(ctx, in.Job, max(in.From-1, 0), cmp.Or(in.Limit, MaxInvalidRows))
	return out, err
}

// Correct replaces cells of a file that is not imported yet.
func (s Service) Correct(ctx context.Context, c *app.Call, in Input[api.Corrections]) (api.Job, error) {
	if err := checkImport(ctx, c, ""); err != nil {
		return api.Job{}, err
	}
	if err := s.authorize(ctx, c, in.ID); err != nil {
		return api.Job{}, err
	}
	return s.Jobs.Fix(in.Job, in.Body.Cells)
}

// Start queues an import.
func (s Service) Start(ctx context.Context, c *app.Call, in Input[api.ImportRequest]) (api.Job, error) {
	if err := checkImport(ctx, c, in.Body.Entity); err != nil {
		return api.Job{}, err
	}
	if err := s.authorizeEdits(ctx, c, in.ID); err != nil {
		return api.Job{}, err
	}
	if err := setDefaultZone(ctx, c, &in.Body.ImportSpec); err != nil {
		return api.Job{}, err
	}
	return s.Jobs.Start(ctx, in.Job, c.Caller, in.Body.ImportSpec, in.Body.DryRun)
}

// setDefaultZone makes the caller's time zone the default of an import.
func setDefaultZone(ctx context.Context, c *app.Call, spec *api.ImportSpec) error {
	_, err := c.App.Read(ctx, c.Caller, app.Local, func(rd *store.Reader) error {
		zone, err := c.App.Zone(rd, c.Caller)
		if spec.DefaultZone == "" {
			spec.DefaultZone = zone.String()
		}
		return err
	})
	return err
}

// PreviewMass returns what a mass update would do, and changes nothing.
func (s Service) PreviewMass(ctx context.Context, c *app.Call, in api.MassUpdate) (api.MassPreview, error) {
	var deleted []crm.RecordID
	out, err := app.Query(ctx, c, func(rd *app.Reader) (api.MassPreview, error) {
		zone, err := rd.Zone()
		if err != nil {
			return api.MassPreview{}, err
		}
		plan, err := mass.Select(rd.Reader, in, crm.RecordID{}, zone)
		if err != nil {
			return api.MassPreview{}, err
		}
		c.AddCost(len(plan.Targets))
		preview, err := plan.Preview(rd)
		auditDisclosedRecords(c, preview.Skipped)
		deleted = plan.SharedDeletions(rd.Schema())
		return preview, err
	})
	if err == nil && len(deleted) > 0 {
		out.Dependents, err = s.Sources.FindAny(ctx, c, in.Entity, deleted)
	}
	return out, err
}

// StartMass queues a mass update or its undo.
func (s Service) StartMass(ctx context.Context, c *app.Call, in api.MassUpdate) (api.Job, error) {
	job, err := s.Jobs.StartMass(ctx, c.Caller, in)
	if err == nil {
		c.AddCost(job.Mass.Matched)
	}
	return job, err
}

// Undo reverts what a job did.
func (s Service) Undo(ctx context.Context, c *app.Call, in ID) (api.Job, error) {
	if err := s.authorizeEdits(ctx, c, in); err != nil {
		return api.Job{}, err
	}
	return s.Jobs.Undo(ctx, in.Job, c.Caller)
}

// FailedRows returns the media type of the rows that failed, and a function that writes them with the reasons. They are
// CSV, or a ZIP archive of CSV files if the job imports an archive.
func (s Service) FailedRows(ctx context.Context, c *app.Call, in ID) (mediaType string, write func(io.Writer) error, err error) {
	if err := s.authorize(ctx, c, in); err != nil {
		return "", nil, err
	}
	job, err := s.Jobs.Get(ctx, in.Job, 0)
	if mediaType = "text/csv; charset=utf-8"; job.File.Archive {
		mediaType = "application/zip"
	}
	return mediaType, func(w io.Writer) error {
		f, err := s.Jobs.FailedRows(ctx, in.Job, c.Disclose)
		if err != nil {
			return err
		}
		defer f.Close()
		if job.File.Archive {
			return s.Jobs.zipFailedRows(w, in.Job, f)
		}
		_, err = io.Copy(w, f)
		return err
	}, err
}
