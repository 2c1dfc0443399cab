/**
 * Returns the body rows of all tables in a Markdown text. The text may come from an untrusted
 * record, and a full Markdown parser would overflow the stack on deeply nested lists.
 */
export function parseTableRows(markdown: string): readonly (readonly string[])[] {
  const rows: string[][] = []
  let isInTable = false
  for (const line of markdown.split('\n').map((each) => each.trim())) {
    if (line === '' || line.startsWith('#')) isInTable = false
    else if (isInTable) {
      const cells = line.replace(/^\||(?<!\\)\|$/g, '').split(/(?<!\\)\|/)
      rows.push(cells.map((cell) => cell.trim().replaceAll('\\|', '|')))
    } else isInTable = /^[|: -]+$/.test(line) && line.includes('|') && line.includes('-')
  }
  return rows
}
