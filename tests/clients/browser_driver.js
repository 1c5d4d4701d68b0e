// One page of a headless Chromium, controlled by browser_driver.py:
//
//   node browser_driver.js CHROMIUM TIMEOUT_MS
//
// Each line of input is [command, arguments...] in JSON. Each line of output is {"value": ...} or {"error": "..."}.
'use strict'

const readline = require('node:readline')
const puppeteer = require('puppeteer-core')

const [chromium, timeoutMs] = process.argv.slice(2)

// Script errors, policy violations, pop-ups, and requests to other hosts.
function recordProblems (page) {
  const problems = []
  page.on('pageerror', (error) => problems.push(String(error.stack || error)))
  page.on('dialog', (dialog) => {
    problems.push(`pop-up: ${dialog.message()}`)
    dialog.dismiss()
  })
  page.on('console', (line) => {
    if (/Content Security Policy|Trusted/.test(line.text())) problems.push(line.text())
  })
  page.on('request', (request) => {
    if (!/^(http:\/\/127\.0\.0\.1:|data:)/.test(request.url())) problems.push(`request: ${request.url()}`)
  })
  return problems
}

function defineCommands (page) {
  const problems = recordProblems(page)
  return {
    open: async (url) => { await page.goto(url) },
    evaluate: (expression) => page.evaluate(expression),
    click: (selector) => page.locator(selector).click(),
    fill: (selector, text) => page.locator(selector).fill(text),
    press: (key) => page.keyboard.press(key),
    async emulate (width, height, scheme) {
      await page.setViewport({ width, height })
      await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }])
    },
    screenshot: async (path, fullPage) => { await page.screenshot({ path, fullPage }) },
    takeProblems: () => problems.splice(0)
  }
}

async function run () {
  const browser = await puppeteer.launch({
    executablePath: chromium,
    headless: true,
    pipe: true, // Chromium exits when this process does
    timeout: Number(timeoutMs),
    // Chromium has no sandbox for root.
    args: [...(process.getuid() === 0 ? ['--no-sandbox'] : []), '--disable-gpu', '--disable-dev-shm-usage']
  })
  try {
    const page = await browser.newPage()
    page.setDefaultTimeout(Number(timeoutMs))
    const commands = defineCommands(page)
    for await (const line of readline.createInterface({ input: process.stdin })) {
      const [name, ...parameters] = JSON.parse(line)
      try {
        console.log(JSON.stringify({ value: await commands[name](...parameters) }))
      } catch (error) {
        console.log(JSON.stringify({ error: String(error.message || error) }))
      }
    }
  } finally {
    await browser.close()
  }
}

run().catch((error) => {
  console.error(error)
  process.exit(1)
})
