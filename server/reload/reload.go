// Package reload applies a changed configuration to a running node or host. It reopens the service within the process,
// so that no component needs code of its own to change a setting. See design note 0089.
package reload

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Codes of the problems that [Supervisor] reports.
const (
	CodeInvalid       crm.Code = "config_invalid"
	CodeRestartNeeded crm.Code = "restart_needed"
)

// RestartKeys are the settings that a reload does not apply. The logger and the key store outlive a reload, and a change
// of the bucket cannot be rolled back.
var RestartKeys = []string{"dir", "log_format", "tpm", "files.bucket", "files.credentials_file"}

// A Service is an open node or host.
type Service interface {
	Run(context.Context) error
	Close() error
	Status(context.Context) (api.Status, error)

	// Check validates new settings, and returns the files that the service reads besides those that they name.
	Check(config.Settings) (files []string, err error)
	// Retry repeats failed requests for web certificates, whose cause an admin may have corrected. It does not wait.
	Retry()
	// Drain announces, while Run is running, that Reopen will follow. It lets requests in progress finish.
	Drain()
	// Reopen opens the successor of a closed service. After an error, it can be called again.
	Reopen(config.Settings, config.Env) (Service, error)
}

// Signals delivers the requests to reload.
type Signals = <-chan os.Signal

// Config configures a [Supervisor]. Only Rejected is optional.
type Config struct {
	Settings config.Settings // those to start with
	Rejected error           // why Settings are the last good ones instead of the configured ones
	Env      config.Env
	Level    *slog.LevelVar                  // of Env.Logger
	Load     func() (config.Settings, error) // reads and validates the settings again
	Signals  Signals
}

// A Supervisor runs a service, and reloads it on request.
type Supervisor struct {
	cfg     Config // with the settings in effect
	files   digest // of the files that the service was opened with
	ports   ports
	wanted  chan struct{} // the service's own requests to reload
	problem atomic.Pointer[api.NodeProblem]

	mu      sync.RWMutex // keeps Status from using a closed service
	service Service      // nil while it is closed
}

// Open opens the first service with the environment that it must use. After a success, the caller must call Run.
func Open(cfg Config, open func(config.Env) (Service, error)) (_ *Supervisor, err error) {
	cfg.Env = cfg.Env.WithDefaults()
	sv := &Supervisor{cfg: cfg, ports: ports{listen: cfg.Env.ListenHTTP}}
	sv.cfg.Env.ListenHTTP, sv.cfg.Env.ConfigProblem = sv.ports.open, sv.problem.Load
	sv.wanted, sv.cfg.Env.Reload = make(chan struct{}, 1), sv.request
	if cfg.Rejected != nil {
		sv.reject(cfg.Rejected)
	}
	if sv.service, err = open(sv.cfg.Env); err != nil {
		return nil, err
	}
	files, _ := sv.service.Check(cfg.Settings) // a host starts even if one organization's file is invalid
	sv.files = digestOf(cfg.Settings, files)
	sv.saveLastGood()
	return sv, nil
}

func (sv *Supervisor) saveLastGood() {
	if err := sv.cfg.Settings.SaveLastGood(); err != nil {
		sv.cfg.Env.Logger.Warn("failed to save a copy of the configuration", "error", err)
	}
}

// Status returns the status of the service. It is safe to call during Run.
func (sv *Supervisor) Status(ctx context.Context) (api.Status, error) {
	sv.mu.RLock()
	defer sv.mu.RUnlock()
	if sv.service == nil {
		return api.Status{NotReady: "reloading"}, nil
	}
	return sv.service.Status(ctx)
}

func (sv *Supervisor) request() {
	select {
	case sv.wanted <- struct{}{}:
	default:
	}
}

func (sv *Supervisor) setService(s Service) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	sv.service = s
}

// Run runs the service until ctx ends or the service fails, and closes it.
func (sv *Supervisor) Run(ctx context.Context) error {
	defer sv.ports.release()
	for {
		service := sv.service
		next, err := sv.runUntilChange(ctx)
		sv.setService(nil)
		if err = errors.Join(err, service.Close()); err != nil || next == nil {
			return err
		}
		if service, err = sv.reopen(service, next); err != nil {
			return err
		}
		sv.ports.release()
		sv.setService(service)
	}
}

// A change is a valid configuration that is not in effect yet.
type change struct {
	settings          config.Settings
	files             digest
	applied, deferred []string // keys
}

