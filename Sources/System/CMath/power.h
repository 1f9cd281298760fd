// Swift's own library has no power of a number, and a core must not import Glibc, which also has clocks and files.
static inline double busbar_power(double base, double exponent) {
    return __builtin_pow(base, exponent);
}
