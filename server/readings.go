package server

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
)

// readings are the metrics that are read off the parts of an open node at each scrape.
type readings struct{ n *Node }

func (r readings) register() {
	n := r.n
	n.registry.MustRegister(
		meter.Reading("node_info", "Which node this is, to join with other metrics by instance; always 1.", func(report meter.Report) {
			report(1, fmt.Sprint(n.id.Node), n.id.Site, string(n.id.Role))
		}, "node", "site", "role"),
		r.ofFiles("store_size_bytes", "Size of the file.", func(s store.Stats) float64 { return float64(s.Bytes) }),
		r.ofFiles("store_free_pages", "Pages that can be reused.", func(s store.Stats) float64 { return float64(s.FreePages) }),
		r.ofFiles("store_freelist_bytes", "Size of the list of free pages.", func(s store.Stats) float64 { return float64(s.Freelist) }),
		r.ofFiles("store_open_read_tx", "Read transactions open.", func(s store.Stats) float64 { return float64(s.OpenReads) }),
		r.ofFiles("store_oldest_read_tx_seconds", "For how long a read transaction has been open at least; it keeps freed pages from being reused.", func(s store.Stats) float64 { return s.OldestRead.Seconds() }),
		meter.Reading("disk_free_bytes", "Room on the file system of the node's directory.", r.disk),
		meter.Reading("cert_expiry_timestamp_seconds", "When a certificate ends, Unix time: that of the node, of the cluster's ca, and of the web port.", r.certificates, "kind"),
		meter.Reading("field_key_age_seconds", "How long the key of sealed fields has been in force; absent at a node that has none.", r.fieldKey),
		r.ofRecords("breakglass_active", "Emergencies in which somebody has a further role now.", r.emergencies),
		r.ofRecords("connector_tokens", "Connectors, by whether their token is active, stopped or ended.", r.connectors, "state"),
		r.ofRecords("records", "Live records that this node holds of the main stock entities.", countRecords, "entity"),
	)
	if n.replica != nil {
		n.registry.MustRegister(r.ofRecords("outbox_parked", "Edits of this node that are parked until a person decides.", r.parked))
	}
	g := n.gossip
	if n.master != nil {
		g = n.master.Gossip()
	}
	if g != nil {
		n.registry.MustRegister(g.Metrics())
	}
	if !n.env.NoHTTP {
		n.registry.MustRegister(n.jobs.Metrics(),
			r.ofRecords("audit_unshipped_entries", "Entries of the witness behind the last head that this node has announced to the others.", r.unshipped),
			meter.GaugeFunc("sessions_active", "Sessions of users who are signed in here.", func() float64 { return float64(len(n.gate.Sessions(crm.RecordID{}))) }))
	}
}

func (r readings) ofFiles(name, help string, of func(store.Stats) float64) prometheus.Collector {
	return meter.Reading(name, help, func(report meter.Report) {
		if r.n.master != nil {
			report(of(r.n.master.FileStats()), "master")
			return
		}
		journal, base := r.n.replica.FileStats()
		report(of(journal), "journal")
		report(of(base), "base")
	}, "db")
}

// readingTimeout keeps a node that cannot be read from holding up the metrics that say why.
const readingTimeout = time.Second

// ofRecords returns a metric that is absent while the node cannot be read. count returns its
// values by that of its label, if it has one.
func (r readings) ofRecords(name, help string, count func(*store.Reader) (map[string]int, error), label ...string) prometheus.Collector {
	return meter.Reading(name, help, func(report meter.Report) {
		ctx, cancel := context.WithTimeout(context.Background(), readingTimeout)
		defer cancel()
		var counts map[string]int
		_, err := r.n.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
			counts, err = count(rd)
			return err
		})
		if err != nil {
			r.n.log().Debug("a metric is left out", "metric", name, "error", err)
			return
		}
		for value, n := range counts {
			report(float64(n), []string{value}[:len(label)]...)
		}
	}, label...)
}

func (r readings) disk(report meter.Report) {
	if free, err := jobs.FreeBytes(r.n.set.Dir); err == nil {
		report(float64(free))
	}
}

func (r readings) certificates(report meter.Report) {
	report(float64(r.n.cert.Ends().Unix()), "node")
	report(float64(r.n.ca.NotAfter.Unix()), "ca")
	if web, ok := r.n.lis.(securedListener); ok {
		if held, err := web.cert.get(nil); err == nil && held.Leaf != nil {
			report(float64(held.Leaf.NotAfter.Unix()), "web")
		}
	}
}

func (r readings) fieldKey(report meter.Report) {
	now := r.n.env.Now()
	if root := r.n.keys.Ring().Current(now); root != nil {
		report(now.Sub(time.UnixMilli(root.From)).Seconds())
	}
}

// eachRecord calls fn with the live records of an entity, which an older schema may lack.
func eachRecord(rd *store.Reader, id crm.EntityID, fn func(*crm.Record)) error {
	e := rd.Schema().EntityByID(id)
	if e == nil {
		return nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		fn(rec)
	}
	return nil
}

func (r readings) emergencies(rd *store.Reader) (map[string]int, error) {
	counts := map[string]int{"": 0}
	return counts, eachRecord(rd, crm.EntityEmergency, func(rec *crm.Record) {
		if crm.EmergencyHolds(rec, r.n.env.Now()) {
			counts[""]++
		}
	})
}

func (r readings) connectors(rd *store.Reader) (map[string]int, error) {
	counts, now := map[string]int{"active": 0, string(access.Stopped): 0, string(access.Ended): 0}, r.n.env.Now()
	return counts, eachRecord(rd, crm.EntityConnector, func(rec *crm.Record) {
		switch why := (access.Connector{Record: rec}).Refuses(now, "", netip.Addr{}, now); why {
		case access.Stopped, access.Ended:
			counts[string(why)]++
		default: // the other refusals depend on the request
			counts["active"]++
		}
	})
}

func countRecords(rd *store.Reader) (counts map[string]int, err error) {
	counts = map[string]int{}
	for _, name := range []string{"account", "contact", "lead", "opportunity", "quote", "order", "invoice", "case", "activity"} {
		if e := rd.Schema().Entity(name); e != nil {
			if counts[name], err = rd.Count(e.ID); err != nil {
				return nil, err
			}
		}
	}
	return counts, nil
}

func (r readings) parked(rd *store.Reader) (map[string]int, error) {
	e, n := rd.Schema().EntityByID(crm.EntityAttention), 0
	for rec, err := range rd.Having(e, e.FieldByID(crm.AttentionNode), crm.IntegerValue(int64(r.n.id.Node))) {
		if err != nil {
			return nil, err
		}
		if rec.Value(crm.AttentionKind).Str() == "parked" && rec.Value(crm.AttentionStatus).Str() == "open" {
			n++
		}
	}
	return map[string]int{"": n}, nil
}

func (r readings) unshipped(rd *store.Reader) (map[string]int, error) {
	size := r.n.audit.Head().Size
	counts := map[string]int{"": int(size)}
	return counts, eachRecord(rd, crm.EntityNode, func(rec *crm.Record) {
		if crm.NodeID(rec.Value(crm.NodeNumber).Int()) != r.n.id.Node {
			return
		}
		if told, err := audit.ParseHead(rec.Value(crm.NodeWitness).Str()); err == nil && told.Size <= size {
			counts[""] = int(size - told.Size)
		}
	})
}
