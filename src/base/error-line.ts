/** Whether a line is the first of an uncaught error in Node, Java or Go. Its frames and fields follow, and are indented. */
export const namesError = (line: string): boolean => /^(?!\s|npm ).*(Errors?|Exception|panic)\b/.test(line)
