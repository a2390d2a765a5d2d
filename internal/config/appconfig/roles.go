package appconfig

// Roles configures IAM roles.
type Roles struct {
	// Required rejects a resource that names a role which does not exist.
	Required bool
	// IssuerKeys maps the URL of an OpenID Connect issuer, without a final slash, to a file with its
	// JSON Web Key Set. The keys of other issuers are fetched from them.
	IssuerKeys map[string]string
}
