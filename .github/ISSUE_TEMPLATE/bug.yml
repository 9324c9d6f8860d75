name: Bug
description: Something does not work as the documentation says
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not report a vulnerability here: [the security policy](../security/policy) says how to report it in private.
        Run `weave doctor` first. It finds most faults of a host's setup, and prints the remedy.
  - type: textarea
    id: steps
    attributes:
      label: What did you do, and what happened?
      description: Give the commands with their output, and say what you expected. Remove tokens, passwords and the recovery phrase.
    validations: { required: true }
  - type: textarea
    id: report
    attributes:
      label: The archive of `weave report`
      description: |
        On each affected host, run `sudo weave report report.tar.gz && sudo chown "$USER" report.tar.gz`. Drag the archives into this field. If the command fails, paste its output.
        An archive has no secrets of weave, but it shows the host's addresses, routes, firewall rules and logs. Read it before you publish it.
    validations: { required: true }
  - type: textarea
    id: setup
    attributes:
      label: Your setup
      description: Give the output of `weave version`, the distribution and the container runtime, and say which hosts are behind a NAT or a VPN.
    validations: { required: true }
