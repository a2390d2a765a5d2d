package arch

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	inlineLink    = regexp.MustCompile(`\]\(<?([^)\s>]+)>?(?:\s+"[^"]*")?\)`)
	referenceLink = regexp.MustCompile(`^ {0,3}\[[^\]^]+\]:\s+(\S+)`)
	codeSpan      = regexp.MustCompile("``.*?``|`[^`]*`")
	heading       = regexp.MustCompile(`^#{1,6} +(.*?)[ #]*$`)
	notInAnchor   = regexp.MustCompile(`[^\pL\pN_ -]`)
	// A mention follows no slash, except that of "../": other paths belong to other projects' URLs.
	pageMention = regexp.MustCompile(`(?:^|[^\w/]|\.\./)(docs/[\w/.-]+\.md(?:#[\w-]+)?)`)
	// The Debian package installs the manual here.
	installedMention = regexp.MustCompile(`/usr/share/doc/runnel/([\w/.-]+\.md)`)

	sourceTypes = []string{
		".go", ".proto", ".py", ".sh", ".java", ".js", ".mjs", ".ts", ".sql", ".tf", ".yaml", ".yml", ".json", ".tpl", ".txt",
		".conf", ".service", ".timer", "",
	}
	skippedDirs = []string{".git", "bin", "node_modules", "target", "testdata", "venv", ".venv", "build", "test-results"}
)

// TestLinks checks the relative links and anchors in all Markdown files, and the
// pages that source code, scripts and configuration files mention.
func TestLinks(t *testing.T) {
	for _, problem := range brokenLinks(t, os.DirFS("../..")) {
		t.Error(problem)
	}
}

func TestLinksFindsBrokenOnes(t *testing.T) {
	const dir = "docs" + "/" // Split, so that TestLinks does not see these mentions.
	file := func(lines ...string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(strings.Join(lines, "\n"))} }
	got := brokenLinks(t, fstest.MapFS{
		dir + "a.md": file("# Use `--auth`, [too](b.md)!", "## Same", "## Same", "```sh", "# comment", "[x](code.md)", "```"),
		dir + "b.md": file(
			"[ok](a.md#use---auth-too) [ok](a.md#same-1) [ok](../main.go) [ok](https://example.com/x) `[x](span.md)`",
			"[bad](a.md#comment)", "[bad](#same)", "[bad]: gone.md", "[bad](../../outside.md)",
		),
		"main.go": file("// "+dir+"a.md#same, https://example.com/"+dir+"other.md", "// See "+dir+"gone.md."),
		"x.timer": file("file:///usr/share/doc/runnel/"+"a.md", "file:///usr/share/doc/runnel/"+"gone.md"),
	})
	want := []string{
		dir + "b.md:2: a.md#comment: no such heading",
		dir + "b.md:3: #same: no such heading",
		dir + "b.md:4: gone.md: no such file",
		dir + "b.md:5: ../../outside.md: no such file",
		"main.go:2: " + dir + "gone.md: no such file",
		"x.timer:2: " + dir + "gone.md: no such file",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func brokenLinks(t *testing.T, root fs.FS) (problems []string) {
	t.Helper()
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		markdown := path.Ext(name) == ".md"
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skippedDirs, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular() || !markdown && !slices.Contains(sourceTypes, path.Ext(name)):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		lines, dir, targets := strings.Split(string(text), "\n"), ".", mentions
		if markdown {
			lines, dir, targets = prose(string(text)), path.Dir(name), links
		}
		for i, line := range lines {
			for _, target := range targets(line) {
				if problem := checkTarget(root, name, dir, target); problem != "" {
					problems = append(problems, fmt.Sprintf("%s:%d: %s: %s", name, i+1, target, problem))
				}
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return problems
}

// checkTarget returns what is wrong with a link in the file from, or "". The link is relative to dir.
func checkTarget(root fs.FS, from, dir, target string) string {
	u, err := url.Parse(target)
	if err != nil {
		return err.Error()
	}
	if u.Scheme != "" || u.Host != "" {
		return ""
	}
	name := from
	if u.Path != "" {
		name = path.Join(dir, u.Path)
	}
	if _, err := fs.Stat(root, name); err != nil {
		return "no such file"
	}
	if u.Fragment == "" || path.Ext(name) != ".md" {
		return ""
	}
	text, err := fs.ReadFile(root, name)
	if err != nil {
		return err.Error()
	}
	if !slices.Contains(anchors(string(text)), u.Fragment) {
		return "no such heading"
	}
	return ""
}

// prose returns the lines of a Markdown page, with those of fenced code blocks emptied.
func prose(text string) []string {
	lines, fenced := strings.Split(text, "\n"), false
	for i, line := range lines {
		fence := strings.HasPrefix(strings.TrimSpace(line), "```")
		if fence {
			fenced = !fenced
		}
		if fence || fenced {
			lines[i] = ""
		}
	}
	return lines
}

func links(line string) []string {
	line = codeSpan.ReplaceAllString(line, "")
	return slices.Concat(captures(inlineLink, line), captures(referenceLink, line))
}

func mentions(line string) []string {
	if !strings.Contains(line, ".md") {
		return nil
	}
	found := captures(pageMention, line)
	for _, page := range captures(installedMention, line) {
		found = append(found, path.Join("docs", page))
	}
	return found
}

func captures(re *regexp.Regexp, line string) (found []string) {
	for _, match := range re.FindAllStringSubmatch(line, -1) {
		found = append(found, match[1])
	}
	return found
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(text string) (found []string) {
	seen := map[string]int{}
	for _, line := range prose(text) {
		for _, title := range captures(heading, line) {
			title = notInAnchor.ReplaceAllString(inlineLink.ReplaceAllString(title, ""), "")
			anchor := strings.ReplaceAll(strings.ToLower(title), " ", "-")
			repeats := seen[anchor]
			seen[anchor]++
			if repeats > 0 {
				anchor = fmt.Sprintf("%s-%d", anchor, repeats)
			}
			found = append(found, anchor)
		}
	}
	return found
}
