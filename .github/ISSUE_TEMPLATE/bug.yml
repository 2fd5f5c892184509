name: Bug report
description: quorate does something wrong, or does not do what the manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Report vulnerabilities in private, as SECURITY.md describes. Remove passwords, tokens and keys from everything
        that you paste here. cluster.yaml can contain the password of a proxy.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the command and its whole output. `--debug` shows more.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
  - type: textarea
    id: version
    attributes:
      label: Output of quorate version
      render: text
    validations:
      required: true
  - type: input
    id: machines
    attributes:
      label: Machines
      placeholder: local or SSH, operating system, architecture, cloud
    validations:
      required: true
  - type: textarea
    id: cluster
    attributes:
      label: cluster.yaml
      render: yaml
  - type: textarea
    id: state
    attributes:
      label: Output of quorate doctor, quorate status and quorate runs show
      render: text
