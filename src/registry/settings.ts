// This file reads and changes the configs and modes of subjects. Passing null as the subject selects the global
// setting.
import { CODE, notPermitted, RegistryError } from './errors.ts'
import { memoryOfSetting, type RegistryState, type Settings } from './state.ts'
import type { Decision } from './store.ts'
import { configRecord, type Mode, modeRecord } from './topic-records.ts'

const nameOf = (subject: string | null): string => (subject === null ? 'The registry' : `Subject ${subject}`)

/** Throws a RegistryError if the subject's mode forbids changes. */
export function checkWritable(state: RegistryState, subject: string | null): void {
  if (state.modeOf(subject).startsWith('READONLY')) throw notPermitted(`${nameOf(subject)} is in read-only mode.`)
}

/**
 * Returns a subject's config. If the subject has no config of its own, this function returns the global config when
 * `orGlobal` is set, and otherwise throws NO_SUBJECT_CONFIG, as clients expect.
 */
export function configOf(state: RegistryState, subject: string | null, orGlobal = false): Settings {
  const own = subject === null || orGlobal ? state.settingsOf(subject) : state.configs.get(subject)
  if (own !== undefined) return own
  throw new RegistryError(
    CODE.NO_SUBJECT_CONFIG,
    `Subject '${subject}' does not have subject-level compatibility configured.`,
  )
}

/** Changes the given settings, and keeps the others. */
export function setConfig(state: RegistryState, subject: string | null, change: Settings): Decision<void> {
  checkWritable(state, subject)
  const before = state.configs.get(subject)
  const after = { ...before, ...change }
  state.checkRoom(memoryOfSetting(subject, after) - memoryOfSetting(subject, before))
  return { records: [configRecord(subject, after)], result: undefined }
}

/** Deletes the config of a subject, or the global config if `subject` is null. The result is the former config. */
export function deleteConfig(state: RegistryState, subject: string | null): Decision<Settings> {
  checkWritable(state, subject)
  return { records: [configRecord(subject, null)], result: configOf(state, subject) }
}

export function modeOf(state: RegistryState, subject: string | null, orGlobal = false): Mode {
  const own = subject === null || orGlobal ? state.modeOf(subject) : state.modes.get(subject)
  if (own !== undefined) return own
  throw new RegistryError(CODE.NO_SUBJECT_MODE, `Subject '${subject}' does not have subject-level mode configured.`)
}

export function setMode(state: RegistryState, subject: string | null, mode: Mode, isForced: boolean): Decision<Mode> {
  if (mode === 'IMPORT' && state.modeOf(subject) !== 'IMPORT' && !isForced) {
    const versions = subject === null ? state.subjects() : state.versionsOf(subject)
    if (versions.length > 0) throw notPermitted(`${nameOf(subject)} has schemas: set force=true to import others.`)
  }
  if (!state.modes.has(subject)) state.checkRoom(memoryOfSetting(subject, mode))
  return { records: [modeRecord(subject, mode)], result: mode }
}

/** Deletes the mode of a subject, or the global mode if `subject` is null. The result is the former mode. */
export const deleteMode = (state: RegistryState, subject: string | null): Decision<Mode> => ({
  records: [modeRecord(subject, null)],
  result: modeOf(state, subject),
})
