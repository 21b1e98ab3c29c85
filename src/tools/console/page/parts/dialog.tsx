import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

interface DialogProps {
  readonly title: string
  /** CSS class: `wide`, or `drawer` for a dialog at the right edge of the window. */
  readonly style?: string | undefined
  readonly children: ComponentChildren
  /** Called for Escape. The dialog stays open if it returns true, unless the browser insists. */
  keepsOpen?(): boolean
  onClose(): void
}

/**
 * Shows a native modal dialog. The browser keeps the keyboard focus inside the dialog. On Escape, the browser closes
 * the dialog and restores the previous focus.
 */
export function Dialog({ title, style, children, keepsOpen, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const element = dialog.current!
    const opener = document.activeElement as HTMLElement | null
    element.showModal()
    element.querySelector<HTMLElement>('input, select, textarea')?.focus()
    return () => {
      element.close()
      opener?.focus()
    }
  }, [])
  return (
    <dialog
      ref={dialog}
      class={style}
      aria-label={title}
      onCancel={(event) => event.cancelable && keepsOpen?.() && event.preventDefault()}
      onClose={({ currentTarget }) => currentTarget.isConnected && onClose()}
    >
      <div class="heading">
        <h2>{title}</h2>
        <button type="button" class="quiet close" aria-label="Close" onClick={onClose}>
          ×
        </button>
      </div>
      {children}
    </dialog>
  )
}
