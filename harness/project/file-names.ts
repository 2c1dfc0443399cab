/** The project file, and the files that the audit report finds beside it. */

export const PROJECT_FILE = 'vault-drill.yaml'
export const SIGNERS_FILE = 'allowed_signers'
export const ACTION_FILE = 'corrective-actions.yaml'
