//go:build !purego

#include "textflag.h"

// Eight MD5 sums side by side: each vector register has one 32-bit word of each. There is one chain of dependent
// instructions per step, so eight take as long as one. BP is left alone: the runtime follows it through the stack.

#define a Y0
#define b Y1
#define c Y2
#define d Y3
#define t Y4
#define u Y5
#define r Y6
#define ones Y7

// WORDS turns four words of each of the eight inputs into four vectors of eight.
#define WORDS(from) \
	VMOVDQU from(R8), X8                   \
	VMOVDQU from(R9), X9                   \
	VMOVDQU from(R10), X10                 \
	VMOVDQU from(R11), X11                 \
	VINSERTI128 $1, from(R12), Y8, Y8      \
	VINSERTI128 $1, from(R13), Y9, Y9      \
	VINSERTI128 $1, from(AX), Y10, Y10     \
	VINSERTI128 $1, from(BX), Y11, Y11     \
	VPUNPCKLDQ Y9, Y8, Y12                 \
	VPUNPCKLDQ Y11, Y10, Y13               \
	VPUNPCKHDQ Y9, Y8, Y14                 \
	VPUNPCKHDQ Y11, Y10, Y15               \
	VPUNPCKLQDQ Y13, Y12, Y8               \
	VPUNPCKHQDQ Y13, Y12, Y9               \
	VPUNPCKLQDQ Y15, Y14, Y10              \
	VPUNPCKHQDQ Y15, Y14, Y11              \
	VMOVDQA Y8, (8*from)(SI)               \
	VMOVDQA Y9, (8*from+32)(SI)            \
	VMOVDQA Y10, (8*from+64)(SI)           \
	VMOVDQA Y11, (8*from+96)(SI)

// ADDEND adds the constant of a step and a word of the input.
#define ADDEND(a, step, word) \
	VPBROADCASTD (4*step)(CX), r \
	VPADDD (32*word)(SI), a, a   \
	VPADDD r, a, a

// TURN rotates a sum to the left and adds b.
#define TURN(a, b, left) \
	VPSLLD $left, a, r      \
	VPSRLD $(32-left), a, a \
	VPOR r, a, a            \
	VPADDD b, a, a

#define STEP1(a, b, c, d, step, word, left) \
	ADDEND(a, step, word) \
	VPXOR c, d, t         \
	VPAND b, t, t         \
	VPXOR d, t, t         \
	VPADDD t, a, a        \
	TURN(a, b, left)

#define STEP2(a, b, c, d, step, word, left) \
	ADDEND(a, step, word) \
	VPANDN c, d, t        \
	VPADDD t, a, a        \
	VPAND b, d, u         \
	VPADDD u, a, a        \
	TURN(a, b, left)

#define STEP3(a, b, c, d, step, word, left) \
	ADDEND(a, step, word) \
	VPXOR c, d, t         \
	VPXOR b, t, t         \
	VPADDD t, a, a        \
	TURN(a, b, left)

#define STEP4(a, b, c, d, step, word, left) \
	ADDEND(a, step, word) \
	VPXOR ones, d, t      \
	VPOR b, t, t          \
	VPXOR c, t, t         \
	VPADDD t, a, a        \
	TURN(a, b, left)

#define FOUR(STEP, step, w0, w1, w2, w3, l0, l1, l2, l3) \
	STEP(a, b, c, d, (step+0), w0, l0) \
	STEP(d, a, b, c, (step+1), w1, l1) \
	STEP(c, d, a, b, (step+2), w2, l2) \
	STEP(b, c, d, a, (step+3), w3, l3)

// func md5Blocks(state *[4][8]uint32, inputs *[8]*byte, table *[64]uint32, blocks int)
TEXT ·md5Blocks(SB), NOSPLIT, $544-32
	MOVQ state+0(FP), DI
	MOVQ inputs+8(FP), DX
	MOVQ table+16(FP), CX
	MOVQ 0(DX), R8
	MOVQ 8(DX), R9
	MOVQ 16(DX), R10
	MOVQ 24(DX), R11
	MOVQ 32(DX), R12
	MOVQ 40(DX), R13
	MOVQ 48(DX), AX
	MOVQ 56(DX), BX
	MOVQ blocks+24(FP), DX
	LEAQ words-544(SP), SI
	ADDQ $31, SI
	ANDQ $~31, SI
	VMOVDQU 0(DI), a
	VMOVDQU 32(DI), b
	VMOVDQU 64(DI), c
	VMOVDQU 96(DI), d
	VPCMPEQD ones, ones, ones

next:
	WORDS(0)
	WORDS(16)
	WORDS(32)
	WORDS(48)

	FOUR(STEP1, 0, 0, 1, 2, 3, 7, 12, 17, 22)
	FOUR(STEP1, 4, 4, 5, 6, 7, 7, 12, 17, 22)
	FOUR(STEP1, 8, 8, 9, 10, 11, 7, 12, 17, 22)
	FOUR(STEP1, 12, 12, 13, 14, 15, 7, 12, 17, 22)

	FOUR(STEP2, 16, 1, 6, 11, 0, 5, 9, 14, 20)
	FOUR(STEP2, 20, 5, 10, 15, 4, 5, 9, 14, 20)
	FOUR(STEP2, 24, 9, 14, 3, 8, 5, 9, 14, 20)
	FOUR(STEP2, 28, 13, 2, 7, 12, 5, 9, 14, 20)

	FOUR(STEP3, 32, 5, 8, 11, 14, 4, 11, 16, 23)
	FOUR(STEP3, 36, 1, 4, 7, 10, 4, 11, 16, 23)
	FOUR(STEP3, 40, 13, 0, 3, 6, 4, 11, 16, 23)
	FOUR(STEP3, 44, 9, 12, 15, 2, 4, 11, 16, 23)

	FOUR(STEP4, 48, 0, 7, 14, 5, 6, 10, 15, 21)
	FOUR(STEP4, 52, 12, 3, 10, 1, 6, 10, 15, 21)
	FOUR(STEP4, 56, 8, 15, 6, 13, 6, 10, 15, 21)
	FOUR(STEP4, 60, 4, 11, 2, 9, 6, 10, 15, 21)

	VPADDD 0(DI), a, a
	VPADDD 32(DI), b, b
	VPADDD 64(DI), c, c
	VPADDD 96(DI), d, d
	VMOVDQU a, 0(DI)
	VMOVDQU b, 32(DI)
	VMOVDQU c, 64(DI)
	VMOVDQU d, 96(DI)

	ADDQ $64, R8
	ADDQ $64, R9
	ADDQ $64, R10
	ADDQ $64, R11
	ADDQ $64, R12
	ADDQ $64, R13
	ADDQ $64, AX
	ADDQ $64, BX
	DECQ DX
	JNZ next

	VZEROUPPER
	RET
