// Checks Kubernetes manifests against the schemas of Kubernetes, prometheus-operator and cert-manager: types, enums and
// patterns by the packages' own validation, unknown fields by TypeScript, which does not let them through.
//
// Usage: node check.js < LIST        a JSON list of {"set": NAME, "manifest": OBJECT}; one line for each problem
'use strict'

const { spawnSync } = require('child_process')
const fs = require('fs')
const path = require('path')

const modules = process.env.NODE_PATH

function packageOf (apiVersion) {
  if (apiVersion.startsWith('monitoring.coreos.com/')) return `@kubernetes-models/prometheus-operator/${apiVersion}`
  if (apiVersion.startsWith('cert-manager.io/')) return `@kubernetes-models/cert-manager/${apiVersion}`
  return `kubernetes-models/${apiVersion}`
}

const problems = []
const lines = []
const places = []
for (const { set, manifest } of JSON.parse(fs.readFileSync(0, 'utf8'))) {
  const { apiVersion, kind } = manifest
  const where = `${set}: ${kind} ${manifest.metadata && manifest.metadata.name}`
  const from = `${packageOf(apiVersion)}/${kind}`
  try {
    const Model = require(path.join(modules, `${from}.js`))[kind]
    new Model(manifest).validate()
  } catch (error) {
    problems.push(`${where}: ${error.message}`)
    continue
  }
  const number = places.push(where) - 1
  // One line each, so that a line number tells the manifest.
  lines.push(`import type { I${kind} as T${number} } from ${JSON.stringify(from)}; ` +
             `export const m${number}: T${number} = ${JSON.stringify(manifest)};`)
}

const source = path.join(path.dirname(modules), `manifests-${process.pid}.mts`)
fs.writeFileSync(source, lines.join('\n'))
try {
  const options = ['--ignoreConfig', '--strict', '--noEmit', '--skipLibCheck', '--module', 'nodenext', '--pretty', 'false']
  const tsc = spawnSync(path.join(modules, '.bin/tsc'), [...options, source], { encoding: 'utf8' })
  // Further lines of a diagnostic are indented.
  const diagnostics = tsc.stdout.split(/\n(?! )/).filter(text => text)
  for (const text of diagnostics) {
    const [, line] = text.match(/^[^(]*manifests-\d+\.mts\((\d+),/) || []
    problems.push(`${places[line - 1] || 'types'}: ${text.replace(/\s+/g, ' ')}`)
  }
  if (tsc.status !== 0 && diagnostics.length === 0) problems.push(`tsc failed: ${tsc.error || tsc.stderr}`)
} finally {
  fs.unlinkSync(source)
}
console.log(problems.map(problem => problem + '\n').join('') + `${places.length} manifests checked`)
process.exitCode = problems.length ? 1 : 0
