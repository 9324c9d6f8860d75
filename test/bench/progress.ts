/** Prints a line of progress. It goes to standard error, because the results go to standard output. */
export const say = (line: string): void => void process.stderr.write(`${line}\n`);
