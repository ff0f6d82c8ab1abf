package clustertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

// commandTimeout limits how long a command waits, in virtual time.
const commandTimeout = time.Hour

// A scriptEnv is a cluster and the state of the script that drives it.
type scriptEnv struct {
	dir              string
	erasures         []string // IDs of the script's erasures
	rand             *rand.ChaCha8
	cluster          *demo.Cluster
	clients          map[string]*demo.Workstation
	ids              map[string]crm.RecordID // by "entity/alias"
	openPages        map[string]crm.Version  // record version on each open page, by user, node and record
	diskCopies       map[string]string       // path of the disk copy, by node
	linkRTTs         linkRTTs                // overrides of the default round-trip time
	edits            map[string][]crm.Seq    // acknowledged edits in order, by node
	lastMassUpdateID string                  // ID of the last mass update
	output           strings.Builder
}

func newScriptEnv(dir string, seed uint64) *scriptEnv {
	var key [32]byte
	for i := range 8 {
		key[i] = byte(seed >> (8 * i))
	}
	return &scriptEnv{
		dir: dir, rand: rand.NewChaCha8(key), clients: map[string]*demo.Workstation{}, ids: map[string]crm.RecordID{},
		openPages: map[string]crm.Version{}, diskCopies: map[string]string{}, edits: map[string][]crm.Seq{},
	}
}

// start creates the cluster. Spare sites get a city but no node yet.
func (env *scriptEnv) start(ctx context.Context, o demo.Options, rtt time.Duration, spare ...string) (err error) {
	if env.cluster != nil {
		return errors.New("the cluster is already started")
	}
	if o.Matrix, err = latencyMatrix(rtt, env.linkRTTs, slices.Concat(o.Cities, spare)); err != nil {
		return err
	}
	o.Virtual, o.Dir = true, filepath.Join(env.dir, "cluster")
	env.cluster, err = demo.New(ctx, o, config.Env{Logger: logger()})
	return err
}

// masterRTT is the round-trip time between two masters.
const masterRTT = 8 * time.Millisecond

// linkRTTs holds round-trip times between cities, keyed by both "a:b" and "b:a".
type linkRTTs map[string]time.Duration

// parseLinks parses "a:b:5ms,a:c:7ms".
func parseLinks(text string) (linkRTTs, error) {
	out := linkRTTs{}
	for _, link := range splitCommas(text) {
		parts := strings.Split(link, ":")
		if len(parts) != 3 {
			return nil, fmt.Errorf("invalid link %q: want a:b:rtt", link)
		}
		rtt, err := time.ParseDuration(parts[2])
		if err != nil {
			return nil, err
		}
		out[parts[0]+":"+parts[1]], out[parts[1]+":"+parts[0]] = rtt, rtt
	}
	return out, nil
}

// latencyMatrix builds the latency matrix. The three cities of the masters are close together, and all
// other pairs are rtt apart unless overridden.
func latencyMatrix(rtt time.Duration, linkRTTs linkRTTs, cities []string) (*wan.Matrix, error) {
	masterCities := []string{"hq-one", "hq-two", "hq-three"}
	all := slices.Concat(masterCities, cities)
	var table strings.Builder
	table.WriteString("from,to,rtt_ms\n")
	for i, a := range all {
		for j, b := range all[:i] {
			d := rtt
			if i < len(masterCities) && j < len(masterCities) {
				d = min(rtt, masterRTT)
			}
			if link, ok := linkRTTs[a+":"+b]; ok {
				d = link
			}
			fmt.Fprintf(&table, "%s,%s,%d\n", a, b, d.Milliseconds())
		}
	}
	return wan.ParseMatrix(strings.NewReader(table.String()), "script")
}

// logger is silent unless TRADEPOST_TEST_LOG is set.
func logger() *slog.Logger {
	if os.Getenv("TRADEPOST_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

func (env *scriptEnv) close() error {
	for _, d := range env.clients {
		d.Close()
	}
	if env.cluster == nil {
		return nil
	}
	return env.cluster.Close()
}

// nodeFailure returns the error of a node that stopped unexpectedly, or nil.
func (env *scriptEnv) nodeFailure() error {
	if env.cluster == nil {
		return nil
	}
	return env.cluster.Failure()
}

func (env *scriptEnv) printf(format string, args ...any) {
	fmt.Fprintf(&env.output, format+"\n", args...)
}

// node returns a member by name. The name hq means the leader.
func (env *scriptEnv) node(ctx context.Context, name string) (*demo.Member, error) {
	if name == "hq" {
		return env.cluster.Leader(ctx)
	}
	return env.cluster.Member(name)
}

func (env *scriptEnv) api(ctx context.Context, name string) (app.Node, error) {
	m, err := env.node(ctx, name)
	if err != nil {
		return nil, err
	}
	return m.API()
}

// client returns an HTTP API client that is local to the node.
func (env *scriptEnv) client(ctx context.Context, name string) (*client.Client, error) {
	m, err := env.node(ctx, name)
	if err != nil {
		return nil, err
	}
	if env.clients[m.Name] == nil {
		env.clients[m.Name] = env.cluster.NewWorkstation(m)
	}
	return env.clients[m.Name].Client(m)
}

// read runs fn on the node's local state.
func (env *scriptEnv) read(ctx context.Context, name string, fn func(*store.Reader) error) error {
	api, err := env.api(ctx, name)
	if err != nil {
		return err
	}
	_, err = api.Read(ctx, crm.Consistency{Level: crm.Local}, fn)
	return err
}

// id returns the record ID for an alias, and generates one for a new alias.
func (env *scriptEnv) id(name string) crm.RecordID {
	if _, ok := env.ids[name]; !ok {
		env.ids[name] = crm.NewRecordID(time.Now(), env.rand)
	}
	return env.ids[name]
}

// aliasOf returns the record's alias, or the entity name if it has none.
func (env *scriptEnv) aliasOf(entity, id string) string {
	for name, aliasID := range env.ids {
		if aliasID.String() == id && strings.HasPrefix(name, entity+"/") {
			return name
		}
	}
	return entity
}

var recordIDPattern = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`)

// withAliases replaces the record IDs in text with aliases.
func (env *scriptEnv) withAliases(text string) string {
	return recordIDPattern.ReplaceAllStringFunc(text, func(id string) string {
		for name, aliasID := range env.ids {
			if aliasID.String() == id {
				return name
			}
		}
		return "<id>"
	})
}

// formatError formats an error for script output.
func (env *scriptEnv) formatError(err error) string {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return env.withAliases(string(e.Code) + ": " + e.Message)
	}
	return env.withAliases(err.Error())
}
