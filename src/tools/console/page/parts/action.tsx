import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { reloadAll, useAbout } from '../api.ts'
import { Dialog } from './dialog.tsx'
import { type Values, valuesOf } from './fields.tsx'
import { Notice } from './layout.tsx'
import { toast } from './toasts.tsx'

interface ActionProps {
  /** Text of the button that opens the dialog. */
  readonly label: string
  readonly title: string
  /** Text of the dialog's button that runs the action. Default: the label. */
  readonly confirm?: string
  /** The CSS class of the button that opens the dialog: `primary`, `quiet` or `danger`. */
  readonly style?: string
  readonly isDestructive?: boolean
  readonly isWide?: boolean
  /** Disables the dialog's button that runs the action. The dialog's content must say why. */
  readonly isBlocked?: boolean
  readonly children: ComponentChildren
  /**
   * Runs the action, and returns a sentence that says what was done. If the action throws, the dialog stays open and
   * shows the error.
   */
  run(values: Values): Promise<string>
}

/**
 * A button for an action that changes the cluster. It opens a dialog that asks for input or for confirmation. A
 * read-only console shows no such buttons.
 */
export function Action(props: ActionProps) {
  const [isOpen, setOpen] = useState(false)
  if (useAbout().isReadOnly) return null
  return (
    <>
      <button type="button" class={props.style} title={props.title} onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen && <ActionDialog {...props} onClose={() => setOpen(false)} />}
    </>
  )
}

/**
 * A dialog that asks for input or confirmation, and then makes a change to the cluster. `Action` pairs this dialog with
 * a button that opens it. A page that opens the dialog in another way renders this component directly.
 */
export function ActionDialog(props: ActionProps & { onClose(): void }) {
  const { label, title, confirm = label, isDestructive, isWide, children, run, onClose } = props
  const [isBusy, setBusy] = useState(false)
  const [problem, setProblem] = useState('')
  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (isBusy) return
    setBusy(true)
    setProblem('')
    try {
      toast(await run(valuesOf(event.currentTarget as HTMLFormElement)))
      reloadAll()
      onClose()
    } catch (error) {
      setProblem((error as Error).message)
      setBusy(false)
    }
  }
  return (
    <Dialog title={title} style={isWide ? 'wide' : undefined} onClose={onClose}>
      <form onSubmit={submit}>
        {children}
        {problem && <Notice tone="bad">{problem}</Notice>}
        <div class="actions">
          <button type="button" onClick={onClose}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDestructive ? 'destructive' : 'primary'}
            aria-disabled={isBusy}
            disabled={props.isBlocked}
          >
            {confirm}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
