import { useBrief } from './brief.ts'

const SHOWN_MS = 6000

interface Toast {
  readonly text: string
  readonly isError: boolean
}

let show: (toast: Toast) => void = () => {}

/** Shows a notification for a few seconds, to tell the user the result of an action. */
export const toast = (text: string): void => show({ text, isError: false })
export const toastError = (error: unknown): void => show({ text: (error as Error).message, isError: true })

export function Toasts() {
  const [current, setCurrent] = useBrief<Toast>(SHOWN_MS)
  show = setCurrent
  return (
    <div class="toasts" role="status">
      {current && <p class={current.isError ? 'bad' : ''}>{current.text}</p>}
    </div>
  )
}
