import type { Container } from '../docker/containers.ts'

/** Where commands run: a node's host, or the operator's host. */
export type Shell = Pick<Container, 'name' | 'exec' | 'script' | 'put' | 'has' | 'read'>
