package mirror

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

const (
	connectTimeout = 15 * time.Second
	// maxResponseBytes limits what the server may send while connecting, and in each transaction.
	maxResponseBytes = 8 << 20
)

// A login identifies a user at a server, and how the password is protected.
type login struct {
	user, host, sslMode string
	port                uint16
}

// An address is a parsed connection URL.
type address struct {
	login
	password, database string
	url                string // without the password
}

// parseAddress accepts only URLs of one TCP server. pgx's parser would also let an admin name local files and sockets.
// The error does not quote the text, which may hold a password.
func parseAddress(text string) (a address, err error) {
	invalid := app.Invalid("url", "enter a URL such as %s; percent-encode special characters", "postgres://user@host:5432/database")
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" || u.Fragment != "" {
		return a, invalid
	}
	params, paramErr := url.ParseQuery(u.RawQuery)
	port, portErr := strconv.ParseUint(cmp.Or(u.Port(), "5432"), 10, 16)
	a.login = login{u.User.Username(), u.Hostname(), params.Get("sslmode"), uint16(port)}
	a.password, _ = u.User.Password()
	a.database = strings.TrimPrefix(u.Path, "/")
	if params.Del("sslmode"); len(params) > 0 {
		return a, app.Invalid("url", "the URL may have no parameter other than sslmode")
	}
	if cmp.Or(paramErr, portErr) != nil || a.user == "" || a.host == "" || strings.ContainsAny(a.host, `/\,`) ||
		strings.Contains(a.user+a.database, "\x00") || strings.Contains(a.database, "@") {
		return a, invalid
	}
	u.User = url.User(a.user)
	a.url = u.String()
	return a, nil
}

// configureTLS sets the TLS settings of cfg. Without an sslmode, the certificate is verified, unless the host is localhost
// or a private IP address. It is always verified if there is a CA certificate.
func (a address) configureTLS(cfg *pgx.ConnConfig, caCertificate string) error {
	cfg.TLSConfig, cfg.Fallbacks = &tls.Config{ServerName: a.host}, nil
	mode := cmp.Or(a.sslMode, "verify-full")
	if ip, _ := netip.ParseAddr(a.host); a.sslMode == "" && (ip.IsLoopback() || ip.IsPrivate() || a.host == "localhost") {
		mode = "prefer"
	}
	if caCertificate != "" && mode != "disable" {
		mode, cfg.TLSConfig.RootCAs = "verify-full", x509.NewCertPool()
		if !cfg.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(caCertificate)) || strings.Contains(caCertificate, "PRIVATE KEY") {
			return app.Invalid("ca_certificate", "enter only certificates, in PEM format")
		}
	}
	switch mode {
	case "verify-full":
	case "require":
		cfg.TLSConfig.InsecureSkipVerify = true
	case "prefer":
		cfg.TLSConfig.InsecureSkipVerify, cfg.Fallbacks = true, []*pgconn.FallbackConfig{{Host: a.host, Port: a.port}}
	case "disable":
		cfg.TLSConfig = nil
	default:
		return app.Invalid("url", "sslmode must be verify-full, require, prefer or disable")
	}
	return nil
}

// neutralSettings override those that pgx would take from the environment and the home directory.
const neutralSettings = `host=localhost port=5432 user=none password=none connect_timeout=0 sslmode=disable sslrootcert=''
	sslcert='' sslkey='' sslcertmode=allow sslnegotiation=postgres target_session_attrs=any channel_binding=prefer
	require_auth='' min_protocol_version=3.0 max_protocol_version=3.0`

// open connects, and reserves the schema for the cluster with that lineage.
func open(ctx context.Context, m api.Mirror, password string, networks []netip.Prefix, l crm.Lineage) (*database, error) {
	a, addrErr := parseAddress(m.URL)
	cfg, err := pgx.ParseConfig(neutralSettings)
	if err = cmp.Or(addrErr, err); err != nil {
		return nil, err
	}
	if err := a.configureTLS(cfg, m.CACertificate); err != nil {
		return nil, err
	}
	db := &database{schema: m.Schema}
	cfg.Host, cfg.Port, cfg.User, cfg.Password, cfg.Database = a.host, a.port, a.user, password, a.database
	cfg.RuntimeParams = map[string]string{"application_name": "tradepost", "client_encoding": "UTF8"}
	cfg.DialFunc, cfg.ConnectTimeout = egress.Dialer(networks).DialContext, connectTimeout
	cfg.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe          // a plan for an empty table must not be kept
	cfg.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {} // pgx would store them
	cfg.MaxProtocolMessageBodyLen = maxResponseBytes
	cfg.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		db.input = &io.LimitedReader{R: r, N: maxResponseBytes}
		return pgproto3.NewFrontend(db.input, w)
	}
	if db.conn, err = pgx.ConnectConfig(ctx, cfg); err != nil {
		return nil, err
	}
	if err := db.transact(ctx, func() error { return db.reserve(ctx, l) }); err != nil {
		db.close()
		return nil, err
	}
	return db, nil
}

// explain returns an error for an admin. It omits the details of a PostgreSQL error, which may quote a row.
func explain(err error) error {
	short := func(text string) string {
		return crm.Truncate(strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " "), 400)
	}
	pg, fromServer := errors.AsType[*pgconn.PgError](err)
	own, isOwn := errors.AsType[*crm.Error](err)
	switch {
	case fromServer && strings.HasPrefix(pg.Code, "28"):
		return app.Invalid("password", "PostgreSQL refused the sign-in; check the username and the password (%s)", short(pg.Message))
	case fromServer && pg.Code == "42501":
		return app.Invalid("schema", "the PostgreSQL user lacks a privilege; make it the owner of the schema (%s)", short(pg.Message))
	case fromServer && pg.Code == "55P03":
		return app.Invalid("schema", "another session has locked a table of the mirror; end its transaction")
	case fromServer:
		return app.Invalid("url", "PostgreSQL reported an error; see its log (%s)", short(pg.Message))
	case isOwn:
		return app.Invalid(own.Item, "%s", own.Message)
	}
	return app.Invalid("url", "the connection to PostgreSQL failed; check the server, its port and sslmode (%s)", short(err.Error()))
}
