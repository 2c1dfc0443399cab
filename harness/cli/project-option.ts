import { Option } from 'commander'

export const PROJECT = new Option('--project <file>', 'instead of the nearest vault-drill.yaml')
