#cloud-config
# Makes a Debian or Ubuntu machine an admin or a worker of a prepared mesh (docs/guides/prepared-machines.md).
# Fill in two variables: `secret` is the content of the machine's file from `weave prepare`, and `package_url` is the
# HTTPS URL of weave's Debian package.
write_files:
  # The router deletes this file when it has stored what it needs.
  - path: /etc/weave/token
    permissions: "0600"
    content: "${secret}"

  # The cloud's metadata service gives this user data, with the secret, to every program that can connect to it.
  - path: /etc/metadata-guard.nft
    content: |
      table inet metadata_guard
      delete table inet metadata_guard
      table inet metadata_guard {
        chain refuse {
          # Google Cloud and Azure serve DNS at the same address.
          tcp dport 53 return
          # Most clouds, Scaleway, Alibaba Cloud, and Azure's WireServer.
          ip daddr { 169.254.169.254, 169.254.42.42, 100.100.100.200, 168.63.129.16 } meta l4proto tcp reject with icmpx admin-prohibited
          # AWS, Google Cloud, Oracle Cloud, Akamai, Scaleway, and OpenStack.
          ip6 daddr { fd00:ec2::254, fd20:ce::254, fd00:c1::a9fe:a9fe, fd00:a9fe:a9fe::1, fd00:42::42, fe80::a9fe:a9fe } meta l4proto tcp reject with icmpx admin-prohibited
        }
        # Containers on weave's networks and on those of Docker and podman, and other hosts that route through this one.
        chain forward {
          type filter hook forward priority filter - 10;
          jump refuse
        }
        # Rootless containers connect as a user of this host.
        chain output {
          type filter hook output priority filter - 10;
          meta skuid != 0 jump refuse
        }
      }

  - path: /etc/systemd/system/metadata-guard.service
    content: |
      [Unit]
      Description=Block container access to the cloud metadata service
      Before=weave.service docker.service containerd.service podman-restart.service

      [Service]
      Type=oneshot
      RemainAfterExit=yes
      ExecStart=/usr/sbin/nft --file /etc/metadata-guard.nft

      [Install]
      WantedBy=multi-user.target
      # Without the rules no container may start.
      RequiredBy=docker.service

  # nftables.service deletes all rules when it starts, reloads or stops.
  - path: /etc/systemd/system/nftables.service.d/metadata-guard.conf
    content: |
      [Service]
      ExecStartPost=/usr/sbin/nft --file /etc/metadata-guard.nft
      ExecReload=/usr/sbin/nft --file /etc/metadata-guard.nft
      ExecStopPost=/usr/sbin/nft --file /etc/metadata-guard.nft

runcmd:
  - set -e
  - command -v nft || { apt-get update; apt-get install --yes nftables; }
  - systemctl daemon-reload
  - systemctl enable --now metadata-guard.service
  - command -v docker || { apt-get update; apt-get install --yes docker.io; }
  - |
    if ! command -v weave; then
      curl -fsSL --retry 5 -o /var/tmp/weave.deb "${package_url}"
      apt-get update
      apt-get install --yes -o DPkg::Lock::Timeout=600 /var/tmp/weave.deb
    fi
  # If no admin runs yet, the command ends with status 6, and the router keeps trying.
  - weave join /etc/weave/token || test $? = 6
