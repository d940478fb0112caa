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
          go-version: "1.27"
      - run: make test TEST_FLAGS=-count=1
      - run: make upgrade-test FROM="$(test/upgrade/previous-release "$GITHUB_REF_NAME")"

  image:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
      id-token: write # for the signing certificate
      attestations: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Sign in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Build and push the image, with an SBOM for each platform
        id: push
        run: |
          docker buildx create --use
          docker buildx build --push --tag "$RELEASE_IMAGE" --platform linux/amd64,linux/arm64 \
            --sbom=true --metadata-file "$RUNNER_TEMP/image.json" \
            --build-arg VERSION="$GITHUB_REF_NAME" --build-arg RELEASE_IMAGE="$RELEASE_IMAGE" \
            --label org.opencontainers.image.source="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label org.opencontainers.image.revision="$GITHUB_SHA" \
            --label org.opencontainers.image.version="$GITHUB_REF_NAME" \
            --label org.opencontainers.image.licenses=Apache-2.0 .
          digest=$(jq -er '."containerimage.digest"' "$RUNNER_TEMP/image.json")
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - name: Sign the image with its provenance
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ghcr.io/ebbline/ebb
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true

  chart:
    # The chart names the image, so it must exist first.
    needs: image
    runs-on: ubuntu-24.04 # includes Helm
    timeout-minutes: 10
    permissions:
      contents: read
      packages: write
      id-token: write # for the signing certificate
      attestations: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Sign in to the registry
        env:
          TOKEN: ${{ github.token }}
        # The signing action reads Docker's credentials.
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - run: make chart VERSION="$GITHUB_REF_NAME"
      - name: Push the chart
        id: push
        shell: bash # which sets pipefail
        run: |
          helm push bin/chart/ebb-*.tgz oci://ghcr.io/ebbline/charts 2>&1 | tee "$RUNNER_TEMP/push.log"
          sed -n 's/^Digest: /digest=/p' "$RUNNER_TEMP/push.log" >>"$GITHUB_OUTPUT"
      - name: Sign the chart with its provenance
        uses: actions/attest-build-provenance@v3
        with:
          subject-name: ghcr.io/ebbline/charts/ebb
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true

  binaries:
    # The binaries name the image, so it must exist first.
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      id-token: write # for the signing certificate
      attestations: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # goreleaser reads the tags
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release must not depend on what other workflows have cached
      - run: go install github.com/anchore/syft/cmd/syft@v1.33.0 # writes the SBOMs
      - run: make release
        env:
          GITHUB_TOKEN: ${{ github.token }}
          # Selects the pushed tag if the commit has several.
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }}
      - name: Sign the archives and their SBOMs with their provenance
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: bin/dist/checksums.txt
