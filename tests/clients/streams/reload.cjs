// Braid, Apache-2.0.
//
// Opens the guide's chat page in Chromium, reloads it in the middle of the reply, and prints what it saw as JSON.
'use strict';
const { execSync } = require('node:child_process');
const { chromium } = require('playwright-core');

async function main(url) {
  const executablePath = execSync('command -v chromium').toString().trim();
  const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
  try {
    const page = await browser.newPage();
    const reads = [];
    page.on('request', (request) => request.url().includes('/streams/') && reads.push(request.url()));
    await page.goto(url);
    await page.waitForFunction(() => document.querySelector('#reply').textContent.split(' ').length > 3);
    const before = await page.textContent('#reply');
    await page.reload();
    await page.waitForSelector('#reply.done');
    console.log(JSON.stringify({ before, after: await page.textContent('#reply'), reads }));
  } finally {
    await browser.close();
  }
}

main(process.argv[2]);
