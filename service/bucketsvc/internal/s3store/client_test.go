package s3store

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type clientFunc func(*http.Request) (*http.Response, error)

func (f clientFunc) Do(r *http.Request) (*http.Response, error) { return f(r) }

// paced yields one byte after each pause, and then ends.
type paced struct {
	ctx    context.Context
	pauses []time.Duration
}

func (p *paced) Read(b []byte) (int, error) {
	if len(p.pauses) == 0 {
		return 0, io.EOF
	}
	select {
	case <-p.ctx.Done():
		return 0, p.ctx.Err()
	case <-time.After(p.pauses[0]):
	}
	p.pauses = p.pauses[1:]
	return copy(b, "x"), nil
}

func TestOnlyTheStoresSilenceEndsARequest(t *testing.T) {
	const short, long = maxSilence - time.Second, maxSilence + time.Second
	for name, c := range map[string]struct {
		sender, reader, response time.Duration
		body                     []time.Duration
		want                     error
	}{
		"slow client and slow store": {sender: time.Hour, reader: time.Hour, response: short, body: []time.Duration{short, short}},
		"no response":                {response: long, want: errSilent},
		"stalled body":               {body: []time.Duration{0, long}, want: errSilent},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := watchedClient{clientFunc(func(r *http.Request) (*http.Response, error) {
				_, err := io.Copy(io.Discard, io.MultiReader(r.Body, &paced{r.Context(), []time.Duration{c.response}}))
				return &http.Response{Body: io.NopCloser(&paced{r.Context(), c.body})}, err
			})}
			r, err := http.NewRequest(http.MethodPut, "http://store/key", &paced{t.Context(), []time.Duration{c.sender}})
			if err != nil {
				t.Fatal(err)
			}
			response, err := client.Do(r)
			if err == nil {
				defer response.Body.Close()
				time.Sleep(c.reader)
				_, err = io.Copy(new(strings.Builder), response.Body)
			}
			if err != c.want {
				t.Errorf("%s: error %v, want %v", name, err, c.want)
			}
		})
	}
}
