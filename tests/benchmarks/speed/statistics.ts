import { sum } from '../../../harness/lib/sum.ts'

export const mean = (values: readonly number[]): number => sum(values) / values.length

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return mean(sorted.slice(Math.floor(middle), Math.ceil(middle) + 1))
}

/** Returns the sample variance. */
export function variance(values: readonly number[]): number {
  const center = mean(values)
  return sum(values.map((value) => (value - center) ** 2)) / (values.length - 1)
}

/** Returns the difference of two means, and its 95 % confidence interval by Welch's method. */
export function compareMeans(values: readonly number[], others: readonly number[]) {
  const parts = [values, others].map((each) => ({
    squaredError: variance(each) / each.length,
    freedom: each.length - 1,
  }))
  const squaredError = sum(parts.map((part) => part.squaredError))
  const freedom = squaredError ** 2 / sum(parts.map((it) => it.squaredError ** 2 / it.freedom))
  const margin = squaredError === 0 ? 0 : findTQuantile(freedom) * Math.sqrt(squaredError)
  const difference = mean(values) - mean(others)
  return { difference, low: difference - margin, high: difference + margin }
}

/** The 97.5 % quantiles of Student's t, for 1 to 10 degrees of freedom. */
const T_QUANTILES = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228]

/** Rounds the degrees of freedom down. Beyond the table, the approximation errs by less than 0.01. */
function findTQuantile(freedom: number): number {
  const whole = Math.max(1, Math.floor(freedom + 1e-9))
  return T_QUANTILES[whole - 1] ?? 1.96 + 2.4 / (whole - 1)
}
