// Package recordgen generates record payloads and partition keys from templates. It also has a
// built-in template of realistic JSON events.
//
// A template is text with actions in double braces:
//
//	{"id":"{{uuid}}","at":"{{time}}","status":{{choice "200":95 "500":5}}}
//
// docs/reference/load-workloads.md lists the actions. Parse finds every fault and bounds the size of the
// output, so generating a record cannot fail. Each record is generated anew and without
// allocation, which package text/template is too slow for: a load generator must outrun the
// server that it measures.
package recordgen
