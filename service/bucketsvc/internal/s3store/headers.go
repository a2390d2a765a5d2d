package s3store

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	metadataPrefix   = "x-amz-meta-"
	classHeader      = "x-amz-storage-class"
	encryptionHeader = "x-amz-server-side-encryption"
	kmsKeyHeader     = encryptionHeader + "-aws-kms-key-id"
	// notesHeader holds, URL-encoded, what the store does not keep: a checksum, an upload ID, and encryption
	// headers that the operator has accepted without effect.
	notesHeader  = metadataPrefix + "runnel"
	checksumNote = "checksum"
	uploadNote   = "upload"
	// maxMetadata is S3's limit for the names and values of user metadata, which includes the notes.
	maxMetadata = 2 << 10
)

var contentHeaders = []string{"cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"}

func isPassedOn(name string) bool {
	return slices.Contains(contentHeaders, name) || name == classHeader || strings.HasPrefix(name, metadataPrefix) || strings.HasPrefix(name, encryptionHeader)
}

// writeHeaders returns the headers that give a new object the attributes, checksum and upload ID of info.
func (b *Bucket) writeHeaders(ctx context.Context, info store.Info) (map[string]string, error) {
	if _, taken := info.Headers[notesHeader]; taken {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "%s is reserved; give the metadata another name", notesHeader)
	}
	encrypts, err := b.store.Encrypts(ctx, info.Headers[encryptionHeader], info.Headers[kmsKeyHeader])
	if err != nil {
		return nil, err
	}
	headers, notes, metadata := map[string]string{}, url.Values{}, len(notesHeader)
	for name, value := range info.Headers {
		if strings.HasPrefix(name, encryptionHeader) && !encrypts {
			notes.Set(name, value)
		} else if isPassedOn(name) {
			headers[name] = value
		}
		if strings.HasPrefix(name, metadataPrefix) {
			metadata += len(name) + len(value)
		}
	}
	if info.Checksum != "" {
		notes.Set(checksumNote, info.Algorithm+":"+info.Checksum)
	}
	if info.UploadID != "" {
		notes.Set(uploadNote, info.UploadID)
	}
	if text := notes.Encode(); text != "" && metadata+len(text) <= maxMetadata {
		headers[notesHeader] = text
	}
	tags := url.Values{}
	for key, value := range info.Tags {
		tags.Set(key, value)
	}
	if len(tags) > 0 {
		headers["x-amz-tagging"] = strings.ReplaceAll(tags.Encode(), "+", "%20")
	}
	return headers, nil
}

// readHeaders is the reverse of writeHeaders, without the tags.
func readHeaders(h http.Header, info *store.Info) {
	info.Headers = map[string]string{}
	for name, values := range h {
		if name = strings.ToLower(name); isPassedOn(name) && name != notesHeader {
			info.Headers[name] = strings.Join(values, ",")
		}
	}
	notes, _ := url.ParseQuery(h.Get(notesHeader)) // another program may have written anything
	info.Algorithm, info.Checksum, _ = strings.Cut(notes.Get(checksumNote), ":")
	info.UploadID = notes.Get(uploadNote)
	for name := range notes {
		if strings.HasPrefix(name, encryptionHeader) && h.Get(encryptionHeader) == "" {
			info.Headers[name] = notes.Get(name)
		}
	}
}

// withHeaders sends headers as they are. The SDK's own members would reformat or reject some values.
func withHeaders(headers map[string]string) func(*s3.Options) {
	return func(o *s3.Options) {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(name, headers[name]))
		}
	}
}
