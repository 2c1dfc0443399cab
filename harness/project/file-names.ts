/** The files that the audit report finds beside the project file. */

export const SIGNERS_FILE = 'allowed_signers'
export const ACTION_FILE = 'corrective-actions.yaml'
