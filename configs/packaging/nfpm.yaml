# Defines the deb and rpm packages. release.sh runs nfpm with this file from the repository root.
name: tradepost
version: ${PACKAGE_VERSION}
version_schema: none
arch: ${PACKAGE_ARCH}
section: web
maintainer: Tradepost maintainers
homepage: https://github.com/tradepost-crm/tradepost
description: |-
  CRM with a replica in every branch office
  A single binary provides the master, the replica, the web app and the CLI.
depends: [systemd]
overrides: # the font is for Chinese, Japanese and Korean names on invoices
  deb: {recommends: [ca-certificates, fonts-noto-cjk]}
  rpm: {recommends: [ca-certificates, google-noto-sans-cjk-fonts]}
suggests: [age]
contents:
  - {src: "${PACKAGE_FILES}/tradepost", dst: /usr/bin/tradepost, expand: true, file_info: {mode: 0755}}
  - {src: configs/packaging/tradepost.service, dst: /usr/lib/systemd/system/tradepost.service}
  - {src: configs/packaging/tradepost.sysusers, dst: /usr/lib/sysusers.d/tradepost.conf}
  - {src: "${PACKAGE_DOCUMENTS}", dst: /usr/share/doc/tradepost, type: tree, expand: true}
  - {src: "${PACKAGE_FILES}/THIRD_PARTY_NOTICES.txt", dst: /usr/share/licenses/tradepost/THIRD_PARTY_NOTICES.txt, expand: true}
rpm:
  buildhost: localhost # the default is the name of the build machine
umask: 0o022
scripts:
  postinstall: configs/packaging/scripts/postinstall
  preremove: configs/packaging/scripts/preremove
  postremove: configs/packaging/scripts/postremove
