package console

import (
	"net/url"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPager_LeadsBackThroughTheSamePages(t *testing.T) {
	t.Parallel()
	pagerOf := func(path, next string) pager {
		page, err := url.Parse(path)
		require.NoError(t, err)
		require.Equal(t, []string{"a&b"}, page.Query()["customer"])
		return newPager(page, "after", next)
	}
	paths := []string{"/aggregates?customer=a%26b"}
	for n := range maxTrail {
		paths = append(paths, pagerOf(paths[n], strconv.Itoa(n+1)).Next)
	}
	require.Equal(t, pager{}, pagerOf(paths[0], ""))
	for n := 1; n < len(paths); n++ {
		require.Equal(t, pager{First: paths[0], Previous: paths[n-1]}, pagerOf(paths[n], ""))
	}

	beyond, err := url.Parse(pagerOf(paths[maxTrail], "last").Next)
	require.NoError(t, err)
	require.Len(t, beyond.Query()[trailParameter], maxTrail)
	require.Equal(t, pager{First: paths[0]}, pagerOf(paths[0]+"&after=7", ""), "the page before is unknown")
}
