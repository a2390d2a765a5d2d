package definition

import (
	"regexp"
	"slices"
	"strings"
)

// Search is an index of OpenSearch or Elasticsearch.
type Search struct {
	Common
	// Service is the one that the API names: Elasticsearch, Amazonopensearchservice or
	// AmazonOpenSearchServerless.
	Service  string `json:"service"`
	URL      string `json:"url"`
	Index    string `json:"index"`
	Type     string `json:"type,omitempty"`     // of documents, for Elasticsearch before 7
	Rotation string `json:"rotation,omitempty"` // "" is none
	NoIDs    bool   `json:"noIDs,omitempty"`    // the server makes ids of documents
	IDsGiven bool   `json:"idsGiven,omitempty"` // NoIDs was set by a request, not by default
	User     string `json:"user,omitempty"`
	Password Secret `json:"password,omitempty"`
}

// Services of Search.
const (
	Elasticsearch        = "Elasticsearch"
	OpenSearch           = "Amazonopensearchservice"
	OpenSearchServerless = "AmazonOpenSearchServerless"
)

// Rotations of an index: how long a new one is written to.
const (
	HourlyRotation  = "OneHour"
	DailyRotation   = "OneDay"
	WeeklyRotation  = "OneWeek"
	MonthlyRotation = "OneMonth"
)

// indexPattern is what all versions of the servers take.
var indexPattern = regexp.MustCompile(`^[^-_+.A-Z\\/*?"<>|,#:\s\pC][^A-Z\\/*?"<>|,#:\s\pC]*$`)

func (s *Search) check(string) error {
	if err := checkBase(s.URL); err != nil {
		return err
	}
	const maxMiB, maxSec, maxIndex = 100, 900, 80
	switch {
	case len(s.Index) > maxIndex || !indexPattern.MatchString(s.Index):
		return invalid("%.100q is not a valid index name: use up to %d lower-case letters, digits and, except at the start, any of -_+.", s.Index, maxIndex)
	case !slices.Contains([]string{"", HourlyRotation, DailyRotation, WeeklyRotation, MonthlyRotation}, s.Rotation):
		return invalid("IndexRotationPeriod cannot be %.100q", s.Rotation)
	case !slices.Contains([]string{Elasticsearch, OpenSearch, OpenSearchServerless}, s.Service):
		return invalid("unknown search service %.100q", s.Service)
	case strings.Contains(s.User, ":"):
		return invalid("Username must not contain a colon.")
	case s.User == "" && s.Password != "":
		return invalid("Password requires a Username.")
	}
	return s.checkCommon(maxMiB, maxSec)
}
