package check

import (
	"fmt"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// assumption is something that a mirror relies on, and that a sample of a shard can contradict.
// docs/reference/mirror-assumptions.md has the evidence for each.
type assumption struct {
	name     string
	holds    string
	occasion string // what the test needs
	broken   runnelv1.CheckMirrorResponse_Result
	remedy   string
}

const cannotMirror = "A mirror cannot copy this source correctly. Please report it, with this output."

var (
	readable = assumption{
		"records", "the mirror's reader accepts the first records", "a shard that can be read", failed, "",
	}
	risingNumbers = assumption{
		"numbers", "sequence numbers are decimal, rise, and lie in their shard's range", "a record", failed, cannotMirror,
	}
	arrivalTimes = assumption{
		"arrival-times", "each record has an arrival time, which is not in the future", "a record", failed, cannotMirror,
	}
	repeatableReads = assumption{
		"resume", "a read from a record's number returns the same records again", "a record that is not about to expire", failed, cannotMirror,
	}
	honestEnd = assumption{
		"caught-up", "no old record follows a response that is not behind", "a record that arrives during the check", warning,
		"Promote with a --quiet-for that is longer than this. Time windows over the copy may get such records late.",
	}
	closedShardsEnd = assumption{
		"shard-end", "a closed shard ends, and an open one does not", "a closed shard", failed, cannotMirror,
	}
	sameIdentity = assumption{
		"identity", "the stream's ARN and creation time stay the same", "a second description", failed, "Repeat the check if the stream has just been recreated.",
	}
	sameClock = assumption{
		"clock", "the clocks of both sides agree", "a response with a date", warning,
		"Synchronize the clocks. A record that is over 2 seconds ahead of the local clock waits.",
	}

	assumptions = []*assumption{&readable, &risingNumbers, &arrivalTimes, &repeatableReads, &honestEnd, &closedShardsEnd, &sameIdentity, &sameClock}
)

// evidence has the first of the worst contradictions of each assumption that has been tested, or the zero value.
type evidence map[*assumption]contradiction

type contradiction struct {
	result         runnelv1.CheckMirrorResponse_Result
	detail, remedy string
}

func (e evidence) note(a *assumption, holds bool, format string, args ...any) {
	if holds {
		e.add(a, contradiction{})
	} else {
		e.add(a, contradiction{a.broken, fmt.Sprintf(format, args...), a.remedy})
	}
}

func (e evidence) add(a *assumption, c contradiction) {
	if old, ok := e[a]; !ok || c.result > old.result {
		e[a] = c
	}
}

func (s *streamCheck) note(a *assumption, holds bool, format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.evidence.note(a, holds, format, args...)
}

func (s *streamCheck) reportEvidence() {
	for _, a := range assumptions {
		switch c, tested := s.evidence[a]; {
		case !tested:
			s.about(a.name, s.name).untested("whether %s: the test needs %s", a.holds, a.occasion)
		case c.detail == "":
			s.about(a.name, s.name).passed("%s", a.holds)
		default:
			s.about(a.name, s.name).found(c.result, c.remedy, "%s", c.detail)
		}
	}
}

// reportUntestable lists what would take a write, or more time than a check has.
func (c *checker) reportUntestable() {
	if c.Source.Runnel != nil {
		c.about("rights", "").untested("runnel:SetStreamWrites and runnel:SetStandby, which a planned promotion needs, would stop the source")
		return
	}
	if c.Mirror.Spec.FanOut {
		c.about("fan-out", "").untested("kinesis:RegisterStreamConsumer, kinesis:SubscribeToShard and kinesis:DeregisterStreamConsumer need a registered consumer, " +
			"and so does resuming a subscription")
	}
	c.about("expiry", "").untested("whether records stay for the retention period, and closed shards as long as their records")
	c.about("recreation", "").untested("whether a recreated stream has another creation time")
	c.about("iterators", "").untested("whether an iterator works again after a failed call, and whether empty pages report the age of the iterator's position")
}
