/** Returns the preferred items, or all items if there are none. */
export const prefer = <Item>(all: readonly Item[], isPreferred: (item: Item) => boolean) =>
  all.some(isPreferred) ? all.filter(isPreferred) : all
