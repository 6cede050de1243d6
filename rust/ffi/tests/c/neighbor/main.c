/* Pontoon and another Rust library each catch a panic in one process. */
#define main pontoon_catches_panic
#include "../panic.c"
#undef main

int neighbor_catches_panic(void);

int main(void) {
    CHECK(neighbor_catches_panic() == 1);
    return pontoon_catches_panic();
}
