// Package config reads what a user set, from four places in rising order of
// weight: the default, the configuration file, the environment, the command
// line. It reports every fault of a configuration at once, each with the place
// it stands in.
//
// It opens and starts nothing; whether a directory can be used or an address
// can be listened on is found by who uses it.
package config

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// EnvPrefix begins the name of every variable that is read: the setting
// data-dir is RUNNEL_DATA_DIR.
const EnvPrefix = "RUNNEL_"

// Setting is one thing that can be set, in the same form of text everywhere.
type Setting struct {
	Name    string // as a flag and in the file: lower case with hyphens
	Usage   string // one line; `like this` names the value
	Default string
	Bool    bool // on when the flag is given without a value
	List    bool // the values of a repeated flag are joined with commas
	Parse   func(text string) error
	// FlagOnly ignores the variable and the file, where Name means another command's setting.
	FlagOnly bool

	// Text is the value in force, after Load.
	Text string

	flag   *flagText
	source string // of the value in force, for Faults of Check
}

// Env is the name of the setting's variable.
func (s *Setting) Env() string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(s.Name, "-", "_"))
}

// Place is where the value in force was set, for error texts.
func (s *Setting) Place() string { return s.source }

// Settings are those of one command. The zero value has none.
type Settings struct {
	list  []*Setting
	check []func() error
	paths *[]Path // if not nil, Load fills it
}

// Add adds a setting. Names are unique.
func (s *Settings) Add(set Setting) *Setting {
	p := &set
	s.list = append(s.list, p)
	return p
}

// AddSwitch adds a setting that is on or off, and off by default.
func (s *Settings) AddSwitch(name, usage string, p *bool) {
	s.Add(Setting{Name: name, Usage: "`on|off`: " + usage, Default: "off", Bool: true, Parse: Switch(p)})
}

// Check adds a rule over several settings, asked when each of them is sound.
func (s *Settings) Check(rule func() error) { s.check = append(s.check, rule) }

// Chosen are the settings that have another value than the default, after Load.
func (s *Settings) Chosen() []*Setting {
	return slices.DeleteFunc(slices.Clone(s.list), func(set *Setting) bool { return set.Text == set.Default })
}

// FromFlag reports whether the named setting was given on the command line.
func (s *Settings) FromFlag(name string) bool {
	return slices.ContainsFunc(s.list, func(set *Setting) bool { return set.Name == name && set.flag != nil && set.flag.set })
}

// Bind gives cmd a flag for each setting. Flags take any text: it is judged by
// Load, together with everything else. If cmd has several Settings, settings of
// the same name share the flag.
func (s *Settings) Bind(cmd *cobra.Command) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	for _, set := range s.list {
		if f := cmd.Flags().Lookup(set.Name); f != nil {
			set.flag = f.Value.(*flagText)
			continue
		}
		cmd.Annotations[namesAnnotation] += " " + set.Name
		set.flag = &flagText{text: set.Default, bool: set.Bool, list: set.List}
		f := cmd.Flags().VarPF(set.flag, set.Name, "", set.Usage)
		if !set.FlagOnly {
			f.Usage += " [$" + set.Env() + "]"
		}
		if set.Bool {
			f.NoOptDefVal = "on"
		}
	}
}

// namesAnnotation is the annotation in which Bind lists the settings of a command.
const namesAnnotation = "settings"

