package crawler

// The table properties with which a crawler tells queries what it has guessed.
const (
	// UpdatedBy is Glue's property with the name of the crawler that created a table.
	UpdatedBy = "UPDATED_BY_CRAWLER"
	// HeaderProperty is the header of a table's delimited files, as a JSON array of names in lower case.
	HeaderProperty = "runnel.crawler.header"
	// AddedProperty is a JSON array of the columns that a crawler added to a table that a user declared.
	AddedProperty = "runnel.crawler.columns"
)
