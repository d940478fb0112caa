# Release archives. `make release-check` validates this file and builds one target.
version: 2
project_name: ebb
dist: bin/dist

before:
  hooks:
    - deploy/release/licenses bin/THIRD_PARTY_LICENSES.txt

builds:
  - main: ./cmd/ebb
    env: [CGO_ENABLED=0]
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    flags: [-trimpath]
    ldflags:
      - -s -w -X main.release=v{{ .Version }}
      # The release workflow pushes this image first. A snapshot has none.
      - "{{ if not .IsSnapshot }}-X main.releaseImage={{ .Env.RELEASE_IMAGE }}{{ end }}"
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - formats: [tar.gz]
    # The repository's README links to code that the archive lacks, so the archive has its own.
    files:
      - LICENSE
      - CHANGELOG.md
      - SECURITY.md
      - docs
      - examples
      - { src: deploy/release/README.md, strip_parent: true }
      - { src: bin/THIRD_PARTY_LICENSES.txt, strip_parent: true }

# One SPDX document for each archive.
sboms:
  - artifacts: archive

checksum:
  name_template: checksums.txt

# Release notes come from CHANGELOG.md.
changelog:
  disable: true

release:
  draft: true
  prerelease: auto
  github: { owner: ebbline, name: ebb }
