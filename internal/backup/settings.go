package backup

import (
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

// Settings say where a master backs up to, for whom and how often.
type Settings struct {
	Target          string              `yaml:"target"`           // /a/directory, or s3://bucket/prefix?endpoint=https://host&region=name; empty: no backups
	CredentialsFile string              `yaml:"credentials_file"` // for S3, in the format of ~/.aws/credentials; empty: the AWS_ variables
	Recipients      []string            `yaml:"recipients"`       // public keys, age1…; the private key of any one opens a backup
	Every           time.Duration       `yaml:"every"`            // counted from midnight UTC; default 6h, at least 1m
	Keep            backupset.Retention `yaml:"keep"`             // which backups stay
}

// DefaultSettings lack only a target and recipients.
func DefaultSettings() Settings {
	return Settings{Every: 6 * time.Hour, Keep: backupset.Retention{Last: 4, Daily: 7, Weekly: 4}}
}

// Validate checks the settings without touching the target. An error begins with the key at fault.
func (s Settings) Validate() error {
	switch {
	case s.Target == "" && len(s.Recipients) == 0:
		return nil
	case s.Every < time.Minute:
		return fmt.Errorf("every: %v is not 1m or more", s.Every)
	case s.Keep.Last < 1 || min(s.Keep.Daily, s.Keep.Weekly, s.Keep.Monthly) < 0:
		return errors.New("keep: last must be 1 or more, and no count negative")
	}
	if _, err := parseLocation(s.Target); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	_, err := s.recipients()
	return err
}

func (s Settings) recipients() (out []age.Recipient, err error) {
	if len(s.Recipients) == 0 {
		return nil, errors.New("recipients: backups are always encrypted; name a public key that age-keygen has printed")
	}
	for i, text := range s.Recipients {
		r, err := age.ParseX25519Recipient(text)
		if err != nil { // it quotes the text, which may be the private key
			return nil, fmt.Errorf("recipients: number %d is no public key of age, which begins with age1", i+1)
		}
		out = append(out, r)
	}
	return out, nil
}
