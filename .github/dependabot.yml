# Weekly pull requests for new versions. A release must be a week old, because most compromised packages are withdrawn sooner.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /router/map/page]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      # Both architectures must ship the same Node.
      node: { patterns: ["node-linux-*", "@types/node"] }
      tools: { dependency-type: development }
    ignore:
      # The packages ship Node, so its next major version needs all release tests, and is chosen by hand.
      - { dependency-name: "node-linux-*", update-types: ["version-update:semver-major"] }
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      actions: { patterns: ["*"] }
