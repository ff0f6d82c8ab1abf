package httpapi

import (
	"cmp"
	"io"
	"math"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ofJobs puts before a handler what all paths of jobs need.
func (s *Server) ofJobs(h handler) handler {
	if s.cfg.Jobs == nil {
		return func(http.ResponseWriter, *http.Request, Caller) error {
			return elsewhere("import", "a node that keeps files")
		}
	}
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		if id, wrong := jobID(r); wrong == nil {
			if err := s.ownJob(r, caller.Actor, id); err != nil {
				return err
			}
		}
		return h(w, r, caller)
	}
}

// proven asks who has all rights for a fresh proof before he edits by a job: its file may say, also
// of linked users, who may do what.
func (s *Server) proven(h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		limited, err := s.limited(r.Context(), caller.Actor)
		if err == nil && !limited {
			err = caller.RequireRecentSession(s.now())
		}
		if err != nil {
			return err
		}
		return h(w, r, caller)
	}
}

// ownJob refuses the job of somebody else to whom something is kept from: its file, and the rows
// that failed, may hold just that.
func (s *Server) ownJob(r *http.Request, actor string, id int) error {
	job, err := s.cfg.Jobs.Get(r.Context(), id, 0)
	if err != nil || job.Actor == actor {
		return err
	}
	limited, err := s.limited(r.Context(), actor)
	if limited {
		err = &crm.Error{Code: crm.CodeNotFound, Item: r.PathValue("id"), Message: "you have no such job; `tradepost job list` shows those you have"}
	}
	return err
}

// listJobs answers GET /api/v1/jobs.
func (s *Server) listJobs(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	limited, err := s.limited(r.Context(), caller.Actor)
	if err != nil {
		return err
	}
	list := slices.DeleteFunc(s.cfg.Jobs.List(), func(j api.Job) bool { return limited && j.Actor != caller.Actor })
	return writeJSON(w, http.StatusOK, map[string]any{"items": list})
}

// upload answers POST /api/v1/jobs?name= with the new job; the body is the file.
func (s *Server) upload(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "name")
	if err != nil {
		return err
	}
	unhurried(w)
	job, err := s.cfg.Jobs.Upload(r.Context(), q.text("name"), caller.Actor, r.Body)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, job)
}

func jobID(r *http.Request) (int, error) {
	id, err := strconv.Atoi(r.PathValue("id"))
	if err != nil {
		return 0, app.Invalid("id", "%q is no number of a job", app.Truncate(r.PathValue("id")))
	}
	return id, nil
}

// getJob answers GET /api/v1/jobs/{id}?timeout=.
func (s *Server) getJob(w http.ResponseWriter, r *http.Request, _ Caller) error {
	q, err := readParams(r, "timeout")
	if err != nil {
		return err
	}
	id, err := jobID(r)
	if err != nil {
		return err
	}
	var patience time.Duration
	if text := q.text("timeout"); text != "" {
		if patience, err = time.ParseDuration(text); err != nil || patience < 0 || patience > MaxWait {
			return app.Invalid("timeout", "%q is not a time such as 5s, and at most %s", app.Truncate(text), MaxWait)
		}
	}
	job, err := s.cfg.Jobs.Get(r.Context(), id, patience)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, job)
}

// readSpec reads what an import is to do.
func readSpec(w http.ResponseWriter, r *http.Request) (spec api.ImportSpec, dry bool, err error) {
	into := shape{"dry_run": &dry}
	v := reflect.ValueOf(&spec).Elem()
	for i := range v.NumField() {
		into[memberName(v.Type().Field(i))] = v.Field(i).Addr().Interface()
	}
	return spec, dry, readShape(w, r, into)
}

func memberName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// importSchema describes what readSpec reads.
func importSchema() object {
	properties := object{"dry_run": object{"type": "boolean", "description": "only count what would be done"}}
	for f := range reflect.TypeFor[api.ImportSpec]().Fields() {
		switch f.Type.Kind() {
		case reflect.Bool:
			properties[memberName(f)] = object{"type": "boolean"}
		case reflect.Slice:
			properties[memberName(f)] = object{"type": "array", "items": object{"type": "string"}}
		default:
			properties[memberName(f)] = object{"type": "string"}
		}
	}
	return object{"type": "object", "required": []string{"entity"}, "additionalProperties": false, "properties": properties,
		"description": "The members mean what the flags of `tradepost import` mean"}
}

