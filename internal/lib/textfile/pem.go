package textfile

import (
	"cmp"
	"crypto/tls"
)

// maxPEM leaves room for large bundles of certificate authorities.
const maxPEM = 16 << 20

// ReadPEM returns the text of a file of certificates or keys. Package encoding/pem silently skips
// a block that follows a byte-order mark.
func ReadPEM(name string) ([]byte, error) { return ReadFile(name, maxPEM) }

// LoadKeyPair is tls.LoadX509KeyPair with ReadPEM.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := ReadPEM(certFile)
	key, keyErr := ReadPEM(keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
