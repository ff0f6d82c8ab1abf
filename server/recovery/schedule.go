package recovery

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const scheduleFile = "schedule.json"

// A SavedSchedule is the interval and retention of the master that created a backup.
type SavedSchedule struct {
	EverySeconds float64             `json:"every_seconds"`
	Keep         backupset.Retention `json:"keep"`
}

// SaveSchedule adds the interval and retention of s to the backup that is being assembled in dir.
func SaveSchedule(s backup.Settings, dir string) error {
	encoded, err := json.Marshal(SavedSchedule{s.Every.Seconds(), s.Keep})
	if err != nil {
		return err
	}
	return datadir.WrapDiskFull("back up", dir, os.WriteFile(filepath.Join(dir, scheduleFile), encoded, 0o600))
}

// ResumeSchedule returns s with the backup's interval and retention in place of the default ones.
func (u *UnpackedBackup) ResumeSchedule(s backup.Settings) (backup.Settings, error) {
	var saved SavedSchedule
	encoded, err := os.ReadFile(filepath.Join(u.Dir, scheduleFile))
	if err == nil {
		err = json.Unmarshal(encoded, &saved)
	}
	if err != nil {
		return s, datadir.Errorf("restore", scheduleFile, "cannot read the backup's schedule: %v; "+
			"restore without --resume-backups, and configure backups in tradepost.yaml", err)
	}
	defaults := backup.DefaultSettings()
	if s.Every == defaults.Every {
		s.Every = time.Duration(saved.EverySeconds * float64(time.Second))
	}
	if s.Keep == defaults.Keep {
		s.Keep = saved.Keep
	}
	return s, nil
}
