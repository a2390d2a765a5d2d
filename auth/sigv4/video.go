package sigv4

import "net/http"

const serviceVideo = "kinesisvideo"

// mayOmit reports whether a header may be unsigned because AWS's video producers add it after signing. Neither
// can change a request: the token must belong to the key, and the hash is signed anyway.
func (s *Signature) mayOmit(header string) bool {
	return s.Service() == serviceVideo && (header == "X-Amz-Security-Token" || header == "X-Amz-Content-Sha256")
}

// namesVideoStream reports whether a header is the target of PutMedia, which must be signed.
func (s *Signature) namesVideoStream(header string) bool {
	return (header == "X-Amzn-Stream-Name" || header == "X-Amzn-Stream-Arn") && s.Service() == serviceVideo
}

func isPutMedia(r *http.Request, service string) bool {
	return service == serviceVideo && (r.URL.Path == "/putMedia" || r.URL.Path == "/putMedia/")
}

// asMedia returns b as the body of PutMedia, which is stored while it arrives and so cannot be verified.
// AWS's C producer signs it as if it were empty. The Java SDK declares signed chunks, but sends plain bytes.
func (b *Body) asMedia() (*Body, error) {
	switch b.declared {
	case "":
		b.declared = emptyDigest
	case unsigned, emptyDigest, signedChunks:
	default:
		return nil, &Error{"InvalidArgumentException", "The body of PutMedia cannot be signed. Set X-Amz-Content-Sha256 to " + unsigned + "."}
	}
	return b, nil
}