// runUntilChange returns when the service has stopped: by itself, or for the returned change.
func (sv *Supervisor) runUntilChange(ctx context.Context) (*change, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	go func() { done <- sv.service.Run(ctx) }()
	for {
		select {
		case err := <-done:
			return nil, err
		case <-sv.wanted:
		case <-sv.cfg.Signals:
			sv.service.Retry()
		}
		switch next, err := sv.load(); {
		case err != nil:
			sv.reject(err)
		case next.files == sv.files && !slices.ContainsFunc(next.applied, func(key string) bool { return key != "log_level" }):
			sv.accept(next)
		case ctx.Err() == nil:
			if err := sv.checkStorage(ctx); err != nil {
				sv.reject(err)
				continue
			}
			sv.ports.hold()
			sv.service.Drain()
			stop()
			if err := <-done; !errors.Is(err, context.DeadlineExceeded) { // a request that was cut off is no failure
				return next, err
			}
			return next, nil
		}
	}
}

// checkStorage returns an error if the service might not open again, even with its present settings.
func (sv *Supervisor) checkStorage(ctx context.Context) error {
	status, err := sv.service.Status(ctx)
	if p := health.RestartBlocker(health.Of(status.Problems...)); p != nil {
		return errors.New(p.Message)
	}
	return err
}

func (sv *Supervisor) load() (*change, error) {
	s, err := sv.cfg.Load()
	if err != nil {
		return nil, err
	}
	files, err := sv.service.Check(s)
	if err != nil {
		return nil, err
	}
	next, current := new(change), map[string]any{}
	for _, setting := range sv.cfg.Settings.List() {
		current[setting.Key] = setting.Field
	}
	for _, setting := range s.Changes(sv.cfg.Settings) {
		if slices.Contains(RestartKeys, setting.Key) {
			*setting.Field.(*string) = *current[setting.Key].(*string)
			next.deferred = append(next.deferred, setting.Key)
		} else {
			next.applied = append(next.applied, setting.Key)
		}
	}
	if slices.Contains(next.deferred, "dir") { // the other settings are those of the other directory
		s, next.applied = sv.cfg.Settings, nil
	}
	next.settings, next.files = s, digestOf(s, files)
	return next, nil
}

// reopen opens the service with the new settings or, if that fails, with the previous ones.
func (sv *Supervisor) reopen(closed Service, next *change) (Service, error) {
	service, err := closed.Reopen(next.settings, sv.cfg.Env)
	if err == nil {
		sv.accept(next)
		return service, nil
	}
	sv.reject(err)
	return closed.Reopen(sv.cfg.Settings, sv.cfg.Env)
}

func (sv *Supervisor) accept(next *change) {
	sv.cfg.Settings, sv.files = next.settings, next.files
	sv.saveLastGood()
	sv.cfg.Level.Set(next.settings.Level())
	var problem *api.NodeProblem
	if len(next.deferred) > 0 {
		sv.cfg.Env.Logger.Warn("some settings need a restart", "settings", next.deferred)
		problem = &api.NodeProblem{Code: CodeRestartNeeded,
			Message: "These changed settings need a restart: " + strings.Join(next.deferred, ", "),
			Remedy:  "Run `tradepost node restart NODE`, or `systemctl restart tradepost`."}
	}
	sv.problem.Store(problem)
	sv.cfg.Env.Logger.Info("configuration reloaded", "changed", next.applied)
}

// secretPattern matches the credentials in a URL, and a value that the YAML decoder quotes. Other nodes see a problem.
var secretPattern = regexp.MustCompile("(://)\\S*@|(!!\\w+) `[^`]*`")

func (sv *Supervisor) reject(err error) {
	const remedy = "Correct it, and run `systemctl reload tradepost` or send SIGHUP. " +
		"Until then, the node uses its last good settings, from *" + config.LastGoodSuffix + " in its data directory."
	sv.problem.Store(&api.NodeProblem{Code: CodeInvalid, Remedy: remedy,
		Message: "The changed configuration was not applied: " + secretPattern.ReplaceAllString(err.Error(), "$1$2")})
	sv.cfg.Env.Logger.Error("failed to apply the configuration; keeping the previous one", "error", err, "fix", remedy)
}

type digest [sha256.Size]byte

// digestOf hashes the content of the given files, and of those that s names.
func digestOf(s config.Settings, files []string) digest {
	for _, path := range s.ReferencedFiles() {
		files = append(files, *path)
	}
	h := sha256.New()
	for _, path := range files {
		content, _ := os.ReadFile(path) // whatever uses the file reports the error
		fmt.Fprintf(h, "%q %x\n", path, sha256.Sum256(content))
	}
	return digest(h.Sum(nil))
}
