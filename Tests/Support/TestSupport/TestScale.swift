import Glibc

/// How much work a repetitive test does.
package enum TestScale {
    /// Whether this is a run of `deploy/test --long`.
    package static let isLong: Bool = variable("BUSBAR_LONG") == 1

    /// A number of repetitions. The environment variable, if it is set, overrides both values.
    package static func count(_ normal: Int, long: Int, variable name: String? = nil) -> Int {
        name.flatMap(variable) ?? (isLong ? long : normal)
    }

    /// The seeds from 1 to the number of repetitions.
    package static func seeds(_ normal: Int, long: Int) -> [UInt64] {
        Array(1...UInt64(count(normal, long: long)))
    }

    /// The number in an environment variable.
    package static func variable(_ name: String) -> Int? {
        getenv(name).flatMap { Int(String(cString: $0)) }
    }
}
