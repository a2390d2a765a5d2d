// Package dynamodb sends seeded random expressions to Runnel and to Dynoxide, an independent
// implementation of DynamoDB, and compares the responses. Run install.sh, then go test -tags real.
// The flags -seed and -cases select other and more requests.
//
// The generator avoids four cases in which Dynoxide 3.2 differs from DynamoDB. The unit tests of
// service/tablesvc/internal/expr cover them. Dynoxide:
//
//   - accepts BETWEEN with reversed constant bounds in a filter;
//   - accepts operands of the wrong type in Expected;
//   - returns the whole attribute for UPDATED_OLD and UPDATED_NEW if a path has a list index;
//   - treats 2 and 2.0 as different members when it updates a number set.
package dynamodb
