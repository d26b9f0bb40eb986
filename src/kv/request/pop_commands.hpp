#pragma once

#include "kv/core/command.hpp"
#include "kv/store/databases.hpp"

namespace holdfast::kv {

// Visits the keys into which the settlement puts elements back.
void for_each_returning_key(const Settlement& settlement, const Databases& databases,
                            StagedKeyVisitor visit);

}  // namespace holdfast::kv
