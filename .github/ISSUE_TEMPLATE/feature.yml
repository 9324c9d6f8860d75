name: Feature
description: Something that weave should be able to do
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to achieve?
      description: Describe your hosts and the job. A design is welcome, but not needed.
    validations: { required: true }
  - type: textarea
    id: today
    attributes:
      label: How do you do it today?
      description: If weave is part of your workaround, attach the archive of `sudo weave report`, which shows us your setup. Read it first; only root can, until you `chown` it.
