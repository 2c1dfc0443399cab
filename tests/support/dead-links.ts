import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The relative links of a Markdown file whose target file or heading does not exist. */
export function deadLinksIn(file: string): readonly string[] {
  const links = readFileSync(file, 'utf8').matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)
  return [...links].flatMap(([, link = '']) => {
    const [path, anchor] = link.split('#')
    const target = path ? join(dirname(file), path) : file
    const exists = existsSync(target) && (!anchor || anchorsOf(target).includes(anchor))
    return exists ? [] : `${file}: ${link}`
  })
}

/** As GitHub derives them from the headings. */
const anchorsOf = (file: string): readonly string[] =>
  [...readFileSync(file, 'utf8').matchAll(/^#+ (.+)/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
