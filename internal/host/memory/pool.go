package memory

// Streams come first. These parts of the pool, in sixteenths, keep other work from locking them out.
const (
	// lastingPart is the most that lasting shares borrow together. The rest is for requests.
	lastingPart = 14
	// servicesPart is the most that the lasting shares of services borrow together.
	servicesPart = 10
	// openStreamsPart of lastingPart is kept for each of openStreams.
	openStreamsPart = 1
	// requestsPart is how much puts and reads can borrow although the requests and batches of services hold it.
	requestsPart = 4
)

var openStreams = []Use{PutStreams, Subscriptions}

// ofStreams reports whether the share serves the producers and consumers of streams.
func (u Use) ofStreams() bool { return AWSRequests <= u && u <= Subscriptions }

// loans counts what is borrowed from the pool.
type loans struct {
	borrowed int64
	lasting  int64 // the part of borrowed that lasting shares hold
	services int64 // the part of lasting that services hold
	requests int64 // the part of borrowed that puts and reads hold
}

func (l *loans) lend(to *Share, bytes int64) {
	l.borrowed += bytes
	if to.kind == lasting {
		l.lasting += bytes
		if !to.use.ofStreams() {
			l.services += bytes
		}
	} else if to.use.ofStreams() {
		l.requests += bytes
	}
}

// available returns how much more a share may borrow. It is negative if the share should repay.
func (p *Plan) available(s *Share) int64 {
	pool := p.pool + p.growth()
	free := pool - p.borrowed
	switch {
	case s.kind == lasting:
		free = p.sixteenths(lastingPart) - p.lasting
		for _, use := range openStreams {
			if use != s.use {
				free -= max(0, p.sixteenths(openStreamsPart)-p.shares[use].borrowed())
			}
		}
		if !s.use.ofStreams() {
			free = min(free, p.sixteenths(servicesPart)-p.services)
		}
		if s.use == SQL {
			// These never drain by themselves, so an application would wait for them for ever. Their owners
			// drop old data once SQL has taken the memory.
			free += p.shares[FunctionLogs].borrowed() + p.shares[Metrics].borrowed()
		}
	case s.kind == buffering:
		free -= p.pool / 8
	case s.use.ofStreams():
		free = max(free, min(p.pool/16*requestsPart, pool-p.lasting)-p.requests)
	}
	return free
}

// sixteenths returns a part of the size to which the pool can grow.
func (p *Plan) sixteenths(n int64) int64 { return (p.pool + p.spare) / 16 * n }

// Max returns the most that the share may hold, however much of the pool is free.
func (s *Share) Max() int64 {
	switch {
	case s.kind != lasting:
		return s.max
	case s.use.ofStreams():
		return min(s.max, s.min+s.plan.sixteenths(lastingPart-openStreamsPart))
	}
	return min(s.max, s.min+s.plan.sixteenths(servicesPart))
}
