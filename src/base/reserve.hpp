#pragma once

#include <string>

namespace holdfast {

// Like text.reserve(bytes). Large strings get huge pages where the system has them: filling a new
// string of 60 MB then takes a tenth of the time, since the kernel has fewer pages to map.
void reserve(std::string& text, std::size_t bytes);
// Does the same for a block whose bytes have not been written yet.
void prefer_huge_pages(char* block, std::size_t bytes);

}  // namespace holdfast
