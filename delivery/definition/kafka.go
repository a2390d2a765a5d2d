package definition

import (
	"net"
	"slices"
)

// Kafka is a topic of Apache Kafka, or of what speaks its protocol.
type Kafka struct {
	Common
	Servers     []string `json:"servers"` // host:port, some of the cluster's
	Topic       string   `json:"topic"`
	Compression string   `json:"compression,omitempty"` // of KafkaCompressions
	TLS         bool     `json:"tls,omitempty"`
	Mechanism   string   `json:"mechanism,omitempty"` // of KafkaMechanisms; "" = nobody asks who it is
	User        string   `json:"user,omitempty"`
	Password    Secret   `json:"password,omitempty"`
}

// What Kafka knows.
var (
	KafkaCompressions = []string{"NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD"}
	KafkaMechanisms   = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}
)

func (k *Kafka) check(string) error {
	const maxMiB, maxSec = 16, 900
	if len(k.Servers) == 0 {
		return invalid("BootstrapServers must name a server.")
	}
	for _, s := range k.Servers {
		if err := checkAddress(s); err != nil {
			return err
		}
	}
	switch {
	case k.Topic == "":
		return invalid("TopicName must be provided.")
	case k.Compression != "" && !slices.Contains(KafkaCompressions, k.Compression):
		return invalid("unknown Kafka compression %.50q", k.Compression)
	case k.Mechanism != "" && !slices.Contains(KafkaMechanisms, k.Mechanism):
		return invalid("unknown SASL mechanism %.50q", k.Mechanism)
	case k.Mechanism != "" && !k.TLS && k.Mechanism == "PLAIN":
		return invalid("SASL PLAIN sends the password unencrypted, so it requires TLS.")
	}
	return k.checkCommon(maxMiB, maxSec)
}

// checkAddress refuses what is no host:port.
func checkAddress(text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil || host == "" || port == "" {
		return invalid("%.200q is not a valid address; use host:port", text)
	}
	return nil
}
