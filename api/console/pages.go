package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const indexFile = "index.html"

// pagePolicy is two content security policies, and a resource must pass both. The first limits the page
// to its origin. That origin also serves users' S3 objects, so the second limits it to Path; it names no
// host, which a proxy may change. The nonce is for the style element that the SQL editor creates.
// The video player fetches HLS sessions from /_video/, and plays them through a blob: URL.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-%[1]s'; img-src 'self' data: blob:; font-src 'self'; " +
	"connect-src 'self'; media-src blob:; worker-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none', " +
	"script-src *:*" + Path + "; style-src *:*" + Path + " 'nonce-%[1]s'; connect-src *:*" + Path + " *:*/_video/"

// contentTypes replaces package mime, whose results depend on the machine.
var contentTypes = map[string]string{
	".css":   "text/css; charset=utf-8",
	".html":  "text/html; charset=utf-8",
	".js":    "text/javascript; charset=utf-8",
	".json":  "application/json",
	".png":   "image/png",
	".svg":   "image/svg+xml",
	".txt":   "text/plain; charset=utf-8",
	".woff2": "font/woff2",
}

// hashedName matches the names in which the bundler has put a hash of the content.
var hashedName = regexp.MustCompile(`-[A-Z0-9]{8}\.\w+$`)

// servePage serves the asset of that name. Any other name outside static/ is a route of the page.
func (h *handler) servePage(w http.ResponseWriter, r *http.Request, name string) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		rejectMethod(w, "GET, HEAD")
		return
	}
	file, err := h.Assets.Open(name + ".gz")
	if err != nil && !strings.HasPrefix(name, "static/") {
		name = indexFile
		file, err = h.Assets.Open(name + ".gz")
	}
	if err != nil {
		http.Error(w, "The console has no such file. The node may have been upgraded: reload the page.", http.StatusNotFound)
		return
	}
	defer file.Close()
	var body io.Reader = file
	switch {
	case name == indexFile:
		body, err = renderIndex(w.Header(), file)
	case acceptsGzip(r):
		w.Header().Set("Content-Encoding", "gzip")
	default:
		body, err = gzip.NewReader(file)
	}
	if err != nil {
		http.Error(w, "cannot read "+name+": "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", cmp.Or(contentTypes[path.Ext(name)], "application/octet-stream"))
	w.Header().Set("Vary", "Accept-Encoding")
	if hashedName.MatchString(name) {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTimeout)) // fails only without a connection
	_, _ = io.Copy(w, body)                                                             // fails only if the client is gone
}

// renderIndex returns the page with a new nonce, and sets the policy that goes with it.
func renderIndex(header http.Header, file fs.File) (io.Reader, error) {
	plain, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	page, err := io.ReadAll(plain)
	if err != nil {
		return nil, err
	}
	nonce := rand.Text()
	header.Set("Content-Security-Policy", fmt.Sprintf(pagePolicy, nonce))
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	return bytes.NewReader(bytes.Replace(page, []byte("<head>"), []byte(`<head><meta name="csp-nonce" content="`+nonce+`">`), 1)), nil
}

func acceptsGzip(r *http.Request) bool {
	for entry := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if coding, weight, weighted := strings.Cut(strings.ReplaceAll(entry, " ", ""), ";q="); coding == "gzip" {
			q, _ := strconv.ParseFloat(weight, 64)
			return !weighted || q > 0
		}
	}
	return false
}
