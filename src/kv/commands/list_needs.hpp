#pragma once

#include "kv/core/cell_needs.hpp"

// The cells that the commands of lists need; see Command::needs_cells.

namespace holdfast::kv {

void needs_indexed_element(CellNeeds& needs);  // key index …
void needs_element_range(CellNeeds& needs);    // key start stop
void needs_trimmed_edges(CellNeeds& needs);    // key start stop

// These are for pops and moves, whether they wait or not.
void needs_first_elements(CellNeeds& needs);   // key [count]
void needs_last_elements(CellNeeds& needs);    // key [count]
void needs_first_element(CellNeeds& needs);    // of each key
void needs_last_element(CellNeeds& needs);     // of each key
void needs_tail_of_source(CellNeeds& needs);   // source destination …
void needs_end_of_source(CellNeeds& needs);    // source destination <LEFT | RIGHT> …
void needs_popped_elements(CellNeeds& needs);  // [timeout] numkeys key … <LEFT | RIGHT> …

}  // namespace holdfast::kv
