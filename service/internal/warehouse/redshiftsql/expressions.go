package redshiftsql

import (
	"fmt"
	"slices"
	"strings"
)

// dateParts has the spellings of each date part. The first is the one that the installed functions take.
var dateParts = []string{
	"millennium millennia mil mils", "century centuries c cent cents", "decade decades dec decs",
	"year years y yr yrs", "quarter quarters qtr qtrs", "month months mon mons", "week weeks w", "day days d",
	"hour hours h hr hrs", "minute minutes m min mins", "second seconds s sec secs",
	"millisecond milliseconds ms msec msecs msecond mseconds millisec millisecs millisecon",
	"microsecond microseconds us usec usecs usecond useconds microsec microsecs",
}

// expressions translates the functions, types and system tables anywhere in the statement.
func (t *translation) expressions() (err error) {
	for i := 0; i < len(t.tokens) && err == nil; i++ {
		switch name := t.name(i); name {
		case "datediff", "date_diff", "dateadd", "date_add":
			if t.isCall(i) {
				err = t.dateFunction(i)
			}
		case "getdate", "pg_last_copy_id", "pg_last_copy_count":
			if t.isCall(i) && t.is(i+2, ")") {
				err = t.qualify(i, name)
			}
		case "median":
			if t.isCall(i) && !t.is(i-1, "on") {
				err = t.qualify(i, name)
			}
		case "stl_load_errors", "stl_load_commits", "stl_loaderror_detail", "stl_connection_log":
			if t.match(i-2, "pg_catalog", ".") || t.is(i-1, "from", "join", "table", ",", "(") && !t.is(i+1, ".") {
				err = t.qualify(i, name)
			}
		case "sysdate":
			if t.is(i, name) && !t.is(i-1, ".", "as") {
				t.replaced[i] = "LOCALTIMESTAMP"
			}
		case "varchar", "nvarchar", "varying":
			if t.match(i+1, "(", "max", ")") {
				t.replaced[i+2] = "65535"
			}
		}
	}
	return err
}

// isCall reports whether a name calls a built-in function. A table or function that is being defined has brackets too.
func (t *translation) isCall(i int) bool {
	switch {
	case !t.is(i+1, "("), t.match(t.next(i+1), "as", "("):
		return false
	case t.is(i-1, "."):
		return t.is(i-2, "pg_catalog")
	}
	return !t.is(i-1, "table", "into", "view", "exists", "references", "function", "procedure", "aggregate", "as")
}

// qualify replaces a name with one in the schema of the installed objects.
func (t *translation) qualify(i int, name string) error {
	schema, err := t.db.Schema()
	if t.is(i-1, ".") {
		t.replaced[i-2], t.replaced[i] = " "+schema, name+" "
	} else {
		t.replaced[i] = " " + schema + "." + name + " "
	}
	return err
}

// dateFunction translates DATEDIFF(part, a, b) and DATEADD(part, n, a). The function moment gives each time the type
// that Redshift would convert it to.
func (t *translation) dateFunction(i int) error {
	name, args, part := t.name(i), t.list(t.inside(i+1)), ""
	if len(args) == 3 && args[0].to == i+3 {
		for _, spellings := range dateParts {
			if all := strings.Fields(spellings); slices.Contains(all, strings.Trim(t.word(i+2), `'"`)) {
				part = all[0]
			}
		}
	}
	switch {
	case part == "" && strings.Contains(name, "_"): // PostgreSQL has a date_add of its own
		return nil
	case part == "":
		return fmt.Errorf("%s takes three arguments, and the first must be a date part such as year, month, week, day, hour, minute or second", strings.ToUpper(name))
	}
	schema, err := t.db.Schema()
	if err != nil {
		return err
	}
	moment := ", " + schema + ".moment("
	t.replaced[i+2], t.replaced[args[2].to] = "'"+part+"'", "))"
	if strings.HasSuffix(name, "add") {
		t.replaced[args[0].to], t.replaced[args[1].to] = ", (", ")::bigint"+moment
		return t.qualify(i, "date_add")
	}
	t.replaced[args[0].to], t.replaced[args[1].to] = moment, ")"+moment
	return t.qualify(i, "date_diff")
}
