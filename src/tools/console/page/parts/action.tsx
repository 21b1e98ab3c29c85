// An action hits only what the user has seen. A dialog is made once, from the data of the moment in which its button is
// pressed, and is shown apart from the page. So no reload changes its target, or removes it with its row.
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { ApiError, reloadAll, useAbout } from '../api.ts'
import { count } from '../format.ts'
import { Dialog } from './dialog.tsx'
import { type Values, valuesOf } from './fields.tsx'
import { Notice } from './layout.tsx'
import { toast, toastError } from './toasts.tsx'

let show: (dialog: VNode | undefined) => void = () => {}
const closeDialog = () => show(undefined)

/** Shows the dialog that a button has opened, until the user leaves the page. */
export function OpenedDialog() {
  const [dialog, setDialog] = useState<VNode | undefined>(undefined)
  show = setDialog
  useEffect(() => {
    addEventListener('hashchange', closeDialog)
    return () => removeEventListener('hashchange', closeDialog)
  }, [])
  return dialog ?? null
}

interface ButtonProps {
  readonly label: string
  readonly title: string
  /** The CSS class of the button: `primary`, `quiet` or `danger`. */
  readonly style?: string | undefined
}

/** A button that opens a dialog with a state of its own. A read-only console shows no such buttons. */
export function DialogButton({ label, title, style, children }: ButtonProps & { children: VNode }) {
  if (useAbout().isReadOnly) return null
  return (
    <button type="button" class={style} title={title} onClick={() => show(children)}>
      {label}
    </button>
  )
}

/** A button for an action that changes the cluster, with a dialog that asks for input or for confirmation. */
export const Action = ({ confirm, ...props }: ButtonProps & Omit<DialogProps, 'confirm'> & { confirm?: string }) => (
  <DialogButton label={props.label} title={props.title} style={props.style}>
    <ActionDialog {...props} confirm={confirm ?? props.label} />
  </DialogButton>
)

/** For an action of many steps. */
export interface Steps {
  /** Aborted when the user cancels, or leaves the page. */
  readonly signal: AbortSignal
  onProgress(done: number, total: number): void
}

interface DialogProps {
  readonly title: string
  /** Text of the button that runs the action. */
  readonly confirm: string
  readonly isDestructive?: boolean
  readonly isWide?: boolean
  /** Disables the button that runs the action. The dialog's content must say why. */
  readonly isBlocked?: boolean
  /** What the dialog says if the answer is lost. */
  readonly doubt?: string
  readonly children: ComponentChildren
  /**
   * Runs the action, and returns a sentence that says what was done. If the action throws, the dialog stays open and
   * shows the error.
   */
  run(values: Values, steps: Steps): Promise<string>
  onInput?(values: Values): void
  onClose?(): void
}

function problemOf(error: Error, doubt = 'The change may have been made.'): string {
  if (!(error instanceof ApiError)) return error.message
  if (error.isInDoubt) return `${error.message} ${doubt}`
  return error.isConflict && !error.message.startsWith('Nothing')
    ? `${error.message} Nothing was changed.`
    : error.message
}

/** A dialog that asks for input or confirmation, and then makes a change to the cluster. */
export function ActionDialog(props: DialogProps) {
  const { title, confirm, isDestructive, isWide, children, run, onInput, onClose = closeDialog } = props
  const [running, setRunning] = useState<AbortController | undefined>(undefined)
  const [progress, setProgress] = useState<{ done: number; total: number } | undefined>(undefined)
  const [problem, setProblem] = useState('')
  const [typed, setTyped] = useState<'no text' | 'text' | 'warned'>('no text')
  const life = useRef<{ isClosed: boolean; running?: AbortController | undefined }>({ isClosed: false }).current
  useLayoutEffect(
    () => () => {
      life.isClosed = true
      life.running?.abort()
    },
    [],
  )
  const buttons = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    if (problem || typed === 'warned') buttons.current!.scrollIntoView({ block: 'nearest' })
  }, [problem, typed])
  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (life.running || props.isBlocked) return
    life.running = new AbortController()
    setRunning(life.running)
    setProblem('')
    const steps: Steps = { signal: life.running.signal, onProgress: (done, total) => setProgress({ done, total }) }
    try {
      toast(await run(valuesOf(event.currentTarget as HTMLFormElement), steps))
      if (!life.isClosed) onClose()
    } catch (error) {
      const text = problemOf(error as Error, props.doubt)
      if (life.isClosed) toastError(new Error(text))
      else setProblem(text)
    }
    life.running = undefined
    setRunning(undefined)
    setProgress(undefined)
    reloadAll()
  }
  /** An action with steps stops, and its dialog stays to say how far it came. */
  const stops = (): boolean => {
    const canStop = progress !== undefined && running?.signal.aborted === false
    if (canStop) running.abort()
    return canStop
  }
  const warns = (): boolean => {
    if (typed === 'text') setTyped('warned')
    return typed === 'text'
  }
  const input = ({ target, currentTarget }: Event) => {
    if (target instanceof HTMLTextAreaElement || typed === 'warned') setTyped('text')
    onInput?.(valuesOf(currentTarget as HTMLFormElement))
  }
  return (
    <Dialog title={title} style={isWide ? 'wide' : undefined} keepsOpen={() => stops() || warns()} onClose={onClose}>
      <form onSubmit={submit} onInput={input}>
        {children}
        {progress && (
          <p class="muted">
            <progress aria-label={confirm} value={progress.done} max={progress.total} /> {count(progress.done)} of{' '}
            {count(progress.total)}
          </p>
        )}
        {problem && <Notice tone="bad">{problem}</Notice>}
        {typed === 'warned' && <Notice>Press Escape again to discard what you have typed.</Notice>}
        <div ref={buttons} class="actions">
          <button type="button" onClick={() => stops() || onClose()}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDestructive ? 'destructive' : 'primary'}
            aria-disabled={running !== undefined}
            disabled={props.isBlocked}
          >
            {confirm}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

/** A button that changes something without a dialog. It ignores clicks until the answer is there. */
export function InstantButton({ run, children, ...rest }: InstantProps) {
  const life = useRef({ isBusy: false }).current
  const [isBusy, setBusy] = useState(false)
  const click = async ({ detail }: MouseEvent) => {
    // The second click of a double click would hit what the first has made of the button.
    if (life.isBusy || detail > 1) return
    life.isBusy = true
    setBusy(true)
    await run().then(toast, toastError)
    reloadAll()
    life.isBusy = false
    setBusy(false)
  }
  return (
    <button type="button" {...rest} aria-disabled={isBusy} onClick={click}>
      {children}
    </button>
  )
}

interface InstantProps {
  readonly class?: string
  readonly role?: 'switch'
  readonly 'aria-checked'?: boolean
  readonly children: ComponentChildren
  run(): Promise<string>
}
