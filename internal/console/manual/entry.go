package manual

import (
	"regexp"
	"sync"

	"github.com/ebbline/ebb/docs"
	"github.com/ebbline/ebb/internal/wording"
)

// troubleshootingPage has a third-level heading for each headline, and no others of that level.
const troubleshootingPage = "guides/troubleshoot.md"

var (
	entryHeading = regexp.MustCompile(`(?m)^### (.+)$`)
	// placeholder matches the part of a heading that varies. For example, "CALL blocked" is the
	// entry of "Refund blocked" and of "Charge blocked".
	placeholder = regexp.MustCompile(`\b(CALL|DESTINATION|DURATION|HEADLINE|N events)\b`)
)

// entry is a section of the troubleshooting page.
type entry struct {
	heading string
	titles  *regexp.Regexp
}

var entries = sync.OnceValue(func() (all []entry) {
	source, _ := docs.Pages.ReadFile(troubleshootingPage) // it is embedded
	for _, match := range entryHeading.FindAllStringSubmatch(string(source), -1) {
		pattern := placeholder.ReplaceAllString(regexp.QuoteMeta(match[1]), ".+")
		all = append(all, entry{heading: match[1], titles: regexp.MustCompile("^" + pattern + "$")})
	}
	return all
})

// EntryPath returns the URL path of a headline's troubleshooting entry, such as
// "/docs/guides/troubleshoot.md#undo-on-hold". For a headline of another release, it returns that
// of the whole page.
func EntryPath(h wording.Headline) string {
	heading := headingFor(h.Title)
	if heading == "" {
		return Path + troubleshootingPage
	}
	return Path + troubleshootingPage + "#" + Anchor(heading)
}

// headingFor returns the heading of a title's entry, or "". An exact heading beats one with a
// placeholder, so "Credentials rejected" is not taken for "CALL rejected".
func headingFor(title string) (heading string) {
	for _, e := range entries() {
		if e.heading == title {
			return e.heading
		}
		if heading == "" && e.titles.MatchString(title) {
			heading = e.heading
		}
	}
	return heading
}
