name: Feature request
description: Something that quorate should be able to do.
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do, and why?
    validations:
      required: true
  - type: textarea
    id: today
    attributes:
      label: How do you do it today?
      description: A workaround, or another tool that does it well.
  - type: textarea
    id: proposal
    attributes:
      label: Proposal
      description: The command or the lines of cluster.yaml that you would like to write.
