import { ownLoopTurn } from '../base/system/loop-turns.ts'

/** The scan yields to the event loop after this many bytes. */
const STEP_BYTES = 1024 * 1024
/** A long JSON array is parsed in pieces of whole items. Each piece but the last has at least this many bytes. */
const PIECE_BYTES = 64 * 1024
/** The nesting depth of the list items in a request body such as `{"records": [...]}`. */
const LIST_DEPTH = 2

const QUOTE = 0x22
const COMMA = 0x2c
const OPEN_LIST = 0x5b
const BACKSLASH = 0x5c
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

/**
 * Says where a long array is in a JSON text, and where it can be split for parsing. Only arrays that are fields of the
 * top-level object are split.
 */
export interface LongList {
  /** The start and end positions of the field's name in the JSON text, including the quotes. */
  readonly name: readonly [start: number, end: number]
  /**
   * The byte positions at which a long JSON array is split for parsing: its opening bracket, some of the commas between
   * its items, and its closing bracket.
   */
  readonly cuts: number[]
}

/**
 * Scans JSON text before it is parsed. The scan counts the values, and finds where long arrays can be split for parsing
 * in pieces. It does not check the syntax.
 */
export class JsonOutline {
  readonly longLists: LongList[] = []
  /** The approximate number of JSON values. Each comma, `[` and `{` outside a string counts as one value. */
  values = 0
  #valuesInLongLists = 0
  #mostValuesInItem = 0
  #depth = 0
  #isInString = false
  #nameStart = 0
  #nameEnd = 0
  /**
   * The JSON array that is being scanned. `valuesBefore` is the number of JSON values counted before the array began.
   * `valuesBeforeItem` is the number counted before the array's current item began.
   */
  #list: (LongList & { readonly valuesBefore: number; valuesBeforeItem: number }) | undefined

  static async of(text: Buffer): Promise<JsonOutline> {
    const outline = new JsonOutline()
    for (let at = 0; at < text.length;) {
      if (at > 0) await ownLoopTurn()
      at = outline.#scan(text, at, Math.min(at + STEP_BYTES, text.length))
    }
    return outline
  }

  /**
   * The size of the largest piece that must be parsed in one go, counted in JSON values. Each item of a long array is
   * one piece, and the rest of the document is another.
   */
  get indivisibleValues(): number {
    return Math.max(this.#mostValuesInItem, this.values - this.#valuesInLongLists)
  }

  /**
   * Scans the bytes from `start` to `end`, and returns the position at which the scan continues. That position is past
   * `end` if the last byte starts an escape sequence.
   */
  #scan(text: Buffer, start: number, end: number): number {
    let at = start
    for (; at < end; at++) {
      const byte = text[at]
      if (byte === QUOTE) this.#quote(at)
      else if (this.#isInString) at += byte === BACKSLASH ? 1 : 0
      else if (byte === COMMA) this.#comma(at)
      else if (byte === OPEN_LIST || byte === OPEN_OBJECT) this.#open(at, byte === OPEN_LIST)
      else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) this.#close(at)
    }
    return at
  }

  #quote(at: number): void {
    this.#isInString = !this.#isInString
    if (this.#depth !== 1) return
    if (this.#isInString) this.#nameStart = at
    else this.#nameEnd = at + 1
  }

  #open(at: number, isList: boolean): void {
    if (++this.#depth === LIST_DEPTH && isList) {
      const name = [this.#nameStart, this.#nameEnd] as const
      this.#list = { name, cuts: [at], valuesBefore: this.values, valuesBeforeItem: this.values }
    }
    this.values++
  }

  #comma(at: number): void {
    if (this.#depth === LIST_DEPTH && this.#list !== undefined) {
      this.#endItem(this.#list)
      if (at - this.#list.cuts.at(-1)! >= PIECE_BYTES) this.#list.cuts.push(at)
    }
    this.values++
  }

  #close(at: number): void {
    const list = this.#list
    if (this.#depth-- !== LIST_DEPTH || list === undefined) return
    this.#list = undefined
    if (list.cuts.length === 1) return
    this.#endItem(list)
    this.#valuesInLongLists += this.values - list.valuesBefore
    this.longLists.push({ name: list.name, cuts: [...list.cuts, at] })
  }

  #endItem(list: { valuesBeforeItem: number }): void {
    this.#mostValuesInItem = Math.max(this.#mostValuesInItem, this.values - list.valuesBeforeItem)
    list.valuesBeforeItem = this.values
  }
}
