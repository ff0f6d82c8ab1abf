package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const etcdPackage = "etcd from conda-forge or etcd-server from Debian"

// etcdValue has the size of the activity that Tradepost commits.
var etcdValue = strings.Repeat(activityBody, 3)[:250]

// An etcdCluster is three etcd processes with default durability and TLS between them, like the masters.
type etcdCluster struct {
	members []daemon
	version string
	client  *clientv3.Client // connected to the leader, so that no request is forwarded
	puts    atomic.Int64
}

// startEtcd starts a cluster in dir. The error wraps exec.ErrNotFound if etcd is not installed.
func startEtcd(ctx context.Context, dir string) (_ *etcdCluster, err error) {
	e := &etcdCluster{}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.close())
		}
	}()
	var clientURLs, peerURLs, initial []string
	for n := range 3 {
		clientAddr, err1 := freeAddr()
		peerAddr, err2 := freeAddr()
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		clientURLs, peerURLs = append(clientURLs, "http://"+clientAddr), append(peerURLs, "https://"+peerAddr)
		initial = append(initial, fmt.Sprintf("e%d=%s", n, peerURLs[n]))
	}
	for n := range 3 {
		name := fmt.Sprintf("e%d", n)
		member, err := startDaemon(exec.Command("etcd", "--name", name, "--data-dir", filepath.Join(dir, name), "--peer-auto-tls",
			"--listen-client-urls", clientURLs[n], "--advertise-client-urls", clientURLs[n],
			"--listen-peer-urls", peerURLs[n], "--initial-advertise-peer-urls", peerURLs[n],
			"--initial-cluster", strings.Join(initial, ",")), filepath.Join(dir, name+".log"))
		if err != nil {
			return nil, err
		}
		e.members = append(e.members, member)
	}
	if e.client, err = clientv3.New(clientv3.Config{Endpoints: clientURLs, Logger: zap.NewNop()}); err != nil {
		return nil, err
	}
	if err := poll(ctx, func() error { return e.connectToLeader(ctx, clientURLs) }); err != nil {
		return nil, fmt.Errorf("start etcd: %w", err)
	}
	return e, nil
}

func (e *etcdCluster) connectToLeader(ctx context.Context, urls []string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, url := range urls {
		s, err := e.client.Status(ctx, url)
		if err != nil {
			return err
		}
		if s.Leader == s.Header.MemberId {
			e.version = s.Version
			e.client.SetEndpoints(url)
			return nil
		}
	}
	return errors.New("no leader")
}

// put writes a new key. It returns when a quorum has the write on disk and the leader has applied it.
func (e *etcdCluster) put(ctx context.Context, _ int) error {
	_, err := e.client.Put(ctx, fmt.Sprintf("a/%014d", e.puts.Add(1)), etcdValue)
	return err
}

// checkKeys returns an error unless the cluster holds one key for each put.
func (e *etcdCluster) checkKeys(ctx context.Context) error {
	got, err := e.client.Get(ctx, "a/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err == nil && got.Count != e.puts.Load() {
		err = fmt.Errorf("etcd holds %d keys after %d puts", got.Count, e.puts.Load())
	}
	return err
}

func (e *etcdCluster) close() (err error) {
	if e.client != nil {
		err = e.client.Close()
	}
	for _, m := range e.members {
		m.stop()
	}
	return err
}
