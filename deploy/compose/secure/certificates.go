package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"slices"
	"time"
)

// validity is the certificate lifetime. `secrets --renew` issues new certificates.
const validity = 365 * 24 * time.Hour

// certificates creates a CA and issues certificates for the servers and the Kafka administrator.
// The CA's private key is never stored.
func certificates(files map[string][]byte) error {
	ca, err := newAuthority()
	if err != nil {
		return err
	}
	for _, dir := range []string{
		dirKafka, dirGrants, dirPostgres, dirRegistry, dirConnect, dirSetup, dirOwner, dirProducer, dirPipeline, dirConsole, dirMonitor,
		dirRelay,
	} {
		files[dir+"/ca.pem"] = ca.pem
	}
	files[dirConnect+"/.postgresql/root.crt"] = ca.pem // where the JDBC driver looks by default
	kafkaCert, kafkaKey, err := ca.sign("kafka", "kafka", "localhost", "127.0.0.1")
	if err != nil {
		return err
	}
	files[dirKafka+"/kafka.pem"] = slices.Concat(kafkaKey, kafkaCert)
	files[dirPostgres+"/server.crt"], files[dirPostgres+"/server.key"], err = ca.sign("postgres",
		"postgres", "localhost", "127.0.0.1")
	if err != nil {
		return err
	}
	files[dirGrants+"/admin.crt"], files[dirGrants+"/admin.key"], err = ca.sign("admin")
	return err
}

// authority is a certificate authority.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

func newAuthority() (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := template("ebb")
	template.IsCA = true
	template.BasicConstraintsValid = true
	template.KeyUsage = x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("create CA certificate: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	return &authority{cert, key, block("CERTIFICATE", der)}, err
}

// sign generates a key and certificate for a server with the given names, or for a client if there
// are none.
func (a *authority) sign(subject string, names ...string) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := template(subject)
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
			continue
		}
		template.DNSNames = append(template.DNSNames, name)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &private.PublicKey, a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("create certificate for %s: %w", subject, err)
	}
	text, err := x509.MarshalPKCS8PrivateKey(private)
	return block("CERTIFICATE", der), block("PRIVATE KEY", text), err
}

func template(subject string) *x509.Certificate {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil { // unreachable; crypto/rand crashes on failure
		panic("secure: " + err.Error())
	}
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: subject},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(validity), // allow for clock skew
	}
}

func block(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
