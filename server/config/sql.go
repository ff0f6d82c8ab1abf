package config

import "time"

// SQL configures the read-only PostgreSQL-protocol endpoint.
type SQL struct {
	Listen         string        `yaml:"listen"`          // host:port of the read-only SQL endpoint; empty disables it
	Cert           string        `yaml:"cert"`            // PEM certificate file of the SQL endpoint; empty: use `web_cert`
	Key            string        `yaml:"key"`             // PEM private key file for the certificate
	Timeout        time.Duration `yaml:"timeout"`         // maximum duration of a query
	MaxConnections int           `yaml:"max_connections"` // maximum number of SQL connections
	MemoryMB       int           `yaml:"memory_mb"`       // memory limit in MB for all queries and unsent results together
}

const minSQLMemoryMB = 16

func (s *Settings) validateSQL() error {
	switch q := s.SQL; {
	case q.Listen == "":
	case (q.Cert == "") != (q.Key == ""):
		return Invalid("sql.cert", "sql.cert and sql.key must be set together")
	case q.Cert == "" && s.WebCert == "":
		return Invalid("sql.cert", "the SQL endpoint requires TLS; set sql.cert and sql.key, or web_cert and web_key")
	case q.Timeout < time.Second:
		return Invalid("sql.timeout", "must be at least 1s, got %v", q.Timeout)
	case q.MaxConnections < 1 || q.MaxConnections > 1000:
		return Invalid("sql.max_connections", "must be between 1 and 1000, got %d", q.MaxConnections)
	case q.MemoryMB < minSQLMemoryMB:
		return Invalid("sql.memory_mb", "must be at least %d, got %d", minSQLMemoryMB, q.MemoryMB)
	}
	return nil
}
