import TypedInput
import Yams

extension Node {
    /// Use this instead of Yams's `int`, which traps on overflow and reads octal numbers.
    var typedNumber: TypedNumber { scalar.map { TypedNumber($0.string, in: .yaml) } ?? .unreadable }

    var wholeNumber: Int? { typedNumber.value }
}
