/**
 * A report embeds uPlot, and this repository holds no code of others. So a kept report has a marker
 * in its place. To upgrade uPlot, first install its current version under another name for this file.
 */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const FILES = ['uplot/dist/uPlot.iife.min.js', 'uplot/dist/uPlot.min.css'].map((name) => ({
  marker: `<!-- ${name} -->`,
  content: readFileSync(new URL(import.meta.resolve(name)), 'utf8'),
}))

/** Replaces the embedded files in the report of a run by their markers. */
export function removeEmbeddedFiles(run: string): void {
  for (const { marker, content } of FILES) replaceInReport(run, content, marker)
}

/** Undoes {@link removeEmbeddedFiles}, so that the report has its signed checksum again. */
export function restoreEmbeddedFiles(run: string): void {
  for (const { marker, content } of FILES) replaceInReport(run, marker, content)
}

function replaceInReport(run: string, from: string, to: string): void {
  const path = join(run, 'report.html')
  const parts = readFileSync(path, 'utf8').split(from)
  if (parts.length === 1) throw new Error(`${path} does not contain ${from.slice(0, 60)}`)
  writeFileSync(path, parts.join(to))
}
