name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]

permissions: {}

env:
  # `ebb init` writes this name into new projects.
  RELEASE_IMAGE: ghcr.io/ebbline/ebb:${{ github.ref_name }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade test builds the previous release
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - run: make test TEST_FLAGS=-count=1
      - run: make upgrade-test FROM="$(test/upgrade/previous-release "$GITHUB_REF_NAME")"

  image:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Sign in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Build and push the image
        run: |
          docker buildx create --use
          docker buildx build --push --tag "$RELEASE_IMAGE" --platform linux/amd64,linux/arm64 \
            --build-arg VERSION="$GITHUB_REF_NAME" --build-arg RELEASE_IMAGE="$RELEASE_IMAGE" \
            --label org.opencontainers.image.source="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label org.opencontainers.image.revision="$GITHUB_SHA" \
            --label org.opencontainers.image.version="$GITHUB_REF_NAME" \
            --label org.opencontainers.image.licenses=Apache-2.0 .

  chart:
    # The chart names the image, so it must exist first.
    needs: image
    runs-on: ubuntu-24.04 # includes Helm
    timeout-minutes: 10
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Sign in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - run: make chart VERSION="$GITHUB_REF_NAME"
      - run: helm push bin/chart/ebb-*.tgz oci://ghcr.io/ebbline/charts

  binaries:
    # The binaries name the image, so it must exist first.
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # goreleaser reads the tags
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache: false # a release must not depend on what other workflows have cached
      - run: make release
        env:
          GITHUB_TOKEN: ${{ github.token }}
          # Selects the pushed tag if the commit has several.
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }}
