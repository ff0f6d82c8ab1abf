package httpapi

import (
	"net/http"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/backup"
)

func (s *Server) backupScheduler(r *http.Request) (*backup.Scheduler, error) {
	if s.cfg.Backups == nil {
		return nil, errNoBackups
	}
	if s.cfg.Backups.Scheduler == nil {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "back up", Item: "backup.target",
			Message: "this master makes no backups: name a target and recipients in its settings, as `tradepost backup schedule --help` shows, and restart it"}
	}
	_, err := readParams(r)
	return s.cfg.Backups.Scheduler, err
}

// backupSchedule answers GET /api/v1/backup/schedule.
func (s *Server) backupSchedule(w http.ResponseWriter, r *http.Request, _ Caller) error {
	scheduler, err := s.backupScheduler(r)
	if err != nil {
		return err
	}
	plan, err := scheduler.Schedule(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, plan)
}

// runBackup answers POST /api/v1/backup/run when the backup is in its target.
func (s *Server) runBackup(w http.ResponseWriter, r *http.Request, _ Caller) error {
	scheduler, err := s.backupScheduler(r)
	if err != nil {
		return err
	}
	unhurried(w)
	made, err := scheduler.Backup(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusCreated, made)
}
