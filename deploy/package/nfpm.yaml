# dist.sh builds the packages from this file. ${STAGE} holds the build output for one platform.
name: runnel
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: database
maintainer: Runnel <runnel@runnel.io>
description: |
  Self-hosted, replicated Amazon Kinesis Data Streams and Firehose.
homepage: https://github.com/runnel-io/runnel
license: Apache-2.0
# For "runnel install".
overrides:
  deb:
    recommends: [python3-venv]
    suggests: [default-jre-headless]
contents:
  - {src: "${STAGE}/runnel", dst: /usr/bin/runnel, file_info: {mode: 0755}, expand: true}
  - {src: "${STAGE}/man/", dst: /usr/share/man/man1/, type: tree, expand: true}
  - {src: "${STAGE}/completion/runnel.bash", dst: /usr/share/bash-completion/completions/runnel, expand: true}
  - {src: "${STAGE}/completion/_runnel", dst: /usr/share/zsh/vendor-completions/_runnel, expand: true}
  - {src: "${STAGE}/completion/runnel.fish", dst: /usr/share/fish/vendor_completions.d/runnel.fish, expand: true}
  - {src: deploy/package/runnel.service, dst: /lib/systemd/system/runnel.service, file_info: {mode: 0644}}
  - {src: deploy/package/runnel-retry.service, dst: /lib/systemd/system/runnel-retry.service, file_info: {mode: 0644}}
  - {src: deploy/package/runnel-retry.timer, dst: /lib/systemd/system/runnel-retry.timer, file_info: {mode: 0644}}
  - {src: deploy/package/runnel-backup.service, dst: /lib/systemd/system/runnel-backup.service, file_info: {mode: 0644}}
  - {src: deploy/package/runnel-backup.timer, dst: /lib/systemd/system/runnel-backup.timer, file_info: {mode: 0644}}
  - {src: deploy/package/runnel.conf, dst: /etc/runnel/runnel.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: deploy/package/backup.conf, dst: /etc/runnel/backup.conf, type: config|noreplace, file_info: {mode: 0600}} # may contain credentials
  - {src: deploy/package/runnel.logrotate, dst: /etc/logrotate.d/runnel, type: config|noreplace, file_info: {mode: 0644}}
  - {src: "${STAGE}/docs/", dst: /usr/share/doc/runnel/, type: tree, expand: true}
  - {src: "${STAGE}/seaweedfs/", dst: /usr/share/runnel/seaweedfs/, type: tree, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/runnel/copyright, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
