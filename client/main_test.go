package client_test

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// The examples run against a master and a branch, as a service account.
var (
	masterURL, apiKey string
	branch            *demo.Member
)

func TestMain(m *testing.M) {
	check(runWithCluster(m))
}

func runWithCluster(m *testing.M) (err error) {
	ctx := context.Background()
	cluster, err := demo.New(ctx, demo.Options{Masters: 1, Cities: []string{"London"}}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	master := cluster.Masters()[0]
	masterURL, branch = master.URL(), cluster.Branches()[0]
	token, err := os.ReadFile(filepath.Join(master.Dir(), "admin.token"))
	if err != nil {
		return err
	}
	if apiKey, err = auth.NewBearer(rand.Reader); err != nil {
		return err
	}
	operator := &client.Client{BaseURL: masterURL, Token: strings.TrimSpace(string(token))}
	hash, now := auth.HashBearer(apiKey), time.Now()
	account := api.Fields{"name": "shop", "roles": []string{"admin"}, "started": now, "until": now.Add(time.Hour), "token_hash": hex.EncodeToString(hash[:])}
	if _, err := operator.Records().Create(ctx, "service_account", account, 0); err != nil {
		return err
	}
	if err := cluster.Converge(ctx); err != nil {
		return err
	}
	m.Run()
	return nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
