// Package override lets a test's service take the place of a node's own AWS APIs, so that real SDKs can
// call it. An export_test.go in package service could do the same, but would make its tests compile every
// service a second time.
package override

// SigningNames identify AWS APIs. The type is internal, so that no other module can implement Service.
type SigningNames []string

// Service is a service.Service that replaces APIs of the services that were registered before it.
type Service interface {
	Overrides() SigningNames
}
