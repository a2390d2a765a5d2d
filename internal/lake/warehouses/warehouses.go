// Package warehouses describes the PostgreSQL servers that the operator names in place of Redshift clusters.
package warehouses

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Server is a PostgreSQL server. Stacks use only its address, and their delivery streams bring their own credentials.
type Server struct {
	Name, Host, Port string
	SSLMode          string // "" leaves the choice to the connection's own default
	// Login is nil if the server runs no scripts. As a pointer, it also stays out of a printed configuration.
	Login *Login `json:"-"`
}

// Login is how scripts reach a database.
type Login struct {
	User, Password, Database string
	Account                  string // whose callers may use it; "" for the cluster's own
	AllowSuperuser           bool
}

// List is a list of servers with distinct names.
type List []Server

var (
	namePattern = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,128}$`)
	parameter   = regexp.MustCompile(`^(sslmode=(disable|prefer|require|verify-ca|verify-full)|account=\d{12}|superuser=allow|)$`)
)

// Parse reads entries of the form NAME=postgres://[USER:PASSWORD@]HOST[:PORT][/DATABASE][?PARAMETERS]. Its errors do
// not quote an entry, which may contain a password.
func Parse(entries []string) (List, error) {
	var list List
	for i, entry := range entries {
		s, err := parseEntry(entry)
		if err != nil {
			return nil, fmt.Errorf("entry %d %w", i+1, err)
		}
		if slices.ContainsFunc(list, func(other Server) bool { return other.Name == s.Name }) {
			return nil, fmt.Errorf("entry %d repeats the name of an earlier one", i+1)
		}
		list = append(list, s)
	}
	return list, nil
}

func parseEntry(entry string) (Server, error) {
	name, address, _ := strings.Cut(entry, "=")
	u, err := url.Parse(address)
	if err != nil || name == "" || u.Scheme != "postgres" && u.Scheme != "postgresql" || u.Hostname() == "" || u.Fragment != "" {
		return Server{}, errors.New("is not NAME=postgres://HOST:PORT or NAME=postgres://USER:PASSWORD@HOST:PORT/DATABASE, with punctuation in the password percent-encoded")
	}
	query := u.Query()
	s := Server{Name: strings.ToLower(name), Host: u.Hostname(), Port: cmp.Or(u.Port(), "5432"), SSLMode: query.Get("sslmode")}
	password, _ := u.User.Password()
	login := Login{u.User.Username(), password, strings.Trim(u.Path, "/"), query.Get("account"), query.Has("superuser")}
	parameters := strings.Split(u.RawQuery, "&")
	switch port, err := strconv.ParseUint(s.Port, 10, 16); {
	case err != nil || port == 0:
		return s, errors.New("needs a port from 1 to 65535")
	case len(parameters) > max(len(query), 1) || slices.ContainsFunc(parameters, func(p string) bool { return !parameter.MatchString(p) }):
		return s, errors.New("may have only the parameters sslmode (disable, prefer, require, verify-ca or verify-full), account (12 digits) and superuser=allow, once each")
	case login == Login{}:
		return s, nil
	case login.User == "" || login.Database == "":
		return s, errors.New("needs both a user and a database to run scripts: postgres://USER:PASSWORD@HOST:PORT/DATABASE")
	case !namePattern.MatchString(name):
		return s, errors.New("needs a name of 1 to 128 letters, digits, dots, hyphens and underscores")
	}
	s.Login = &login
	return s, nil
}

// For returns the server that stands for a cluster: the one with its identifier, or else the one named "default".
func (l List) For(cluster string) (Server, bool) {
	for _, name := range []string{strings.ToLower(cluster), "default"} {
		if i := slices.IndexFunc(l, func(s Server) bool { return s.Name == name }); i >= 0 {
			return l[i], true
		}
	}
	return Server{}, false
}
