package doctor

import (
	"strings"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/exec/runtimes"
	"github.com/runnel-io/runnel/internal/exec/sandbox"
)

// functions checks the confinement and the runtimes of uploaded functions, if uploads are on.
func (f *findings) functions(cfg *config.Server, m Machine) {
	const check = "functions"
	if !cfg.Uploads.Enabled {
		return
	}
	if cfg.Auth != "strict" {
		f.Add(check, Warn, "--function-uploads without --auth strict: every client can run code on this machine", "use --auth strict, or keep all ports private")
	}
	if m.Landlock {
		f.Pass(check, "uploaded code is confined by Landlock")
	} else {
		f.Add(check, Warn, "uploaded code can read and change all files of the node, including its keys", "use Linux 5.13 or later with Landlock enabled")
	}
	if !m.PortRules && (cfg.LocalOperators || cfg.PeerCA == "") {
		f.Add(check, Warn, "uploaded code can act as an operator or a peer", "use Linux 6.7 or later with Landlock, or --local-operators off and peer certificates")
	}
	if err := m.Views(); err != nil {
		f.Add(check, Warn, "functions have no /tmp and no /var/task: "+err.Error(), sandbox.ViewRemedy)
	} else {
		f.Pass(check, "functions have a private /tmp, and their code at /var/task")
	}
	for _, sdk := range runtimes.SDKs {
		if dir := sdk.Find(); dir != "" {
			f.Pass(check, "%s is installed in %s", sdk.Title, dir)
		} else {
			f.Add(check, OK, sdk.Title+" is optional and not installed for functions", `run "runnel function install-sdk"`)
		}
	}
	table, err := runtimes.Parse(cfg.Uploads.Runtimes)
	if err != nil {
		f.Add(check, Fail, err.Error(), "correct --function-runtime")
		return
	}
	for _, s := range table.Survey() {
		switch {
		case s.Err == nil:
			f.Pass(check, "%s runs with %s", s.Pattern, strings.TrimSpace(s.Command[0]+" "+s.Version))
		case s.Mapped:
			f.Add(check, Fail, "--function-runtime "+s.Pattern+": "+s.Err.Error(), "install the program, or correct the command")
		default:
			f.Add(check, OK, s.Pattern+" is optional and unavailable: "+s.Err.Error(), "install the interpreter, or set --function-runtime")
		}
	}
}
