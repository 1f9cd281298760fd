/// A value of the language. It points into a ``Heap`` or into the input, and is valid as long as both are.
enum Value: BitwiseCopyable {
    /// No value, which is not null.
    case nothing
    case null
    case boolean(Bool)
    case number(Double)
    /// A number of the input, which keeps its digits.
    case numeral(UnsafeMutablePointer<Numeral>)
    case string(Text)
    case array(List)
    case object(Members)
    /// Points to a `Callable`.
    case function(UnsafeRawPointer)
    /// An item of a path together with the variables that its steps have bound.
    case tuple(UnsafeMutablePointer<Tuple>)

    var exists: Bool { if case .nothing = self { false } else { true } }
    var isFunction: Bool { if case .function = self { true } else { false } }
    var text: Text? { if case .string(let text) = self { text } else { nil } }
    var list: List? { if case .array(let list) = self { list } else { nil } }
    var members: Members? { if case .object(let members) = self { members } else { nil } }

    var double: Double? {
        switch self {
        case .number(let number): number
        case .numeral(let numeral): numeral.pointee.value
        default: nil
        }
    }

    static func integer(_ number: Int) -> Value { .number(Double(number)) }

    /// The items of an array, the value alone, or no items for no value.
    func items(in heap: Heap) throws -> Run<Value> {
        if case .array(let list) = self { return try list.items(in: heap) }
        var items: Run<Value> = Run()
        if exists { try items.append(self, in: heap) }
        return items
    }
}

struct Numeral: BitwiseCopyable {
    let value: Double
    let text: Text

    var isInteger: Bool { !text.contains { $0 == UInt8(ascii: ".") || $0 | 0x20 == UInt8(ascii: "e") } }
}

/// One variable, in a list that begins with the newest.
struct Binding: BitwiseCopyable {
    let symbol: Int
    let value: Value
    let older: UnsafeMutablePointer<Binding>?
}

struct Tuple: BitwiseCopyable {
    var context: Value
    var bindings: UnsafeMutablePointer<Binding>?
}

/// An array. One of the input is read when its items are first needed.
struct List: BitwiseCopyable {
    struct Traits: OptionSet, BitwiseCopyable {
        let rawValue: UInt8

        /// The matches of a path: none is no value, and one is that value.
        static let sequence = Traits(rawValue: 1)
        /// A sequence that stays an array with one item.
        static let keepsSingle = Traits(rawValue: 2)
        /// Made by `[…]` as a step, so the path does not flatten it.
        static let constructed = Traits(rawValue: 4)
        /// Its items are tuples.
        static let tuples = Traits(rawValue: 8)
        /// It wraps an input that is an array, so that the first step takes that as one item.
        static let wrapsInput = Traits(rawValue: 16)
    }

    private struct Storage: BitwiseCopyable {
        var items: Run<Value>
        var source: Text?
        var isRead: Bool
    }

    private let storage: UnsafeMutablePointer<Storage>
    var traits: Traits

    init(_ items: Run<Value>, _ traits: Traits = [], in heap: Heap) throws {
        storage = try heap.store(Storage(items: items, source: nil, isRead: true))
        self.traits = traits
    }

    init(source: Text, in heap: Heap) throws {
        storage = try heap.store(Storage(items: Run(), source: source, isRead: false))
        traits = []
    }

    /// The array's JSON in the input.
    var source: Text? { storage.pointee.source }

    @inline(__always)
    func items(in heap: Heap) throws -> Run<Value> {
        if !storage.pointee.isRead, let source {
            var scanner: InputScanner = InputScanner(source, heap: heap)
            storage.pointee.items = try scanner.items()
            storage.pointee.isRead = true
        }
        return storage.pointee.items
    }
}

extension Heap {
    func array(_ items: Run<Value>) throws -> Value { .array(try List(items, in: self)) }
    func sequence(_ items: Run<Value>) throws -> Value { .array(try List(items, .sequence, in: self)) }
    func string(_ text: String) throws -> Value { .string(try Text(copying: text.utf8, in: self)) }
}

extension Double {
    /// The integer part, limited to a range in which sums of such numbers cannot overflow.
    var clampedInteger: Int { isNaN ? 0 : Int(Swift.max(-9e15, Swift.min(9e15, self))) }
}
