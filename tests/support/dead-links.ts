import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The relative links of a Markdown file whose target file or heading does not exist. */
export function deadLinksIn(file: string): readonly string[] {
  const links = readFileSync(file, 'utf8').matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)
  return [...links].flatMap(([, link = '']) => (isDeadLink(link, file) ? `${file}: ${link}` : []))
}

/** @param file the file from which the link starts */
export function isDeadLink(link: string, file: string): boolean {
  const [path, anchor] = link.split('#')
  const target = path ? join(dirname(file), path) : file
  return !existsSync(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor))
}

/** As GitHub derives them from the headings. */
const anchorsOf = (file: string): readonly string[] =>
  [...readFileSync(file, 'utf8').matchAll(/^#+ (.+)/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
