package appconfig

import (
	"net/url"
)

// Messaging has the endpoints of SQS and SNS. Either may be nil.
type Messaging struct{ SQS, SNS *url.URL }
