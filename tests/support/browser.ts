import { existsSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { ensureTool } from '../../harness/lib/packages/packages.ts'

const BROWSERS = ['/usr/bin/google-chrome', '/usr/bin/chromium-browser']

/** Starts headless Chromium, and installs it if needed. @throws if it cannot be installed */
export async function startBrowser(): Promise<Browser> {
  const executablePath = BROWSERS.find((path) => existsSync(path)) ?? '/usr/bin/chromium'
  await ensureTool(executablePath, ['--version'], ['chromium'])
  return chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-quic'] })
}

/** Opens an HTML file. The test fails if the page logs, throws, or sends a network request. */
export async function openPage(
  browser: Browser,
  path: string,
  options?: BrowserContextOptions,
): Promise<Page> {
  const page = await browser.newPage(options)
  const complaints: string[] = []
  page.setDefaultTimeout(120_000)
  page.on('console', (message) => complaints.push(message.text()))
  page.on('pageerror', ({ message }) => complaints.push(message))
  page.on('request', (request) => {
    if (!/^(file|data):/.test(request.url())) complaints.push(`asked for ${request.url()}`)
  })
  onTestFinished(async () => {
    await page.close()
    expect(complaints).toEqual([])
  })
  await page.goto(pathToFileURL(path).href)
  return page
}
