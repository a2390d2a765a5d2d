// Package servicegroup recognizes the consumer groups through which delivery streams and triggers read.
package servicegroup

import "regexp"

var names = regexp.MustCompile(`^(lambda\.[0-9a-f]{8}-[0-9a-f-]{27}|delivery\..+\.\d+)$`)

// Is reports whether a name is that of a trigger's group, or a result of stream.DeliveryGroup.
func Is(group string) bool { return names.MatchString(group) }
