package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/test/clustertest"
)

// virtualCommand is the first argument of a child process that measures in virtual time. Only a test can use virtual
// time, and running one ends the process.
const virtualCommand = "measure-in-virtual-time"

// A virtualJob is a measurement in virtual time: a trial, or else the idle traffic.
type virtualJob struct {
	Trial *clustertest.LinkTrial
	Idle  time.Duration
}

type virtualResult struct {
	Transfers []clustertest.Transfer
	IdleBytes int64
}

const virtualResultFile = "result.json"

// inVirtualTime runs a job in a child process.
func (b *bench) inVirtualTime(ctx context.Context, job virtualJob) (result virtualResult, err error) {
	dir, dirErr := b.subdir("virtual")
	self, selfErr := os.Executable()
	spec, err := json.Marshal(job)
	if err := errors.Join(dirErr, selfErr, err); err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if out, err := exec.CommandContext(ctx, self, virtualCommand, string(spec), dir).CombinedOutput(); err != nil {
		return result, fmt.Errorf("%w: %s", err, out)
	}
	text, err := os.ReadFile(filepath.Join(dir, virtualResultFile))
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	return result, err
}

// runVirtualChild runs the job that spec encodes, and exits.
func runVirtualChild(spec, dir string) {
	test := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if err := runVirtualJob(t.Context(), spec, dir); err != nil {
				t.Fatal(err)
			}
		})
	}
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: virtualCommand, F: test}}, nil, nil)
}

func runVirtualJob(ctx context.Context, spec, dir string) (err error) {
	var job virtualJob
	if err := json.Unmarshal([]byte(spec), &job); err != nil {
		return err
	}
	var result virtualResult
	if job.Trial != nil {
		result.Transfers, err = job.Trial.Run(ctx, dir)
	} else {
		result.IdleBytes, err = idleTraffic(ctx, dir, job.Idle)
	}
	text, encodeErr := json.Marshal(result)
	return errors.Join(err, encodeErr, os.WriteFile(filepath.Join(dir, virtualResultFile), text, 0o600))
}
