package lossyfs

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	bolt "go.etcd.io/bbolt"
)

// childEnvVar is the environment variable that makes this binary run a workload instead of tests. A child
// is needed because a process must not map files on a mount that it serves.
const childEnvVar = "TRADEPOST_LOSSYFS_CHILD"

func TestMain(m *testing.M) {
	if workload := os.Getenv(childEnvVar); workload != "" {
		if err := runChild(workload, os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// runChild runs the named workload in dir. A writing workload commits consecutive numbers forever and
// prints each one. A workload whose name ends in "last" verifies the data and prints the last committed
// number.
func runChild(workload, dir string) error {
	switch workload {
	case "bbolt":
		return writeBolt(dir, false)
	case "bbolt unsynced":
		return writeBolt(dir, true)
	case "bbolt last":
		return verifyBolt(dir)
	case "wal":
		return writeWAL(dir)
	case "wal last":
		return verifyWAL(dir)
	}
	return errors.New("no such child: " + workload)
}

var bucket = []byte("numbers")

func openBolt(dir string) (*bolt.DB, error) {
	db, err := bolt.Open(filepath.Join(dir, "db"), 0o600, &bolt.Options{NoFreelistSync: true, InitialMmapSize: 1 << 20})
	if err != nil {
		return nil, err
	}
	return db, syncDir(dir)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// writeBolt commits consecutive numbers forever. Each transaction also reads earlier numbers through the
// memory map, and writes enough data to use many pages.
func writeBolt(dir string, unsynced bool) error {
	db, err := openBolt(dir)
	if err != nil {
		return err
	}
	db.NoSync = unsynced
	for {
		var n uint64
		err := db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(bucket)
			if err != nil {
				return err
			}
			if n, err = b.NextSequence(); err != nil {
				return err
			}
			if err := checkNumbers(b, n-1); err != nil {
				return err
			}
			return b.Put(key(n), value(n))
		})
		if err != nil {
			return err
		}
		fmt.Println(n)
	}
}

func key(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// value returns the payload for n. Its length and contents depend on n.
func value(n uint64) []byte { return []byte(strings.Repeat(strconv.FormatUint(n, 10)+",", int(n%300))) }

// checkNumbers reads the last few of n numbers back.
func checkNumbers(b *bolt.Bucket, n uint64) error {
	for i := n - min(n, 50); i < n; i++ {
		if string(b.Get(key(i+1))) != string(value(i+1)) {
			return fmt.Errorf("number %d is not what was written", i+1)
		}
	}
	return nil
}

// verifyBolt checks the integrity of the whole file and prints the last committed number.
func verifyBolt(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "db")); err != nil {
		return err
	}
	db, err := openBolt(dir)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			return err
		}
		b := tx.Bucket(bucket)
		if b == nil {
			fmt.Println(0)
			return nil
		}
		for i := range b.Sequence() {
			if string(b.Get(key(i+1))) != string(value(i+1)) {
				return fmt.Errorf("number %d is corrupt", i+1)
			}
		}
		fmt.Println(b.Sequence())
		return nil
	})
}

func writeWAL(dir string) error {
	w, err := wal.Open(dir)
	if err != nil {
		return err
	}
	n, err := w.LastIndex()
	for err == nil {
		n++
		if err = w.StoreLog(&raft.Log{Index: n, Data: value(n)}); err == nil {
			fmt.Println(n)
		}
	}
	return err
}

func verifyWAL(dir string) error {
	w, err := wal.Open(dir)
	if err != nil {
		return err
	}
	last, err := w.LastIndex()
	if err != nil {
		return err
	}
	for i := range last {
		var l raft.Log
		if err := w.GetLog(i+1, &l); err != nil || string(l.Data) != string(value(i+1)) {
			return fmt.Errorf("entry %d of %d is corrupt: %w", i+1, last, err)
		}
	}
	fmt.Println(last)
	return w.Close()
}

// A child is a subprocess of this test binary that runs a workload.
type child struct {
	cmd     *exec.Cmd
	numbers *bufio.Scanner
	stderr  strings.Builder
	last    int // last number read from the child
}

func startChild(t *testing.T, workload, dir string) *child {
	t.Helper()
	c := &child{cmd: exec.CommandContext(context.WithoutCancel(t.Context()), os.Args[0], dir)}
	c.cmd.Env = append(os.Environ(), childEnvVar+"="+workload)
	c.cmd.Stderr = &c.stderr
	out, err := c.cmd.StdoutPipe()
	must(t, err)
	c.numbers = bufio.NewScanner(out)
	must(t, c.cmd.Start())
	return c
}

// await reads numbers until it reaches n or the child exits.
func (c *child) await(n int) {
	for c.last < n && c.numbers.Scan() {
		c.last, _ = strconv.Atoi(c.numbers.Text())
	}
}

// wait reads the remaining output and returns the child's exit error.
func (c *child) wait() error {
	c.await(1 << 62)
	if err := c.cmd.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, c.stderr.String())
	}
	return nil
}

// lastCommitted runs a child that verifies the data in dir, and returns the last committed number.
func lastCommitted(t *testing.T, workload, dir string) int {
	t.Helper()
	c := startChild(t, workload, dir)
	if err := c.wait(); err != nil {
		t.Fatalf("%s: %v", workload, err)
	}
	return c.last
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