// Names returns the names of the settings of cmd and of all commands below it.
func Names(cmd *cobra.Command) []string {
	names := strings.Fields(cmd.Annotations[namesAnnotation])
	for _, sub := range cmd.Commands() {
		names = append(names, Names(sub)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// flagText is the value of a flag as it was typed.
type flagText struct {
	text string
	set  bool
	bool bool
	list bool
}

func (f *flagText) String() string { return f.text }

func (f *flagText) Set(text string) error {
	if f.list && f.set {
		text = f.text + "," + text
	}
	f.text, f.set = text, true
	return nil
}

func (f *flagText) Type() string {
	if f.bool {
		return "on|off"
	}
	return "value"
}

// Sources are the places beside the command line.
type Sources struct {
	Lookup func(name string) (string, bool) // the environment
	File   string                           // "" for none
	// FileOptional tells that nobody named the file: it need not exist.
	FileOptional bool
	ReadFile     func(name string) ([]byte, error)
	// Known are settings of other commands, which the file may also contain.
	Known []string
}

// System are the real environment and files.
func System(file string, optional bool) Sources {
	return Sources{Lookup: os.LookupEnv, File: file, FileOptional: optional, ReadFile: readStart}
}

// readStart reads only as much as can decode to maxFile bytes, in case the name is a mistake.
func readStart(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, 16*maxFile))
}

// Faults is everything that is wrong with a configuration.
type Faults []error

func (f Faults) Error() string {
	if len(f) == 1 {
		return f[0].Error()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d invalid settings:", len(f))
	for _, err := range f {
		fmt.Fprintf(&b, "\n  %v", err)
	}
	return b.String()
}

// Unwrap gives the single faults.
func (f Faults) Unwrap() []error { return f }

// Load parses the value of weight of every setting. Names in the file that are
// not among the settings are faults unless others has them: one file serves
// all commands. The error is a Faults.
func (s *Settings) Load(src Sources, others ...string) error {
	file, faults := s.readFile(src, others)
	sound := true
	for _, set := range s.list {
		if err := set.load(src, file); err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", set.source, err))
			sound = false
		}
	}
	if s.paths != nil {
		*s.paths = s.namedPaths(src.File)
	}
	for _, rule := range s.check {
		if !sound {
			break
		}
		if err := rule(); err != nil {
			faults = append(faults, err)
		}
	}
	if len(faults) > 0 {
		return faults
	}
	return nil
}

// outputFormats are the values of "output" across all commands. No command has them all.
var outputFormats = []string{"table", "json", "raw", "env", "csv", "safe-csv"}

func (s *Setting) load(src Sources, file map[string]line) (err error) {
	text, literal, given := s.pick(src, file)
	if s.Text = text; given {
		if s.Text, err = s.resolvePath(text, literal); err != nil {
			return err
		}
	}
	err = s.Parse(s.Text)
	if err != nil && s.Name == "output" && (s.flag == nil || !s.flag.set) && slices.Contains(outputFormats, s.Text) {
		s.Text = s.Default // the file or variable serves other commands too
		return s.Parse(s.Text)
	}
	return err
}

// pick finds the value of the setting and notes its source. literal is the value with any quotes
// and comment; given is false for the default.
func (s *Setting) pick(src Sources, file map[string]line) (text, literal string, given bool) {
	s.source = "--" + s.Name
	if s.flag != nil && s.flag.set {
		return s.flag.text, s.flag.text, true
	}
	if s.FlagOnly {
		return s.Default, s.Default, false
	}
	if src.Lookup != nil {
		if text, ok := src.Lookup(s.Env()); ok && text != "" {
			s.source = s.Env()
			return text, text, true
		}
	}
	if l, ok := file[s.Name]; ok {
		s.source = fmt.Sprintf("%s:%d: %s", src.File, l.number, s.Name)
		return l.text, l.literal, true
	}
	return s.Default, s.Default, false
}

func (s *Settings) names() []string {
	names := map[string]bool{}
	for _, set := range s.list {
		names[set.Name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// DefaultFile is the file that is read if none is named:
// $XDG_CONFIG_HOME/runnel/runnel.conf, by default below ~/.config. "" if the
// user has no home.
func DefaultFile() string {
	if dir := xdg("XDG_CONFIG_HOME", ".config"); dir != "" {
		return filepath.Join(dir, "runnel", "runnel.conf")
	}
	return ""
}

// DefaultDataDir is where a command that runs nodes keeps its data:
// $XDG_DATA_HOME/runnel/dev of `runnel dev`, by default below ~/.local/share.
func DefaultDataDir(command string) string {
	if dir := xdg("XDG_DATA_HOME", filepath.Join(".local", "share")); dir != "" {
		return filepath.Join(dir, "runnel", command)
	}
	return filepath.Join("runnel-data", command)
}

// DefaultKeyring is where `runnel dev` keeps its key ring.
func DefaultKeyring(dataDir string) string { return filepath.Join(dataDir, "keyring.json") }

// xdg is a base directory: the variable's if it is absolute, as the
// specification says, else one below the home.
func xdg(variable, below string) string {
	if dir := os.Getenv(variable); filepath.IsAbs(dir) {
		return dir
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	return filepath.Join(home, below)
}
