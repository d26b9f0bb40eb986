"""Generates the arguments of SORT and SORT_RO.

Redis sorts by the locale, and leaves the elements of a set in any order, but not if it stores the result. So only
stored results are compared exactly: later commands read them.
"""

from differential.arguments import LISTS, SETS, SORTED_SETS, key_of, many, maybe, one_of, seq, some_of, word
from differential.lists import number

key = key_of(LISTS + SETS + SORTED_SETS)
# The elements are often part of the name of a key.
pattern = one_of(word("*"), word("{t}*"), word("h*->a"), word("h*->"), word("s*"))
limit = maybe(word("LIMIT"), number, number)
get = many(seq(word("GET"), one_of(word("#"), pattern, word("a"))), 0, 2)
order = some_of(word("ASC"), word("DESC"))
store = seq(word("STORE"), key_of(LISTS))

# The order of equal weights is not defined, so results are not stored with both ALPHA and BY.
unstored = some_of(seq(word("BY"), one_of(pattern, word("a"))), word("ALPHA"), limit, get, order)
stored = one_of(seq(maybe(word("BY"), pattern), limit, get, order, store),
                seq(word("ALPHA"), limit, get, order, store),
                seq(word("BY"), word("a"), limit, get, order, store))

GENERATORS = {
    "sort": seq(key, one_of(unstored, stored, stored)),
    "sort_ro": seq(key, unstored),
}
