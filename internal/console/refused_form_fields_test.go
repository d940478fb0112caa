package console_test

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExport_RefusedInAnyFormatLeadsBackToTheList(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, path := range []string{"/aggregates.csv", "/aggregates.xlsx"} {
		refused := b.get(path + "?since=soon")
		require.Equal(t, 400, refused.status, path)
		require.Regexp(t, `href="/aggregates"[^>]*>Go back`, refused.text, path)
	}
}

func TestForms_IgnoreInvisibleCharactersAroundAnID(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addDeadLetters(1)
	plan := planIn(t, b.get("/deadletters/retry?topic=other").text)
	done := b.post("/api/deadletters/dismiss", url.Values{"plan": {"\u200b" + plan + "\u200e "}, "reason": {"a test"}})
	require.Equal(t, "/deadletters/results/"+plan, done.header.Get("Location"))
	require.Contains(t, b.get("/api/deadletters/dismiss?topic=%E2%80%8B").text, "must not be empty")
}

func TestPages_WithFieldsNeverReload(t *testing.T) {
	t.Parallel()
	_, pages := pagesWithForms(t)
	for path, page := range pages {
		if strings.Contains(page.text, `http-equiv="refresh"`) {
			require.NotRegexp(t, `<label class="(field|choice)"`, page.text, path)
		}
	}
}

func TestSheet_DownloadFormSelectsAPeriod(t *testing.T) {
	t.Parallel()
	b, questions := setupInDoubt(t, 2)
	download := b.get("/operations/sheet?destination=inventory").formWith(t, "until").with("format", "csv")
	question := regexp.MustCompile(`(?m)^q[0-9a-f]+`)
	require.Equal(t, questions, question.FindAllString(b.submit(download.with("since", "1h")).text, -1))
	earlier := b.submit(download.with("since", "").with("until", "1h"))
	require.Equal(t, 200, earlier.status)
	require.NotRegexp(t, question, earlier.text)
}
