// Floating-point instructions of arm64 with the results of x86-64; see rewrite_lua.py.
//
// The macro x86_NAME takes the operands of the instruction NAME, followed by the numbers of three
// registers that are not among them: the vector registers `t` and `u`, and the integer register `r`.
// It changes nothing but the instruction's result.

.macro save t, u, r
  stp q\t, q\u, [sp, #-48]!
  str x\r, [sp, #32]
  mrs x\r, nzcv
  str x\r, [sp, #40]
.endm

.macro restore t, u, r
  ldr x\r, [sp, #40]
  msr nzcv, x\r
  ldr x\r, [sp, #32]
  ldp q\t, q\u, [sp], #48
.endm

// On x86-64, a NaN in the first operand always wins, and an invalid operation gives a negative NaN.
// REQUIRES: `result` is not an operand.
.macro compute operation, result, first, second
  \operation \result, \first, \second
  fcmp \result, \result
  b.vc 2f
  fcmp \first, \first
  b.vc 1f
  fadd \result, \first, \first
  b 2f
1:
  fcmp \second, \second
  b.vs 2f
  fneg \result, \result
2:
.endm

.irp operation, fadd, fsub, fmul, fdiv
.macro x86_\operation result, first, second, t, u, r
  save \t, \u, \r
  compute \operation, d\t, \first, \second
  fmov \result, d\t
  restore \t, \u, \r
.endm
.endr

// x86-64 rounds the product before it adds or subtracts it.
.irp kind, add, sub
.macro x86_fm\kind result, first, second, third, t, u, r
  save \t, \u, \r
  compute fmul, d\u, \first, \second
  compute f\kind, d\t, \third, d\u
  fmov \result, d\t
  restore \t, \u, \r
.endm
.endr

// GCC's floor() and ceil() for x86-64 leave a signaling NaN as it is.
.irp operation, frintm, frintp
.macro x86_\operation result, number, t, u, r
  save \t, \u, \r
  \operation d\t, \number
  fcmp \number, \number
  fcsel \result, d\t, \number, vc
  restore \t, \u, \r
.endm
.endr

// x86-64 converts NaN, and a number that is too large, to the lowest integer of `bits` bits.
.macro truncate result, number, bits, limit, r
  mov x\r, #(1023 + \bits - 1) << 52
  fmov \limit, x\r
  fcmp \number, \limit
  fcvtzs \result, \number
  b.mi 1f
  mov \result, #1 << (\bits - 1)
1:
.endm

.irp bits, 32, 64
.macro x86_fcvtzs\bits result, number, t, u, r
  save \t, \u, \r
  truncate \result, \number, \bits, d\t, \r
  restore \t, \u, \r
.endm
.endr

// x86-64 has no conversion to an unsigned integer. GCC converts numbers below 2^63 as signed. For larger numbers, it
// subtracts 2^63 first, and then flips the highest bit of the result.
.macro x86_fcvtzu64 result, number, t, u, r
  save \t, \u, \r
  truncate \result, \number, 64, d\t, \r
  b.lt 3f
  fsub d\u, \number, d\t
  truncate \result, d\u, 64, d\t, \r
  eor \result, \result, #1 << 63
3:
  restore \t, \u, \r
.endm
