package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
)

// KeyDER returns the CA's private key (PKCS #8), which a master sends to a joining master. Anyone with
// this key can admit nodes, so it must never reach a replica, a log or a metric.
func (ca *CA) KeyDER() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(ca.key) }

// RestoreCA rebuilds a CA from its certificate and the output of KeyDER.
func RestoreCA(certDER, keyDER []byte) (*CA, error) {
	cert, err := x509.ParseCertificate(certDER)
	if err != nil {
		return nil, wrapError(CodeCAInvalid, err, "the received CA certificate is corrupt: join again")
	}
	if err := checkCA(cert); err != nil {
		return nil, err
	}
	parsed, err := x509.ParsePKCS8PrivateKey(keyDER)
	if err != nil {
		return nil, wrapError(CodeCAInvalid, err, "the received CA key is corrupt: join again")
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok || !key.PublicKey.Equal(cert.PublicKey) {
		return nil, newError(CodeCAInvalid, "the received CA key does not match the CA certificate: join again")
	}
	return &CA{Cluster: caCluster(cert), Cert: cert, key: key, rand: rand.Reader}, nil
}

// DecryptionKey returns the key that opens messages which were encrypted for the public key of the CA's certificate.
func (ca *CA) DecryptionKey() (hpke.PrivateKey, error) {
	key, err := ca.key.ECDH()
	if err != nil {
		return nil, err
	}
	return hpke.NewDHKEMPrivateKey(key)
}

// RevocationKey returns the 32-byte key with which the masters sign revocations. It is derived from the CA's key, so
// every master has it, also after a restore.
func (ca *CA) RevocationKey() ([]byte, error) {
	secret, err := ca.key.Bytes()
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, secret, nil, "tradepost revocations v1", sha256.Size)
}

// WebCAKey returns the key of the cluster's web CA. Like [CA.RevocationKey], it is derived from the CA's key.
func (ca *CA) WebCAKey() (*ecdsa.PrivateKey, error) {
	secret, err := ca.key.Bytes()
	for err == nil { // one value in 2^32 is not a valid key
		secret, err = hkdf.Key(sha256.New, secret, nil, "tradepost web CA v1", sha256.Size)
		if key, invalid := ecdsa.ParseRawPrivateKey(elliptic.P256(), secret); invalid == nil {
			return key, nil
		}
	}
	return nil, err
}
