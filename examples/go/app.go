// Reads an application's file from `quorate init`, and connects to NATS with it.
package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

type application struct {
	Servers                             []string
	User, Password, Creds, InboxPrefix  string
	TLS                                 *struct{ CA, Cert, Key string }
	ClusterName, Username, UserPassword string
}

// readApp reads the file that QUORATE_APP_FILE names. Without one, the cluster must be open to all.
func readApp() application {
	a := application{ClusterName: "quorate", InboxPrefix: "_INBOX"}
	path := os.Getenv("QUORATE_APP_FILE")
	if path == "" {
		a.Servers = []string{os.Getenv("QUORATE_SERVERS")}
		return a
	}
	content, err := os.ReadFile(path)
	if err != nil {
		log.Fatal(err)
	}
	if err := json.Unmarshal(bytes.TrimPrefix(content, []byte("\uFEFF")), &a); err != nil {
		log.Fatalf("%s: %v", path, err)
	}
	if len(a.Servers) == 0 {
		log.Fatalf(`%s must have "servers"`, path)
	}
	return a
}

// prefix is the beginning of the keys that the application may use.
func (a application) prefix() string {
	if a.Username == "" {
		return ""
	}
	name, _, _ := strings.Cut(a.Username, ".")
	return "/" + name + "/"
}

func (a application) connect() (*nats.Conn, error) {
	options := []nats.Option{
		nats.UserInfo(a.User, a.Password),
		nats.CustomInboxPrefix(a.InboxPrefix),
		nats.MaxReconnects(-1),
		nats.PingInterval(time.Second),
		nats.ReconnectBufSize(-1),
	}
	if a.Creds != "" {
		options = append(options, nats.UserCredentials(a.Creds))
	}
	if a.TLS != nil {
		config, err := a.tlsConfig()
		if err != nil {
			return nil, err
		}
		options = append(options, nats.Secure(config))
	}
	return nats.Connect(strings.Join(a.Servers, ","), options...)
}

func (a application) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{}
	if a.TLS.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(a.TLS.CA)) {
			return nil, errors.New("tls.ca has no certificate in PEM")
		}
	}
	if a.TLS.Cert == "" {
		return config, nil
	}
	certificate, err := tls.X509KeyPair([]byte(a.TLS.Cert), []byte(a.TLS.Key))
	config.Certificates = []tls.Certificate{certificate}
	return config, err
}
