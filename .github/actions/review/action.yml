name: HMS review
description: Simulates faults before and after a change of your settings, and fails on new harm.

inputs:
  model:
    description: The scenario that `hms import` wrote.
    required: true
  settings:
    description: Files or folders with all settings of the system, one on each line.
    required: true
  accept:
    description: The ids of harmful changes that you want to keep, as after `--accept`.
    required: false
  archive:
    description: The path of an HMS archive. Without it, the action installs its own release.
    required: false

runs:
  using: composite
  steps:
    - shell: bash
      run: python3 "$GITHUB_ACTION_PATH/review.py"
      # As variables, the inputs stay text: no shell reads them.
      env:
        INPUT_MODEL: ${{ inputs.model }}
        INPUT_SETTINGS: ${{ inputs.settings }}
        INPUT_ACCEPT: ${{ inputs.accept }}
        INPUT_ARCHIVE: ${{ inputs.archive }}
        ACTION_REPOSITORY: ${{ github.action_repository || github.repository }}
