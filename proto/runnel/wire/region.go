package wire

// ListRegion is the header that makes ListStreams, ListDeliveries and ListSchemas list one region
// of the caller's account.
const ListRegion = "runnel-region"
