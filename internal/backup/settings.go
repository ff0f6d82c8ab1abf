package backup

import (
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
)

// Settings configure a master's backup target, recipients and schedule.
type Settings struct {
	// where masters store backups: a directory, or s3://bucket/prefix?endpoint=https://host&region=name;
	// at a replica, the directory for its second copy; empty disables both
	Target string `yaml:"target"`
	// S3 credentials in the format of ~/.aws/credentials; if empty, the AWS_ environment variables are used
	CredentialsFile string `yaml:"credentials_file"`

	Recipients []string            `yaml:"recipients"` // public keys (age1…) for which backups are encrypted besides the recovery key, such as a provider's
	Every      time.Duration       `yaml:"every"`      // interval between backups, counted from midnight UTC; at least 1m
	Keep       backupset.Retention `yaml:"keep"`       // retention policy
}

// DefaultSettings returns the defaults, which need only a target.
func DefaultSettings() Settings {
	return Settings{Every: 6 * time.Hour, Keep: backupset.Retention{Last: 4, Daily: 7, Weekly: 4}}
}

// Validate checks the settings without accessing the target. An error starts with the name of the invalid
// key.
func (s Settings) Validate() error {
	switch {
	case s.Target == "" && len(s.Recipients) == 0:
		return nil
	case s.Every < time.Minute:
		return fmt.Errorf("every: must be at least 1m, got %v", s.Every)
	case s.Keep.Last < 1 || min(s.Keep.Daily, s.Keep.Weekly, s.Keep.Monthly) < 0:
		return errors.New("keep: last must be at least 1, and no count may be negative")
	}
	if _, err := openTarget(dirowner.Unchanged, s, nil); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	_, err := parseRecipients(s.Recipients)
	return err
}

func parseRecipients(publicKeys []string) (out []age.Recipient, err error) {
	for i, text := range publicKeys {
		r, err := age.ParseX25519Recipient(text)
		if err != nil { // do not wrap err: it quotes the text, which may be a private key
			return nil, fmt.Errorf("recipients: entry %d is not an age public key, which starts with age1", i+1)
		}
		out = append(out, r)
	}
	return out, nil
}
