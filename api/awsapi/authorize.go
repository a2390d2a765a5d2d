package awsapi

// Authorize returns an error unless the caller may do an action with a resource, an ARN. Handlers
// call it for rights that depend on stored state: Operation.Also runs before that state is read.
func (r *Request) Authorize(action, resource string) error {
	return refusal(r.guard.Authorize(&r.Caller, action, resource))
}
