import Panzoom, { type PanzoomObject } from '@panzoom/panzoom'
import type { ComponentChildren, RefObject } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Size, scaleOf } from './rows.ts'

const DRAG_PX = 8
const LEAST_HEIGHT = 320
/** The room between the picture and the lower edge of the window. */
const BELOW = 20
/** The largest zoom, relative to the natural size. */
const MOST_SCALE = 2
/** A picture that would have to be smaller to fit opens zoomed in, so that its names can be read. */
const READABLE_SCALE = 0.65
/** Panzoom measures the picture to keep it in its frame, which an animation would disturb. */
const AT_ONCE = { animate: false }

/** Returns the room from an element's top to the lower edge of the window, or undefined before it is measured. */
export function useRoom(element: RefObject<HTMLElement | null>): Size | undefined {
  const [room, setRoom] = useState<Size | undefined>(undefined)
  useLayoutEffect(() => {
    const frame = element.current!
    const measure = () => {
      const top = frame.getBoundingClientRect().top + scrollY
      setRoom({ width: frame.clientWidth, height: Math.max(LEAST_HEIGHT, innerHeight - top - BELOW) })
    }
    measure()
    addEventListener('resize', measure)
    return () => removeEventListener('resize', measure)
  }, [element])
  return room
}

/** Shows a picture, and lets the user zoom and drag it. The plain wheel still scrolls the page. */
export function Viewport({ picture, room, children }: { picture: Size; room: Size; children: ComponentChildren }) {
  const canvas = useRef<HTMLDivElement>(null)
  const zoom = useRef<PanzoomObject>(null)
  const pressed = useRef<PointerEvent>(null)
  const scale = scaleOf(picture, room)
  useLayoutEffect(() => {
    const panzoom = Panzoom(canvas.current!, {
      contain: 'outside',
      minScale: 1,
      maxScale: MOST_SCALE / scale,
      startScale: Math.max(1, READABLE_SCALE / scale),
      cursor: 'grab',
      handleStartEvent: (event) => {
        event.preventDefault()
        pressed.current = event as PointerEvent
      },
      overflow: 'clip',
      touchAction: 'pan-y',
    })
    zoom.current = panzoom
    return () => panzoom.destroy()
  }, [])
  useLayoutEffect(() => zoom.current!.setOptions({ maxScale: MOST_SCALE / scale }), [scale])
  // A pinch on a touchpad arrives as the wheel with Ctrl.
  const onWheel = (event: WheelEvent) => (event.ctrlKey || event.metaKey) && zoom.current!.zoomWithWheel(event)
  // A drag that begins on a box must not follow its link. A click by the keyboard has the detail 0.
  const ignoreDrag = (click: MouseEvent) => {
    const { x, y } = pressed.current ?? click
    if (click.detail > 0 && Math.hypot(click.x - x, click.y - y) > DRAG_PX) click.preventDefault()
  }
  const centreFocus = ({ target }: FocusEvent) => {
    if (!(target as Element).matches(':focus-visible')) return
    const [from, to] = [middleOf(target as Element), middleOf(canvas.current!.parentElement!)]
    const factor = zoom.current!.getScale()
    zoom.current!.pan((to.x - from.x) / factor, (to.y - from.y) / factor, { relative: true })
  }
  return (
    <>
      <div onWheel={onWheel} onFocusIn={centreFocus} onClickCapture={ignoreDrag}>
        <div ref={canvas} style={{ height: `${Math.floor(scale * picture.height)}px` }}>
          {children}
        </div>
      </div>
      <div class="zoom segments">
        <button type="button" aria-label="Zoom out" onClick={() => zoom.current!.zoomOut(AT_ONCE)}>
          −
        </button>
        <button
          type="button"
          aria-label="Zoom in"
          title="Ctrl and the wheel also zoom"
          onClick={() => zoom.current!.zoomIn(AT_ONCE)}
        >
          +
        </button>
        <button type="button" onClick={() => zoom.current!.reset({ ...AT_ONCE, startScale: 1 })}>
          Fit
        </button>
      </div>
    </>
  )
}

function middleOf(element: Element) {
  const { x, y, width, height } = element.getBoundingClientRect()
  return { x: x + width / 2, y: y + height / 2 }
}
