/**
 * The exit code by which `assent dev` knows that the playground has crashed on purpose. It is the code that a shell shows for SIGKILL. That
 * signal cannot serve, because on Windows a process that sends it to itself ends with the code 1, like any that fails.
 */
export const DELIBERATE_CRASH = 137;
