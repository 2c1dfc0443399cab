// Reads a secret for each request. It logs in when it has no token, and again after a 403.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import nodeVault from 'node-vault'

const { DRILL_CLOCK, DRILL_FILES, PORT } = process.env
const vault = nodeVault({ requestOptions: { timeout: 2000 } })
const file = (name) => readFileSync(`${DRILL_FILES}/${name}`, 'utf8')

async function read() {
  if (!vault.token) {
    await vault.approleLogin({ role_id: file('role-id'), secret_id: file('secret-id') })
  }
  try {
    return await vault.read(DRILL_CLOCK)
  } catch (error) {
    if (error.response?.statusCode === 403) vault.token = undefined
    throw error
  }
}

createServer(async (_, response) => {
  const problem = await read().then(() => undefined, String)
  process.stdout.write(`${problem ?? 'read the secret'}\n`)
  response.writeHead(problem === undefined ? 200 : 503).end(problem)
}).listen(PORT, '127.0.0.1')