// survey answers POST /api/v1/jobs/{id}/survey.
func (s *Server) survey(w http.ResponseWriter, r *http.Request, _ Caller) error {
	id, err := jobID(r)
	if err != nil {
		return err
	}
	spec, _, err := readSpec(w, r)
	if err != nil {
		return err
	}
	unhurried(w)
	plan, err := s.cfg.Jobs.Survey(r.Context(), id, spec)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, plan.FileProfile)
}

// Bounds of what is shown of a file.
const (
	previewRows = 20
	wrongRows   = 500
)

// previewJob answers POST /api/v1/jobs/{id}/preview with what the first rows would come to.
func (s *Server) previewJob(w http.ResponseWriter, r *http.Request, _ Caller) error {
	id, err := jobID(r)
	if err != nil {
		return err
	}
	spec, _, err := readSpec(w, r)
	if err != nil {
		return err
	}
	found, rows, err := s.cfg.Jobs.Preview(r.Context(), id, spec, previewRows)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]any{"found": found, "items": rows})
}

// wrongCells answers GET /api/v1/jobs/{id}/cells?from=&limit= with the rows that failed.
func (s *Server) wrongCells(w http.ResponseWriter, r *http.Request, _ Caller) error {
	q, err := readParams(r, "from", "limit")
	if err != nil {
		return err
	}
	id, err := jobID(r)
	if err != nil {
		return err
	}
	from, err := q.limit("from", math.MaxInt32)
	if err != nil {
		return err
	}
	n, err := q.limit("limit", wrongRows)
	if err != nil {
		return err
	}
	header, rows, err := s.cfg.Jobs.Wrong(id, max(from-1, 0), cmp.Or(n, wrongRows))
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]any{"header": header, "items": rows})
}

// fixCells answers PUT /api/v1/jobs/{id}/cells: they stand instead of those of the file.
func (s *Server) fixCells(w http.ResponseWriter, r *http.Request, _ Caller) error {
	id, err := jobID(r)
	if err != nil {
		return err
	}
	var cells []jobs.Cell
	if err := readShape(w, r, shape{"cells": &cells}); err != nil {
		return err
	}
	job, err := s.cfg.Jobs.Fix(id, cells)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, job)
}

// startJob answers POST /api/v1/jobs/{id}/start.
func (s *Server) startJob(w http.ResponseWriter, r *http.Request, caller Caller) error {
	id, err := jobID(r)
	if err != nil {
		return err
	}
	spec, dry, err := readSpec(w, r)
	if err != nil {
		return err
	}
	unhurried(w)
	job, err := s.cfg.Jobs.Start(r.Context(), id, caller.Actor, spec, dry)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusAccepted, job)
}

// turnJob answers POST /api/v1/jobs/{id}/ACTION.
func (s *Server) turnJob(turn func(j *jobs.Jobs, id int, actor string) (api.Job, error)) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		id, err := jobID(r)
		if err != nil {
			return err
		}
		job, err := turn(s.cfg.Jobs, id, caller.Actor)
		if err != nil {
			return err
		}
		return writeJSON(w, http.StatusAccepted, job)
	}
}

// removeJob answers DELETE /api/v1/jobs/{id}.
func (s *Server) removeJob(w http.ResponseWriter, r *http.Request, _ Caller) error {
	id, err := jobID(r)
	if err == nil {
		err = s.cfg.Jobs.Remove(id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// failedRows answers GET /api/v1/jobs/{id}/failed.
func (s *Server) failedRows(w http.ResponseWriter, r *http.Request, _ Caller) error {
	id, err := jobID(r)
	if err != nil {
		return err
	}
	f, err := s.cfg.Jobs.Rejected(id)
	if err != nil {
		return err
	}
	defer f.Close()
	unhurried(w)
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	if _, err := io.Copy(&hurried{w: w, control: http.NewResponseController(w)}, f); err != nil {
		panic(http.ErrAbortHandler) // half a file must not look whole
	}
	return nil
}
